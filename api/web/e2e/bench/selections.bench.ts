// Selections and the trash in the web app, beside the same work through the API.
// BENCH_SELECTION gives the numbers of files.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import type { Page } from '@playwright/test';

import { button } from '../support/app';
import { expect, test } from '../support/fixtures';
import { binary } from '../support/node';
import { applyToAll, DELETION, listArchive, numberedFiles, readTree } from '../support/tree';
import type { Schemas, User } from '../support/user';
import { type Cost, measure, printRow, sizesFrom, WITHOUT_SEARCH } from './measure';

const SIZES = sizesFrom('BENCH_SELECTION', [2000, 20_000]);
const BATCH = 1000;
const WAIT = { timeout: 600_000 };

type File = Schemas['File'];

async function fill(user: User, count: number, shareId = user.shareId): Promise<File[]> {
  const files: File[] = [];
  for (let first = 0; first < count; first += BATCH) {
    const batch = numberedFiles(Math.min(BATCH, count - first), 'From/', first);
    files.push(...(await user.putFiles(batch, shareId)));
  }
  return files;
}

/** Runs a bulk operation to its end, as a program would. */
async function runBulk(user: User, path: string, body: object): Promise<void> {
  let operation = await user.api<Schemas['BulkOperation']>('POST', path, body);
  const results = [...operation.results];
  while (operation.job && results.length < operation.total) {
    await new Promise((resume) => setTimeout(resume, 150));
    operation = await user.api('GET', `/bulk/${operation.job.id}?offset=${results.length}`);
    results.push(...operation.results);
  }
  expect(results.filter(({ status }) => status !== 'done')).toEqual([]);
}

async function selectAll(page: Page, url: string, count: number): Promise<void> {
  await page.goto(url);
  await page.locator('.item').first().waitFor();
  await page.getByRole('grid').press('Control+a');
  await expect(page.getByText(`${count.toLocaleString('en')} selected`)).toBeVisible(WAIT);
}

for (const count of SIZES) {
  test(`a selection of ${count} files`, async ({ page, browser, startNode, createUser }) => {
    const node = await startNode(WITHOUT_SEARCH);
    const [user, program] = [await createUser({}, node), await createUser({}, node)];
    const [files, theirs] = [await fill(user, count), await fill(program, count)];
    const create = (owner: User) =>
      owner.api('POST', '/folders', { share_id: owner.shareId, name: 'To' });
    const [to, theirTo] = [await create(user), await create(program)];
    const items = `${count.toLocaleString('en')} items`;
    const toolbar = (name: string) => button(page.locator('.toolbar'), name);
    const said = (text: string) => page.getByText(text).waitFor(WAIT);
    const row = async (name: string, web: () => Promise<unknown>, api: () => Promise<unknown>) => {
      const cost = await measure({ node, browser }, web);
      const baseline = await measure({ node }, api);
      printRow(`${name} ${count}, API`, baseline);
      printRow(`${name} ${count}, web`, cost, baseline);
    };
    const change = (fields: object) => () => applyToAll(program, theirs, fields);
    const folder = (id?: string | null) => `${node.url}/files/${user.shareId}/${id}`;
    await user.signIn(page);

    const selected = await measure({ node, browser }, () =>
      selectAll(page, folder(files[0]?.folder_id), count),
    );
    printRow(`open and select ${count}`, selected);
    // Without the first file, the app cannot ask for the whole folder instead.
    await page
      .locator('.item')
      .first()
      .click({ modifiers: ['Control'], position: { x: 400, y: 20 } });
    const download = page.waitForEvent('download', WAIT);
    const zip = `/folders/${theirs[0]?.folder_id}/content`;
    await row(
      'download',
      () =>
        toolbar('Download')
          .click()
          .then(async () => (await download).path()),
      async () => (await program.fetch('GET', zip)).arrayBuffer(),
    );
    expect(await listArchive(await download)).toHaveLength(count - 1);

    await selectAll(page, folder(files[0]?.folder_id), count);
    await toolbar('Move').click();
    await button(page.getByRole('dialog'), 'Back').click();
    await button(page.getByRole('dialog'), 'To').click();
    await row(
      'move',
      () =>
        button(page, 'Move here')
          .click()
          .then(() => said(`Moved ${items} to “To”.`)),
      change({ change_type: 'moved', parent_id: theirTo.id }),
    );
    await selectAll(page, folder(to.id), count);
    await row(
      'delete',
      () =>
        toolbar('Delete')
          .click()
          .then(() => said(`Moved ${items} to the trash.`)),
      change({ change_type: 'deleted' }),
    );
    expect((await readTree(user)).size).toBe(2);
    await selectAll(page, `${node.url}/trash`, count);
    await row(
      'restore',
      () =>
        toolbar('Restore')
          .click()
          .then(() => said(`Restored ${items}.`)),
      change({ change_type: 'restored' }),
    );
    const restored = [...(await readTree(user)).values()];
    expect(restored.filter(({ parent }) => parent === to.id)).toHaveLength(count);

    await applyToAll(user, files, DELETION);
    await change({ change_type: 'deleted' })();
    await page.goto(`${node.url}/trash`);
    await button(page, 'Empty trash').waitFor();
    const empty = async () => {
      await button(page, 'Empty trash').click();
      await button(page.getByRole('dialog'), 'Delete permanently').click();
      await said(`Permanently deleted ${items}.`);
    };
    await row('empty the trash of', empty, () => runBulk(program, '/trash/empty', {}));
    expect(await user.api('GET', '/trash/items')).toMatchObject({ items: [] });
  });
}

const median = (costs: Cost[]) =>
  costs.toSorted((a, b) => a.wall - b.wall)[costs.length >> 1] as Cost;

test('the first page of the trash', async ({ page, browser, startNode, createUser }) => {
  const node = await startNode(WITHOUT_SEARCH);
  const baselines: Cost[] = [];
  for (const [shares, count] of [
    [1, 200],
    [1, Math.max(...SIZES)],
    [200, 10],
  ] as const) {
    const user = await createUser({}, node);
    let shareId = '';
    for (let number = 0; number < shares; number++) {
      const { id } = await user.createShare(`Share ${number}`);
      await applyToAll(user, await fill(user, count, id), DELETION);
      shareId = id;
    }
    await page.context().clearCookies();
    await user.signIn(page);
    const env = { ...process.env, SCAIDRIVE_URL: node.url, SCAIDRIVE_TOKEN: user.token };
    const runs: [Cost[], Cost[]] = [[], []];
    for (let run = 0; run < 5; run++) {
      const show = () =>
        page.goto(`${node.url}/trash`).then(() => page.locator('.item').first().waitFor());
      runs[0].push(await measure({ node, browser }, show));
      const args = ['restore', `${shareId}:/From/f0000${run}.txt`];
      runs[1].push(
        await measure({ node }, () => promisify(execFile)(binary('scaidrive'), args, { env })),
      );
    }
    for (const [at, name] of ['first page', 'scaidrive restore'].entries()) {
      const cost = median(runs[at] ?? []);
      printRow(
        `${name}, ${shares} x ${count} items`,
        cost,
        (baselines[at] ??= cost),
        'median of 5',
      );
    }
    await page.goto('about:blank');
  }
});
