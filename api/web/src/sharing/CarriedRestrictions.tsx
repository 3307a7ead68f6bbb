// The items of a share that got the restrictions of another item, and their release.

import { keepPreviousData, useMutation, useQuery } from '@tanstack/react-query';
import { useState } from 'react';

import { unwrap } from '../api/client';
import { knownOr } from '../api/enums';
import { Button } from '../components/Button';
import { Pager } from '../components/Pager';
import { type Column, Table } from '../components/Table';
import { Time } from '../components/Time';
import { toast, toastError } from '../components/Toast';
import { EditDialog, Section, useDialogs } from '../forms/Forms';
import { carriedText as text, filesText } from '../messages';
import {
  type Carried,
  fetchCarried,
  fetchPlainGuesses,
  isPlainGuess,
  releaseCarried,
} from './carried';
import { ACCESS_KEYS } from './target';

const PAGE_SIZE = 20;

const COLUMNS: Column<Carried>[] = [
  {
    header: text.path,
    cell: (item) => (
      <>
        <span className="wrap-anywhere">{item.path}</span>{' '}
        {item.has_other_entries && (
          <span className="badge badge-warning">{text.hasOtherEntries}</span>
        )}
      </>
    ),
  },
  {
    header: text.reason,
    cell: (item) => text.reasons[knownOr(text.reasons, item.reason, 'unknown')],
  },
  {
    header: text.from,
    hideOnPhone: true,
    cell: (item) => <span className="wrap-anywhere">{item.predecessor_name}</span>,
  },
  { header: text.since, hideOnPhone: true, cell: (item) => <Time value={item.carried_over_at} /> },
];

/** The selected items of all pages. */
function useCarriedSelection() {
  const [selected, setSelected] = useState<ReadonlyMap<string, Carried>>(new Map());
  const add = (items: Carried[]) =>
    setSelected(
      (now) => new Map([...now, ...items.map((item) => [item.resource_id, item] as const)]),
    );
  const remove = (item: Carried) =>
    setSelected((now) => new Map([...now].filter(([id]) => id !== item.resource_id)));
  const column: Column<Carried> = {
    header: text.selection,
    hideHeader: true,
    cell: (item) => (
      <input
        type="checkbox"
        aria-label={filesText.select(item.path)}
        disabled={!item.can_release}
        checked={selected.has(item.resource_id)}
        onChange={(event) => (event.target.checked ? add([item]) : remove(item))}
      />
    ),
  };
  return { items: [...selected.values()], column, add, clear: () => setSelected(new Map()) };
}

interface ReleaseDialogProps {
  shareId: string;
  items: Carried[];
  onReleased: () => void;
  onClose: () => void;
}

function ReleaseDialog({ shareId, items, onReleased, onClose }: ReleaseDialogProps) {
  const withOtherEntries = items.filter((item) => item.has_other_entries).length;
  const release = async () => {
    await releaseCarried(shareId, items);
    toast(text.released(items.length));
    onReleased();
  };
  return (
    <EditDialog
      danger
      title={text.releaseTitle(items.length)}
      submitLabel={text.releaseSubmit}
      refreshes={ACCESS_KEYS}
      onSubmit={release}
      onClose={onClose}
    >
      <p>{text.releaseHint}</p>
      {withOtherEntries > 0 && (
        <p className="notice notice-warning">{text.otherEntriesWarning(withOtherEntries)}</p>
      )}
    </EditDialog>
  );
}

/** Shows nothing if the share has no such item that the user may see. */
export function CarriedRestrictions({ shareId }: { shareId: string }) {
  const dialogs = useDialogs();
  const selection = useCarriedSelection();
  const [offset, setOffset] = useState(0);
  const page = useQuery({
    queryKey: ['access', 'carried', shareId, offset],
    queryFn: () => unwrap(fetchCarried(shareId, { limit: PAGE_SIZE, offset })),
    placeholderData: keepPreviousData,
    staleTime: 0,
  }).data;
  const guesses = useMutation({
    mutationFn: () => fetchPlainGuesses(shareId),
    onSuccess: (items) => (items.length > 0 ? selection.add(items) : toast(text.noGuesses)),
    onError: toastError,
  });
  // The items of this page were released.
  if (page && offset > 0 && offset >= page.total) setOffset(0);
  if (!page?.total) return null;

  const count = selection.items.length;
  const canRelease = count > 0 || page.items.some((item) => item.can_release);
  const mayHaveGuesses = page.total > PAGE_SIZE || page.items.some(isPlainGuess);
  const confirm = () =>
    dialogs.open((onClose) => (
      <ReleaseDialog
        {...{ shareId, onClose }}
        items={selection.items}
        onReleased={selection.clear}
      />
    ));
  return (
    <Section title={text.title} description={text.description} level={3}>
      <Table
        label={text.title}
        columns={canRelease ? [selection.column, ...COLUMNS] : COLUMNS}
        rows={page.items}
        rowKey={(item) => item.resource_id}
      />
      <Pager offset={offset} size={PAGE_SIZE} total={page.total} onChange={setOffset} />
      {page.items.some((item) => !item.can_release) && (
        <p className="small muted">{text.cannotRelease}</p>
      )}
      {canRelease && (
        <div className="row wrap">
          <Button disabled={count === 0} onClick={confirm}>
            {text.release}
          </Button>
          {mayHaveGuesses && (
            <Button variant="ghost" busy={guesses.isPending} onClick={() => guesses.mutate()}>
              {text.selectGuesses}
            </Button>
          )}
          {count > 0 && (
            <Button variant="ghost" onClick={selection.clear}>
              {filesText.clearSelection}
            </Button>
          )}
          <span className="small muted" role="status">
            {count > 0 && filesText.selected(count)}
          </span>
        </div>
      )}
      {dialogs.element}
    </Section>
  );
}
