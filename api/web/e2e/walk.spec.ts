// Two users work in one team folder at random. After each action, the server's tree must differ
// from the one before by exactly what the page has said, and both pages must show that tree.
// WALK_SEED and WALK_STEPS choose another walk.
import type { Locator, Page } from '@playwright/test';

import { button, item, seededBytes } from './support/app';
import { expect, test } from './support/fixtures';
import { type Node, readTree } from './support/tree';

type Tree = Map<string, Node>;

/** What an action may do to the items that it is about. */
interface Claim {
  ids: string[];
  /** Whether a changed item is as the action should leave it. Undefined stands for no item. */
  isRight: (after: Node | undefined, id: string) => boolean;
  /** Other items that the action explains, such as a replaced file. */
  explains?: (before: Node | undefined, after: Node | undefined) => boolean;
}

interface Walker {
  page: Page;
  /** The undo of the last action. */
  undo?: Claim;
}

const SEED = process.env.WALK_SEED ?? '1';
const STEPS = Number(process.env.WALK_STEPS ?? 40);
const OUTCOME = /^(Moved|Copied|Renamed|Restored|Undone|That did not work|There is nothing)/;
const bytes = seededBytes(SEED, 1 << 16).values();
const below = (count: number) => (bytes.next().value ?? 0) % count;
const pick = <T>(choices: T[]): T | undefined => choices[below(choices.length || 1)];
const isSame = (one?: Node, other?: Node) =>
  one?.name === other?.name && one?.parent === other?.parent;
const inside = (tree: Tree, parent: string | null) =>
  [...tree.values()].filter((it) => it.parent === parent);
const folderOf = (page: Page) => new URL(page.url()).pathname.split('/')[3] ?? null;
const press = (control: Locator) => (below(2) ? control.dblclick() : control.click());

/** Returns the items that differ, without the contents of folders that appeared or vanished. */
function changedIds(before: Tree, after: Tree): string[] {
  return [...new Set([...before.keys(), ...after.keys()])].filter((id) => {
    const [old, now] = [before.get(id), after.get(id)];
    const parent = (old ?? now)?.parent ?? '';
    const followsFolder = !(old && now) && before.has(parent) !== after.has(parent);
    return !isSame(old, now) && !followsFolder;
  });
}

async function prepare(page: Page): Promise<void> {
  await page.addInitScript(() => {
    const seen = new WeakSet<Element>();
    new MutationObserver(() => {
      for (const toast of document.querySelectorAll('.toast .grow')) {
        if (!seen.has(toast)) document.body.dataset.said += `\n${toast.textContent}`;
        seen.add(toast);
      }
    }).observe(document, { childList: true, subtree: true });
  });
  const session = await page.context().newCDPSession(page);
  await session.send('Network.enable');
  const unlimited = { downloadThroughput: -1, uploadThroughput: -1 };
  await session.send('Network.emulateNetworkConditions', {
    offline: false,
    latency: 100,
    ...unlimited,
  });
}

/** Answers the page's questions until it reports an outcome. Returns how many items it claims. */
async function outcome(page: Page, total: number): Promise<number> {
  let said: string[] = [];
  await expect(async () => {
    const answers = page
      .getByRole('dialog')
      .getByRole('button', { name: /^(Keep both|Replace|Copy here|Move here|Restore|Undo)$/ });
    const answer = pick(await answers.all());
    if (answer)
      await (below(2) ? answer.dblclick({ timeout: 2000 }) : answer.click({ timeout: 2000 }));
    const text = await page.evaluate(() => document.body.dataset.said ?? '');
    said = text.split('\n').filter((line) => OUTCOME.test(line));
    expect(said).not.toEqual([]);
  }).toPass({ intervals: [100], timeout: 30_000 });
  const success = said.find((line) => !/^(That did not|There is nothing)/.test(line));
  if (!success) return 0;
  if (success.startsWith('Undone:')) return total;
  return Number(/^[\w ]*? (\d+) items/.exec(success)?.[1] ?? 1);
}

/** Goes to a page without loading the app again, as a link does. */
const open = (page: Page, path: string) =>
  page.evaluate((to) => history.pushState(null, '', to), path);

async function expectList(page: Page, tree: Tree): Promise<void> {
  const folder = folderOf(page);
  if (!page.url().includes('/files/')) return;
  if (folder && !tree.has(folder))
    return expect(page.getByText('It is in the trash.')).toBeVisible();
  const names = inside(tree, folder).map(({ name }) => name);
  if (names.length === 0) await expect(page.getByText('This folder is empty')).toBeVisible();
  const shown = async () => (await page.locator('.item .item-link').allTextContents()).sort();
  await expect.poll(shown).toEqual(names.sort());
}

async function select(page: Page, tree: Tree, most: number): Promise<Node[]> {
  const here = inside(tree, folderOf(page));
  const chosen = [
    ...new Set(Array.from({ length: 1 + below(most) }, () => pick(here) ?? []).flat()),
  ];
  for (const [at, { name }] of chosen.entries())
    await item(page, name).click({ position: { x: 500, y: 20 }, modifiers: at ? ['Control'] : [] });
  await expect(button(page.locator('.toolbar'), 'Delete')).toBeVisible();
  return chosen;
}

