import { ChevronDown, ChevronUp } from 'lucide-react';
import { useEffect, useEffectEvent, useRef, useState } from 'react';

import { IconButton } from '../../components/Button';
import { pdfText } from '../../messages';
import type { SearchHit } from '../viewers';
import { useShortcut, useViewerEvent } from './events';
import type { PdfSession } from './session';

/** Values of `FindState` in PDF.js. */
const NOT_FOUND = 1;
const PENDING = 3;
const QUERY_MAX = 200;

interface FindEvent {
  state?: number;
  matchesCount: { current: number; total: number };
}

export function FindBar({ session, hit }: { session: PdfSession; hit?: SearchHit }) {
  const { viewer, pdf } = session;
  const field = useRef<HTMLInputElement>(null);
  // Typed text is one phrase. The words of a search hit match separately.
  const [query, setQuery] = useState<string | string[]>('');
  const [state, setState] = useState<number>();
  const [{ current, total }, setCount] = useState({ current: 0, total: 0 });
  useViewerEvent(session, 'updatefindmatchescount', (it: FindEvent) => setCount(it.matchesCount));
  useViewerEvent(session, 'updatefindcontrolstate', (it: FindEvent) => {
    setState(it.state);
    setCount(it.matchesCount);
  });
  useShortcut(session, 'f', () => {
    field.current?.focus();
    field.current?.select();
  });

  const find = (wanted: string | string[], type: '' | 'again' = '', findPrevious = false) => {
    setQuery(wanted);
    viewer.eventBus.dispatch('find', { type, query: wanted, findPrevious, highlightAll: true });
  };
  const step = (isBackwards: boolean) => find(query, 'again', isBackwards);
  const showHit = useEffectEvent(() => {
    if (hit?.page) viewer.currentPageNumber = Math.min(hit.page, pdf.numPages);
    if (hit?.words.length) find(hit.words);
  });
  // The results can arrive after the document, and again whenever the search is repeated.
  const hasShownHit = useRef(false);
  useEffect(() => {
    if (!hit || hasShownHit.current) return;
    hasShownHit.current = true;
    showHit();
  }, [hit]);

  const text = typeof query === 'string' ? query : query.join(' ');
  const status = () => {
    if (!text) return '';
    if (state === NOT_FOUND) return pdfText.noMatches;
    return total > 0 && state !== PENDING ? pdfText.match(current, total) : pdfText.searching;
  };
  return (
    <div className="pdf-find row">
      <input
        ref={field}
        className="input"
        type="search"
        aria-label={pdfText.find}
        placeholder={pdfText.find}
        maxLength={QUERY_MAX}
        value={text}
        onChange={({ target }) => find(target.value)}
        onKeyDown={(event) => {
          if (event.key === 'Enter' && text) step(event.shiftKey);
          if (event.key !== 'Escape') return;
          // The preview stays open.
          event.stopPropagation();
          find('');
          viewer.container.focus();
        }}
      />
      <span className="small muted" role="status">
        {status()}
      </span>
      <IconButton
        icon={ChevronUp}
        data-repeats
        label={pdfText.previousMatch}
        disabled={!text}
        onClick={() => step(true)}
      />
      <IconButton
        icon={ChevronDown}
        data-repeats
        label={pdfText.nextMatch}
        disabled={!text}
        onClick={() => step(false)}
      />
    </div>
  );
}
