import { useState } from 'react';

import { queryClient } from '../api/queries';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { toastError } from '../components/Toast';
import { commonText, filesText, sharedItemsText } from '../messages';
import type { Item } from './items';
import { sharedItemsQuery } from './sharedItems';

/**
 * Asks before an item that was shared with the user is deleted, because in a list that looks like
 * removing it from the list. A folder's own listing never has such an item.
 */
export function useSharedDeletion(isFolder: boolean, onDelete: (items: Item[]) => void) {
  const [question, setQuestion] = useState<{ items: Item[]; shared: Item[] }>();
  const remove = (items: Item[]) => {
    if (isFolder) return onDelete(items);
    queryClient.fetchQuery(sharedItemsQuery).then((all) => {
      const shared = items.filter((item) => all.some(({ id }) => id === item.id));
      if (shared.length > 0) setQuestion({ items, shared });
      else onDelete(items);
    }, toastError);
  };
  const close = () => setQuestion(undefined);
  const dialog = question && (
    <Dialog
      title={sharedItemsText.deleteTitle}
      onClose={close}
      footer={
        <>
          <Button data-autofocus onClick={close}>
            {commonText.cancel}
          </Button>
          <Button
            variant="danger"
            onClick={() => {
              close();
              onDelete(question.items);
            }}
          >
            {sharedItemsText.deleteSubmit}
          </Button>
        </>
      }
    >
      <div className="stack">
        <p className="wrap-anywhere">
          {sharedItemsText.deleteWarning(
            filesText.subject(question.shared.length, question.shared[0]?.name ?? ''),
          )}
        </p>
        <p className="muted">{sharedItemsText.deleteHint}</p>
      </div>
    </Dialog>
  );
  return { remove, dialog };
}