/** Starts a random action, and returns what it may do. */
async function start(
  walker: Walker,
  tree: Tree,
  root: string,
  step: number,
): Promise<Claim | undefined> {
  const { page } = walker;
  const folders = [null, ...[...tree.values()].filter((it) => it.isFolder).map((it) => it.id)];
  const visit = async (folder: string | null) => {
    await open(page, folder ? `${root}/${folder}` : root);
    await expectList(page, tree);
  };
  const kind = pick([
    'delete',
    'move',
    'move',
    'copy',
    'rename',
    'undo',
    'undo',
    'undo',
    'restore',
    'away',
  ]);
  if (kind === 'undo') {
    await page.keyboard.press('Control+z');
    return walker.undo ?? { ids: [], isRight: () => false };
  }
  if (kind === 'away') {
    await visit(pick(folders) ?? null);
    await (below(2) ? page.goBack() : page.reload());
    await page.locator('.account-button').waitFor();
    return undefined;
  }
  if (kind === 'restore') {
    await open(page, '/trash');
    await expect(
      page.locator('.item').or(page.getByText('The trash is empty')).first(),
    ).toBeVisible();
    const restore = page.getByRole('button', { name: /^Restore / }).first();
    if (!(await restore.isVisible())) return undefined;
    const name = (await restore.getAttribute('aria-label'))?.replace('Restore ', '') ?? '';
    await press(restore);
    // A restored folder takes over the contents of the one that stood in for it.
    return { ids: [`restored ${name}`], isRight: () => true };
  }
  const from = pick(folders.filter((folder) => inside(tree, folder).length > 0));
  if (from === undefined) return undefined;
  await visit(from);
  const chosen = await select(page, tree, kind === 'rename' ? 1 : 3);
  const ids = chosen.map(({ id }) => id);
  if (kind === 'delete') {
    await press(button(page.locator('.toolbar'), 'Delete'));
    return { ids, isRight: (after) => !after };
  }
  if (kind === 'rename') {
    await page.keyboard.press('F2');
    await page.getByRole('textbox', { name: 'Name' }).fill(`n${step}`);
    await press(button(page.getByRole('dialog'), 'Rename'));
    return { ids, isRight: (after) => after?.name === `n${step}` && after.parent === from };
  }
  const fits = (folder: string | null) =>
    !ids.includes(folder ?? '') &&
    (kind === 'copy' || folder !== from) &&
    inside(tree, folder).length < 10;
  const to = pick(folders.filter(fits));
  if (to === undefined) return undefined;
  await page.keyboard.press(kind === 'move' ? 'Control+x' : 'Control+c');
  await visit(to);
  await button(page, 'New folder').waitFor();
  await page.keyboard.press('Control+v');
  const isReplaced = (old?: Node, now?: Node) =>
    !now && old?.parent === to && chosen.some(({ name }) => name === old.name);
  const isRight = (after?: Node) => after?.parent === to;
  return kind === 'move' ? { ids, isRight, explains: isReplaced } : { ids: ['copies'], isRight };
}

test('the server’s tree is what the page has said', async ({
  user,
  createUser,
  newPage,
  page,
  consoleErrors,
}) => {
  test.setTimeout(300_000 + STEPS * 10_000);
  consoleErrors.allow(/status of (404|409|410|412|422)/);
  const colleague = await createUser();
  const { id } = await user.createShare('Team');
  const grant = { recipients: [{ principal_id: colleague.id }], role: 'contributor' };
  await user.api('POST', `/sharing/share/${id}/grants`, grant);
  const paths = ['a', 'b', 'A/a', 'A/b', 'A/C/a', 'B/a', 'B/c', 'B/D/b', 'B/D/c'];
  await user.putFiles(Object.fromEntries(paths.map((path) => [`${path}.txt`, path])), id);
  const walkers: Walker[] = [{ page }, { page: await newPage() }];
  for (const [at, walker] of walkers.entries()) {
    await prepare(walker.page);
    await (at ? colleague : user).signIn(walker.page, `/files/${id}`);
  }
  let before = await readTree(user, id);
  for (let step = 0; step < STEPS; step++) {
    const walker = pick(walkers) ?? { page };
    await walker.page.evaluate(() => (document.body.dataset.said = ''));
    const claim = await start(walker, before, `/files/${id}`, step);
    const count = claim ? await outcome(walker.page, claim.ids.length) : 0;
    const [old, after] = [before, await readTree(user, id)];
    const changed = changedIds(old, after);
    const about = `step ${step}: ${await walker.page.evaluate(() => document.body.dataset.said)}`;
    const own = changed.filter((one) => !claim?.explains?.(old.get(one), after.get(one)));
    if (claim?.ids[0]?.startsWith('restored')) {
      const lostFiles = [...old.values()].filter((it) => !it.isFolder && !after.has(it.id));
      expect([changed.length > 0, lostFiles], about).toEqual([count === 1, []]);
    } else {
      const isMeant = (one: string) =>
        claim?.ids[0] === 'copies' ? !old.has(one) : claim?.ids.includes(one);
      expect(
        own.filter((one) => !isMeant(one) || !claim?.isRight(after.get(one), one)),
        about,
      ).toEqual([]);
      expect(own.length, about).toBe(count);
    }
    if (count > 0) {
      const others = changed.filter((one) => !own.includes(one));
      walker.undo = {
        ids: own,
        // A deleted item's folder may be gone, or its name taken.
        isRight: (now, one) => (after.has(one) ? isSame(now, old.get(one)) : !!now),
        explains: (was, now) => !was && (others.includes(now?.id ?? '') || !old.has(now?.id ?? '')),
      };
    }
    before = after;
    for (const one of walkers) await expectList(one.page, after);
    if (process.env.WALK_STEPS) console.log(about.replaceAll('\n', ' '));
  }
});
