// Operates and checks pages in the pseudo-locale, where "Sign in" reads "[Síígn íín]".
import { expect, type Page } from '@playwright/test';

const SIZES = [
  { width: 390, height: 800 },
  { width: 1280, height: 800 },
];

/** Runs in the page. Returns the texts with a plain vowel outside addresses and identifiers. */
export function findUntranslated(): string[] {
  const verbatim =
    'script, style, noscript, code, pre, textarea, .avatar, [translate=no], body [lang=en]';
  const exempt = /\S*(?:[@_]|\w\.\w|:\/\/)\S*|ScaiDrive|[KMGTP]iB|\b[kMGTP]B|UTC|Chrome \(\w+\)/g;
  // The names of a new cluster's first user, tenant, partner and zone, and of a local folder.
  const names = /^(?:Administrator|default|main)$|(?:Administrator|default|main)\]$|My files/i;
  const texts = [...document.querySelectorAll('*')]
    .filter((element) => !element.closest(verbatim))
    .flatMap((element) => [
      ...[...element.childNodes].map((node) => (node instanceof Text ? node.data : '')),
      ...['aria-label', 'aria-valuetext', 'title', 'placeholder', 'alt'].map(
        (name) => element.getAttribute(name) ?? '',
      ),
    ]);
  return [...new Set(texts)].filter((text) =>
    /[aeiou]/i.test(text.replace(names, '').replace(exempt, '')),
  );
}

/** Runs in the page. Returns the messages that are cut off, or that leave their control or cell. */
export async function findClipped(): Promise<string[]> {
  for (const details of document.querySelectorAll('details')) details.open = true;
  // Listeners of media queries run before the next frame, and React renders after them.
  await new Promise((done) => requestAnimationFrame(() => setTimeout(done)));
  const isClipped = (node: Node) => {
    const range = new Range();
    range.selectNode(node);
    const text = range.getBoundingClientRect();
    let scrolls = false;
    for (let parent = node.parentElement; parent && text.width; parent = parent.parentElement) {
      const [box, style] = [parent.getBoundingClientRect(), getComputedStyle(parent)];
      if (style.clipPath !== 'none' || parent.matches('.skip-link, .table-scroll, .tab-list'))
        return false;
      // A path can have any length, so a phone's row shortens it.
      if (parent.matches('.item-date-size > .truncate')) return false;
      scrolls ||= style.overflowY === 'auto';
      if (
        style.overflowX !== 'visible' ||
        parent.matches('button, .button, .badge, .card, td, th, [role=menuitem]')
      ) {
        if (text.left < box.left - 1 || text.right > box.right + 1) return true;
        if (!scrolls && (text.top < box.top - 3 || text.bottom > box.bottom + 3)) return true;
      }
      if (style.position === 'fixed') break;
    }
    return text.right > innerWidth + 1;
  };
  const clipped = [];
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  for (let node; (node = walker.nextNode());) {
    if (node.nodeValue?.match(/[áéíóú]/i) && isClipped(node)) clipped.push(node.nodeValue);
  }
  return clipped;
}

/** Runs in each new page. Publishes the number of unanswered requests. */
export function countRequests(): void {
  const send = fetch;
  let pending = 0;
  const add = (count: number) => (document.body.dataset.pending = String((pending += count)));
  window.fetch = (...request) => {
    add(1);
    return send(...request).finally(() => requestAnimationFrame(() => add(-1)));
  };
}

/** Waits until the screen has loaded, and checks it at phone and desktop width. */
export async function checkText(page: Page, name: string): Promise<void> {
  await page.waitForFunction(() => {
    const isLoading =
      document.querySelector('.state-loading') ?? Number(document.body?.dataset.pending);
    return document.querySelector('h1') && !isLoading;
  });
  expect.soft(await page.evaluate(findUntranslated), `untranslated in ${name}`).toEqual([]);
  // A menu is placed for the width at which it was opened.
  const hasMenu = (await page.locator('[role=menu]:visible').count()) > 0;
  for (const size of SIZES.slice(hasMenu ? 1 : 0)) {
    await page.setViewportSize(size);
    expect
      .soft(await page.evaluate(findClipped), `clipped in ${name} at ${size.width}`)
      .toEqual([]);
    const folder = process.env.SCAIDRIVE_SCREENSHOTS;
    const file = `pseudo-${name.replace(/\W+/g, '-')}-${size.width}.png`;
    if (folder) await page.screenshot({ path: `${folder}/${file}` });
  }
}

/** Clicks the control with this English name, in the topmost menu or dialog if there is one. */
export async function press(page: Page, english: string): Promise<void> {
  await page
    .waitForFunction((wanted) => {
      const layers = document.querySelectorAll('body, [data-open]:is([role=dialog], [role=menu])');
      const controls = [...layers]
        .at(-1)
        ?.querySelectorAll<HTMLElement>('button:enabled, a, summary, label, [role=menuitem]');
      const control = [...(controls ?? [])].find((element) => {
        const name = element.ariaLabel ?? (element.querySelector('.grow') ?? element).textContent;
        return (
          name
            .normalize('NFD')
            .replace(/\u0301.\u0301|[[\]…]/g, '')
            .trim() === wanted
        );
      });
      control?.click();
      return control !== undefined;
    }, english)
    .catch((cause: unknown) => {
      throw new Error(`No control is named "${english}".`, { cause });
    });
}

/** Opens a page of the app without reloading it, and without the dialogs of the last one. */
export async function open(page: Page, path: string): Promise<void> {
  await page.evaluate(async (wanted) => {
    for (const next of ['/none', wanted]) {
      history.replaceState(null, '', next);
      await new Promise((done) => setTimeout(done));
    }
  }, path);
}

/**
 * Checks a page, and the screen after each step of each tour. A tour names controls, as in
 * "Actions > Share… > Links"; the dots wait for a dialog that loads on demand.
 */
export async function checkTours(page: Page, path: string, tours: string[] = []): Promise<void> {
  await open(page, path);
  await checkText(page, path);
  const checked = new Set<string>();
  for (const [number, tour] of tours.entries()) {
    if (number > 0) await open(page, path);
    let name = path;
    for (const step of tour.split(' > ')) {
      name += ` > ${step}`;
      await press(page, step.replace('…', ''));
      if (step.endsWith('…')) await page.locator('[role=dialog]').last().waitFor();
      if (!checked.has(name)) await checkText(page, name);
      checked.add(name);
    }
  }
}
