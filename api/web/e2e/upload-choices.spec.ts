import {
  button,
  choose,
  drop,
  expectNames,
  expectUploads,
  seededBytes,
  writeTree,
} from './support/app';
import { dragOnto } from './support/drag';
import { checkScreen, expect, test } from './support/fixtures';
import { dialog, submit } from './support/forms';

/** More files than the app reads at a time, with large ones among them. */
function manyFiles(): Record<string, Buffer> {
  const entries = Array.from({ length: 450 }, (_, at): [string, Buffer] => [
    `Tree/${at % 5}/${at}.bin`,
    seededBytes(`${at}`, at % 90 === 7 ? 3e5 : 50),
  ]);
  return Object.fromEntries(entries);
}

test('a large tree starts before all of its files are opened', async ({ page, user }, info) => {
  const files = manyFiles();
  await writeTree(info.outputPath(), files);
  await user.signIn(page);
  await page.evaluate(() => {
    const size = Object.getOwnPropertyDescriptor(Blob.prototype, 'size');
    const read = new Set();
    Object.defineProperty(File.prototype, 'size', {
      get(this: File) {
        document.body.dataset.read = String(read.add(this).size);
        return size?.get?.call(this) as number;
      },
    });
    const { prototype } = XMLHttpRequest;
    const send = Object.getOwnPropertyDescriptor(prototype, 'send') ?? {};
    prototype.send = function (body) {
      Object.defineProperty(prototype, 'send', send);
      document.body.dataset.readFirst = document.body.dataset.read;
      this.send(body);
    };
  });
  await drop(page, [info.outputPath('Tree')]);
  await expectUploads(page, '450 uploads finished');
  expect(Number(await page.locator('body').getAttribute('data-read-first'))).toBeLessThan(450);
  for (const at of [0, 7, 97, 187, 277, 367, 449]) {
    const path = `Tree/${at % 5}/${at}.bin`;
    expect(files[path]?.equals(await user.read(path)), path).toBe(true);
  }
  await drop(page, [info.outputPath('Tree')]);
  await expect(page.locator('.uploads-summary')).toHaveText('450 items were already there.');
});

test('a large tree continues after a reload', async ({ page, user, consoleErrors }, info) => {
  consoleErrors.allow(/ERR_FAILED/);
  const paths = Array.from({ length: 900 }, (_, at) => `Tree/${at}.txt`);
  await writeTree(info.outputPath(), Object.fromEntries(paths.map((path) => [path, path])));
  await user.signIn(page);
  await page.route('**/files/batch?*', (route) => route.abort());
  await drop(page, [info.outputPath('Tree')]);
  await expect(page.getByText('Waiting for the server.')).toBeVisible();
  await button(page, 'Pause all').click();
  await expectUploads(page, '900 uploads paused');
  await page.unrouteAll();
  await page.reload();
  await expectUploads(page, '900 uploads paused');
  const chooser = page.waitForEvent('filechooser');
  await button(page, 'Choose folder').click();
  await (await chooser).setFiles(info.outputPath('Tree'));
  await expectUploads(page, '900 uploads finished');
  expect(String(await user.read('Tree/899.txt'))).toBe('Tree/899.txt');
});

test('a refused name of a folder or a file is replaced', async ({
  page,
  user,
  consoleErrors,
}, info) => {
  consoleErrors.allow(/status of 422/);
  const large = seededBytes('large', 3e5);
  const files = { 'Q1: plans/a.txt': 'a', 'Q1: plans/large.bin': large, 'why?.txt': 'why' };
  await writeTree(info.outputPath(), files);
  await user.signIn(page);
  await drop(page, [info.outputPath('Q1: plans'), info.outputPath('why?.txt')]);
  await expectUploads(page, '3 uploads failed');
  await expect(page.getByText('The folder name “Q1: plans” is not allowed.')).toHaveCount(2);
  await button(page, 'Rename “Q1: plans”').first().click();
  await expect(dialog(page, 'Rename').getByLabel('Name')).toHaveValue('Q1_ plans');
  await checkScreen(page, 'upload-rename');
  await submit(dialog(page, 'Rename'), 'Upload', { Name: 'Q1' });
  await expectUploads(page, '1 upload failed');
  await button(page, 'Rename “why?.txt”').click();
  await submit(dialog(page, 'Rename'), 'Upload');
  await expectUploads(page, '3 uploads finished');
  await expectNames(page, ['Q1', 'why_.txt']);
  expect((await user.read('Q1/large.bin')).equals(large)).toBe(true);
});

test('a drop on a page without a folder asks where the files go', async ({ page, user }, info) => {
  const team = await user.createShare('Sales');
  await writeTree(info.outputPath(), { 'offer.txt': 'offer', 'Scans/a.txt': 'scan' });
  await user.signIn(page, '/');
  await page.getByRole('heading', { level: 1 }).waitFor();
  await dragOnto(page, [info.outputPath('offer.txt'), info.outputPath('Scans')]);
  const question = dialog(page, 'Choose a folder for 2 items');
  await button(question, 'Sales').click();
  await checkScreen(page, 'drop-destination');
  await submit(question, 'Upload');
  await expectUploads(page, '2 uploads finished');
  expect(String(await user.read('Scans/a.txt', team.id))).toBe('scan');
});

test('system files among chosen files are left out', async ({ page, user }, info) => {
  const names = ['.DS_Store', '~$offer.docx', 'offer.docx'];
  await writeTree(info.outputPath(), Object.fromEntries(names.map((name) => [name, 'x'])));
  await user.signIn(page);
  await button(page, 'Upload').click();
  const chooser = page.waitForEvent('filechooser');
  await choose(page, 'Upload files');
  await (await chooser).setFiles(names.map((name) => info.outputPath(name)));
  await expect(page.getByText('Skipped 2 system files')).toBeVisible();
  await expectUploads(page, '1 upload finished');
  await expectNames(page, ['offer.docx']);
});

test('a choice of files survives a garbage collection', async ({ page, user }) => {
  await user.signIn(page);
  await page.evaluate(() => {
    HTMLInputElement.prototype.click = function () {
      Object.assign(window, { opened: new WeakRef(this) });
    };
  });
  await button(page, 'Upload').click();
  await choose(page, 'Upload files');
  await page.requestGC();
  await page.evaluate(() => {
    const input = (Reflect.get(window, 'opened') as WeakRef<HTMLInputElement>).deref();
    if (!input) throw new Error('The input of the open dialog was collected.');
    const chosen = new DataTransfer();
    chosen.items.add(new File(['text'], 'late.txt'));
    input.files = chosen.files;
    input.dispatchEvent(new Event('change'));
  });
  await expectNames(page, ['late.txt']);
});
