import {
  button,
  choose,
  drop,
  expectNames,
  expectUploads,
  seededBytes,
  writeTree,
} from './support/app';
import { checkScreen, expect, test } from './support/fixtures';

test('equal names in one upload are numbered, once', async ({ page, user }) => {
  const file = (name: string, content: string | Buffer) => ({
    name,
    mimeType: 'image/jpeg',
    buffer: Buffer.from(content),
  });
  const files = [
    file('image.jpg', 'one'),
    file('image.jpg', 'two'),
    file('image.jpg', seededBytes('three', 4e5)),
    file('note.txt', 'lower'),
    file('Note.txt', 'upper'),
  ];
  // Chromium renames equal names in a drop, but not in a file dialog.
  const upload = async (chosen: typeof files) => {
    await button(page, 'Upload').click();
    const chooser = page.waitForEvent('filechooser');
    await choose(page, 'Upload files');
    await (await chooser).setFiles(chosen);
  };
  const names = ['image (2).jpg', 'image (3).jpg', 'image.jpg', 'Note (2).txt', 'note.txt'];
  await user.signIn(page);
  await upload(files);
  await expectUploads(page, '5 uploads finished');
  await expectNames(page, names);
  expect(String(await user.read('/image (2).jpg'))).toBe('two');

  await upload(files.toReversed());
  await expectUploads(page, 'Nothing was uploaded');
  await expectNames(page, names);
});

test('a folder that is uploaded again asks only about files that differ', async ({
  page,
  user,
  createUser,
}, info) => {
  const root = info.outputPath();
  const { id } = await user.createShare('Sales');
  const bob = await createUser({ name: 'Bob Baker' });
  const grant = { recipients: [{ email: bob.email }], role: 'contributor' };
  await user.api('POST', `/sharing/share/${id}/grants`, grant);
  const same = { 'Clients/a.txt': 'same', 'Clients/b.txt': '', 'Clients/c': seededBytes('c', 2e6) };
  await user.putFiles({ ...same, 'Clients/mine.txt': 'old' }, id);
  await bob.putFiles({ 'Clients/offer.txt': 'by Bob' }, id);
  await writeTree(root, { ...same, 'Clients/mine.txt': 'new', 'Clients/offer.txt': 'by Ann' });
  await user.signIn(page, `/files/${id}`);
  const question = page.getByRole('dialog');
  const summary = page.locator('.uploads-summary');

  await drop(page, [`${root}/Clients`]);
  await expect(question.getByRole('heading')).toHaveText('2 files already exist');
  await expect(question.getByRole('listitem').filter({ hasText: 'offer.txt' })).toHaveText(
    /Yours: .*\d{4}.*Stored: .*\d{4}.*Bob Baker/,
  );
  await checkScreen(page, 'upload-differs');
  await button(question, 'Skip').click();
  await expectUploads(page, 'Nothing was uploaded');
  await expect(summary).toHaveText('3 items were already there. You skipped 2 files.');

  await drop(page, [`${root}/Clients`]);
  await question.getByRole('checkbox', { name: 'offer.txt' }).uncheck();
  await button(question, 'Replace').click();
  await expect(question.getByRole('heading')).toHaveText('“offer.txt” already exists');
  await button(question, 'Skip').click();
  await expectUploads(page, '1 upload finished');
  await expect(summary).toHaveText('3 items were already there. You skipped 1 file.');
  await checkScreen(page, 'upload-report');
  expect(String(await user.read('/Clients/mine.txt', id))).toBe('new');
  expect(String(await user.read('/Clients/offer.txt', id))).toBe('by Bob');
  expect((await user.item('/Clients/c', id)).version).toBe(1);
});

test('the warning names the subfolder that a guest can open', async ({ page, user }, info) => {
  const root = info.outputPath();
  const { id } = await user.createShare('Sales');
  await user.putFiles({ 'Clients/Acme/2026/old.txt': 'old', 'Clients/Birch/old.txt': 'old' }, id);
  const acme = await user.item('/Clients/Acme', id);
  const grant = { recipients: [{ email: 'gus@example.net' }], role: 'reader' };
  await user.api('POST', `/sharing/folder/${acme.id}/grants`, grant);
  await writeTree(root, {
    'Clients/Acme/2026/old.txt': 'old',
    'Clients/Acme/2026/quote.txt': 'quote',
    'Clients/Acme/terms.txt': 'terms',
    'Clients/Birch/costs.txt': 'costs',
  });
  await user.signIn(page, `/files/${id}`);
  await drop(page, [`${root}/Clients`]);
  const question = page.getByRole('dialog');
  await expect(question.getByRole('heading')).toHaveText('Upload 2 items to “Acme”?');
  for (const name of ['gus', 'quote.txt', 'terms.txt']) await expect(question).toContainText(name);
  await expect(question).not.toContainText(/Sales|Birch|costs|old\.txt/);
  await checkScreen(page, 'upload-outsiders');
  await button(question, 'Upload').click();
  await expectUploads(page, '3 uploads finished');
});
