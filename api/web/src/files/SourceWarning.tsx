// Warns before a deletion reaches a connector's file server or SharePoint library.

import { useQuery } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { knownOr } from '../api/enums';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { toastError } from '../components/Toast';
import { commonText, filesText } from '../messages';
import { createStore, useStore } from '../store';
import { type Item, parentOf, type Place, ROOT } from './items';
import { canRead, resourceOf } from './queries';

type Source = Schemas['AffectedSource'];

interface Question {
  mode: 'delete' | 'move';
  items: Item[];
  sources: Source[];
  resolve: (isConfirmed: boolean) => void;
}

const ROUTE = '/api/v1/connectors/affected-sources';
/** The most ids that the server accepts in one request. */
const IDS_MAX = 100;
const text = filesText.source;
const question = createStore<Question | undefined>(undefined);

const placeOf = ({ type, name }: Source) => text.places[knownOr(text.places, type, 'smb')](name);
const describe = (sources: Source[]) => text.join([...new Set(sources.map(placeOf))]);

/** Spares a large selection a request for each hundred items. False unless that is certain. */
async function hasNoSource(items: Item[]): Promise<boolean> {
  const folders = new Map(items.map((item) => resourceOf(parentOf(item))).map((it) => [it.id, it]));
  if (folders.size * IDS_MAX > items.length) return false;
  const [readable, warning] = await Promise.all([
    Promise.all([...folders.values()].map(canRead)),
    fetchSourceWarning([...folders.keys()]),
  ]);
  return !warning && readable.every(Boolean);
}

/** Returns whether to go on with a deletion or a move. It asks only if that reaches a source. */
export async function confirmRemoval(items: Item[], to?: Place): Promise<boolean> {
  const destination_id = to && (to.folderId === ROOT ? to.shareId : to.folderId);
  const sources: Source[] = [];
  try {
    if (items.length > IDS_MAX && (await hasNoSource(items))) return true;
    for (let start = 0; start < items.length; start += IDS_MAX) {
      const ids = items.slice(start, start + IDS_MAX).map((item) => item.id);
      const query = { resource_ids: ids.join(), destination_id };
      sources.push(...(await unwrap(api.GET(ROUTE, { params: { query } }))).sources);
    }
  } catch (error) {
    toastError(error);
    return false;
  }
  if (sources.length === 0) return true;
  const ids = new Set(sources.flatMap((source) => source.resource_ids));
  const affected = items.filter((item) => ids.has(item.id));
  question.get()?.resolve(false);
  return new Promise((resolve) =>
    question.set({ mode: to ? 'move' : 'delete', items: affected, sources, resolve }),
  );
}

export function SourceWarningDialog() {
  const current = useStore(question);
  if (!current) return null;
  const { mode, items, sources, resolve } = current;
  const close = (isConfirmed: boolean) => () => {
    question.set(undefined);
    resolve(isConfirmed);
  };
  const subject = filesText.subject(items.length, items[0]?.name ?? '');
  const footer = (
    <>
      <Button data-autofocus onClick={close(false)}>
        {commonText.cancel}
      </Button>
      <Button variant="danger" onClick={close(true)}>
        {text.submit[mode]}
      </Button>
    </>
  );
  return (
    <Dialog title={text.title[mode]} footer={footer} onClose={close(false)}>
      <div className="stack">
        <p className="wrap-anywhere">{text.warning[mode](subject, describe(sources))}</p>
        <p className="muted">{text.hint[mode]}</p>
      </div>
    </Dialog>
  );
}

/** Returns a warning if deletions at or below these items or shares reach a source. */
export async function fetchSourceWarning(ids: string[]): Promise<string | undefined> {
  const sources: Source[] = [];
  for (let start = 0; start < ids.length; start += IDS_MAX) {
    const query = { resource_ids: ids.slice(start, start + IDS_MAX).join(), contents: true };
    sources.push(...(await unwrap(api.GET(ROUTE, { params: { query } }))).sources);
  }
  return sources.length > 0 ? text.contents(describe(sources)) : undefined;
}

/** Warns if deletions below a folder or share reach a source. */
export function SourceNotice({ id }: { id: string }) {
  const query = { resource_ids: id, contents: true };
  const { data } = useQuery({
    queryKey: ['files', 'sources', id],
    queryFn: () => unwrap(api.GET(ROUTE, { params: { query } })),
  });
  if (!data?.sources.length) return null;
  return <p className="notice notice-warning">{text.contents(describe(data.sources))}</p>;
}
