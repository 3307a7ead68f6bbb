// The methods that act on many items in one operation.
import { ScaiDriveError } from './errors.js';
import { idOf, idOfKind, route } from './places.js';
import { ShareMethods } from './shares.js';
import { sleep } from './signals.js';
import type { Ref, Schemas } from './types.js';

type Result = Schemas['BulkResult'];
type Operation = Schemas['BulkOperation'];

export interface ConflictOptions {
  /** What happens if a name is taken. By default, that item fails. */
  onConflict?: Schemas['OnConflict'];
}

const SELECTION_MAX = 100_000;
const POLL_MS = 200;

const containerOf = (to: Ref) => idOfKind(to, 'folder', 'share');

export class BulkMethods extends ShareMethods {
  /** Moves files and folders. Each succeeds or fails on its own. */
  async moveMany(items: Ref[], to: Ref, { onConflict }: ConflictOptions = {}): Promise<Result[]> {
    return this.#run({ action: 'move', to: containerOf(to), on_conflict: onConflict }, items);
  }

  /** Copies files and folders on the server. Each succeeds or fails on its own. */
  async copyMany(items: Ref[], to: Ref, { onConflict }: ConflictOptions = {}): Promise<Result[]> {
    return this.#run({ action: 'copy', to: containerOf(to), on_conflict: onConflict }, items);
  }

  /** Moves files and folders to the trash. Each succeeds or fails on its own. */
  async deleteMany(items: Ref[]): Promise<Result[]> {
    return this.#run({ action: 'delete' }, items);
  }

  /** Returns items from the trash to their paths. Each succeeds or fails on its own. */
  async restoreMany(items: Ref[]): Promise<Result[]> {
    return this.#run({ action: 'restore' }, items);
  }

  /** Permanently deletes all items in a share's trash that the caller may delete. */
  async emptyTrash(share: Ref): Promise<Result[]> {
    const query = { share_id: idOfKind(share, 'share') };
    type Preview = Schemas['EmptyTrashPreview'];
    const preview = await this.transport.json<Preview>('GET', '/trash/empty', { query });
    const body = { share_ids: preview.share_ids, unchanged_since: preview.unchanged_since };
    const results = new Map<string, Result>();
    for (;;) {
      const part = await this.#results(await this.request('POST', '/trash/empty', body));
      for (const result of part) results.set(result.id, result);
      if (part.length < SELECTION_MAX || part.every(({ error }) => error))
        return [...results.values()];
    }
  }

  async #run(request: Omit<Schemas['BulkRequest'], 'items'>, selection: Ref[]): Promise<Result[]> {
    let results: Result[] = [];
    for (let first = 0; first < selection.length; first += SELECTION_MAX) {
      const items = selection.slice(first, first + SELECTION_MAX).map((it) => ({ id: idOf(it) }));
      const started = await this.request<Operation>('POST', '/bulk', { ...request, items });
      results = results.concat(await this.#results(started));
    }
    return results;
  }

  async #results(started: Operation): Promise<Result[]> {
    let { job, results } = started;
    while (job && !(job.finished_at && results.length >= job.progress.done)) {
      if (!job.finished_at) await sleep(POLL_MS);
      const query = { offset: results.length };
      const page: Operation = await this.transport.json('GET', route`/bulk/${job}`, { query });
      [job, results] = [page.job, results.concat(page.results)];
    }
    if (job && results.length < started.total)
      throw new ScaiDriveError(
        `the job ${job.id} ended as ${job.status} after ${results.length} of ${started.total} ` +
          'items; repeat the call for the others',
      );
    return results;
  }
}
