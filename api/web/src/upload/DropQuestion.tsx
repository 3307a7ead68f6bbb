import { lazy, Suspense, useEffect, useState } from 'react';

import { toastError } from '../components/Toast';
import { filesText, uploadText } from '../messages';
import { isForPage } from '../shell/keys';
import { type Picked, readDrop } from './pick';

const DestinationDialog = lazy(() => import('./DestinationDialog'));

/** Asks where files go that were dropped on no folder, such as on the home page. */
export function DropQuestion() {
  const [picked, setPicked] = useState<Picked[]>([]);
  useEffect(() => {
    // A picture that is dragged within the page counts as a file too.
    let isFromPage = false;
    const listener = (event: DragEvent) => {
      const { type, dataTransfer } = event;
      if (type === 'dragstart' || type === 'dragend')
        isFromPage = type === 'dragstart' && event.target instanceof HTMLImageElement;
      else if (!isFromPage && dataTransfer?.types.includes('Files') && isForPage(event)) {
        if (document.querySelector('[role=dialog]')) return;
        event.preventDefault();
        dataTransfer.dropEffect = 'copy';
        if (type === 'drop') readDrop(dataTransfer).then(setPicked, toastError);
      }
    };
    const stop = new AbortController();
    for (const type of ['dragstart', 'dragend', 'dragover', 'drop'] as const)
      document.addEventListener(type, listener, { signal: stop.signal });
    return () => stop.abort();
  }, []);
  const [first] = picked;
  return (
    <Suspense>
      {first && (
        <DestinationDialog
          title={uploadText.chooseDestination(filesText.subject(picked.length, first.path))}
          picked={picked}
          onClose={() => setPicked([])}
        />
      )}
    </Suspense>
  );
}
