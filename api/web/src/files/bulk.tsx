// Runs one operation on the server for a selection, follows its job, and reports what failed.
import type { QueryKey } from '@tanstack/react-query';

import { api, randomId, type Schemas, unwrap } from '../api/client';
import { ApiError, describeError, errorMessage } from '../api/errors';
import { queryClient } from '../api/queries';
import { bulkJobs } from '../api/refresh';
import { Dialog } from '../components/Dialog';
import { toast, toastError } from '../components/Toast';
import { formatNumber } from '../format';
import { changesText as text, commonText, filesText } from '../messages';
import { nameQuestion } from './nameQuestion';
import { type ItemPage, refreshFiles } from './queries';
import { departed } from './selection';
import { withdrawUndo } from './undo';

type Operation = Schemas['BulkOperation'];
export type Result = Schemas['BulkResult'];
/** Sends a request with these headers. */
export type Start = (headers: Record<string, string>) => Promise<Operation>;

export interface Failure {
  name: string;
  reason: string;
}

/** The most items that the server takes in one operation. */
export const SELECTION_MAX = 100_000;
const SLOW_MS = 1000;
const POLL_MS = 150;
const RETRY_MS = 1000;
const ATTEMPTS_MAX = 8;
const FAILURES_SHOWN_MAX = 200;

const sleep = (ms: number) => new Promise((resume) => setTimeout(resume, ms));

async function patiently<T>(send: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await send();
    } catch (error) {
      if (!(error instanceof ApiError && error.isTransient) || attempt === ATTEMPTS_MAX)
        throw error;
      await sleep(RETRY_MS);
    }
  }
}

/** Collects a job's results until it ends. */
async function follow(id: string, slot: string, results: Result[]): Promise<void> {
  const path = { id };
  const cancel = () =>
    void api.POST('/api/v1/jobs/{id}/cancel', { params: { path } }).catch(toastError);
  const action = { label: commonText.cancel, onSelect: cancel };
  for (let offset = 0; ;) {
    const params = { path, query: { offset } };
    const page = await patiently(() => unwrap(api.GET('/api/v1/bulk/{id}', { params })));
    results.push(...page.results);
    offset += page.results.length;
    const { job, total } = page;
    if (!job || (job.finished_at && offset >= job.progress.done)) {
      const left = filesText.items(total - offset);
      if (offset < total)
        toast(`${text.stopped(left)} ${job?.error?.message ?? ''}`, { isError: true });
      return;
    }
    const message = text.progress(formatNumber(job.progress.done), filesText.items(total));
    toast(message, { slot, action, persistent: true });
    if (!job.finished_at) await sleep(POLL_MS);
  }
}

/** Returns the results. A repeated request has the same key, so nothing is done twice. */
export async function runOperation(subject: string, start: Start) {
  withdrawUndo();
  const slot = randomId();
  const working = () => toast(filesText.working(subject), { slot, persistent: true });
  const slow = setTimeout(working, SLOW_MS);
  const outcome = {
    results: [] as Result[],
    total: 0,
    undoAction: null as Operation['undo_action'],
  };
  let hasJob = false;
  try {
    const started = await patiently(() => start({ 'Idempotency-Key': slot }));
    Object.assign(outcome, { results: started.results, total: started.total });
    outcome.undoAction = started.undo_action;
    if (started.job) {
      clearTimeout(slow);
      hasJob = true;
      bulkJobs.set(bulkJobs.get() + 1);
      await follow(started.job.id, slot, outcome.results);
    }
  } catch (error) {
    const isUnknown = hasJob || (error instanceof ApiError && error.isTransient);
    toast(isUnknown ? text.unknown(subject) : errorMessage(error), { isError: true });
  }
  clearTimeout(slow);
  working()();
  if (hasJob) bulkJobs.set(bulkJobs.get() - 1);
  return outcome;
}

/** Removes items from the lists under `queryKey`, and returns a function that puts them back. */
function hide(ids: Set<string>, queryKey: QueryKey): () => void {
  void queryClient.cancelQueries({ queryKey, predicate: (query) => !!query.state.data });
  const before = queryClient.getQueriesData<ItemPage>({ queryKey });
  queryClient.setQueriesData<ItemPage>({ queryKey }, (page) => {
    if (!page) return page;
    const kept = page.items.filter((item) => !ids.has(item.id));
    return { ...page, items: kept, total: page.total - (page.items.length - kept.length) };
  });
  return () => before.forEach(([key, page]) => queryClient.setQueryData(key, page));
}

/** Runs a request. Its items leave the lists under `hideFrom` at once. */
export async function runBulk(
  subject: string,
  request: Schemas['BulkRequest'],
  hideFrom: QueryKey[] = [],
) {
  const ids = new Set(request.items.map(({ id }) => id));
  const rollbacks = hideFrom.map((queryKey) => hide(ids, queryKey));
  if (hideFrom.length > 0) departed.set(ids);
  let results: Result[] = [];
  let undoAction: Operation['undo_action'];
  for (let first = 0; first < request.items.length; first += SELECTION_MAX) {
    const body = { ...request, items: request.items.slice(first, first + SELECTION_MAX) };
    const part = await runOperation(subject, (headers) =>
      unwrap(api.POST('/api/v1/bulk', { body, headers })),
    );
    [results, undoAction] = [results.concat(part.results), part.undoAction];
    if (part.results.length < Math.max(part.total, 1)) break;
  }
  if (results.length < ids.size || results.some(({ error }) => error))
    rollbacks.forEach((rollBack) => rollBack());
  void refreshFiles();
  return { results, undoAction };
}

export function reasonOf(error: Schemas['ItemError']): string {
  if (error.code === 'PRECONDITION_FAILED') return text.changedSince;
  if (error.code === 'TRASHED') return text.itemOrFolderTrashed;
  return describeError(error, error.detail);
}

function Failures({ failures }: { failures: Failure[] }) {
  const more = failures.length - FAILURES_SHOWN_MAX;
  return (
    <Dialog
      title={text.notChanged(filesText.items(failures.length))}
      onClose={() => nameQuestion.set(null)}
    >
      <ul className="plain-list stack">
        {failures.slice(0, FAILURES_SHOWN_MAX).map(({ name, reason }, index) => (
          <li key={index} className="wrap-anywhere">
            <p>{name}</p>
            <p className="small muted">{reason}</p>
          </li>
        ))}
        {more > 0 && <li className="small muted">{text.more(filesText.items(more))}</li>}
      </ul>
    </Dialog>
  );
}

/** Names the first failure, and offers the list of all. */
export function reportFailures(failures: Failure[]): void {
  const [first] = failures;
  if (!first) return;
  const onSelect = () => nameQuestion.set(<Failures failures={failures} />);
  const action = failures.length > 1 ? { label: filesText.details, onSelect } : undefined;
  toast(filesText.failed(first.name, failures.length - 1, first.reason), { isError: true, action });
}
