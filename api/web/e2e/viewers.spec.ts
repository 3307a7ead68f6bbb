import { button, choose } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { dialog } from './support/forms';
import { heic, hevcMov, linkedPdf } from './support/media';
import { png } from './support/samples';

const PHONE = { width: 390, height: 800 };

test('a PDF opens at the search hit, and has find, zoom, pages, links and print', async ({
  page,
  user,
}) => {
  const lines = Array.from({ length: 40 }, (_, at) => `Sheet ${at + 1}`);
  lines[30] = 'The zeppelin lands';
  lines[4] = lines[37] = 'A harbour';
  await user.putFiles({ 'book.pdf': linkedPdf(lines), 'short.pdf': linkedPdf(['One', 'Two']) });
  const downloads: string[] = [];
  page.on('request', (request) => {
    if (/\/content(?!.*disposition=inline)/.test(request.url())) downloads.push(request.url());
  });
  await user.signIn(page, '/search?q=zeppelin');
  await page.getByRole('link', { name: 'book.pdf' }).click({ timeout: 150_000 });
  const number = page.getByLabel('Page number');
  const selected = page.locator('.highlight.selected');
  const matches = page.locator('.pdf-find').getByRole('status');
  await expect(selected).toHaveText('zeppelin');
  await expect(selected).toBeInViewport();
  await expect(number).toHaveValue('31');
  await expect(matches).toHaveText('1 of 1');
  await checkScreen(page, 'pdf-hit');

  await page.keyboard.press('ControlOrMeta+f');
  await page.keyboard.type('harbour');
  await expect(matches).toHaveText('2 of 2');
  await expect(number).toHaveValue('38');
  await page.keyboard.press('Enter');
  await expect(matches).toHaveText('1 of 2');
  await expect(number).toHaveValue('5');
  await button(page, 'Previous match').click();
  await expect(number).toHaveValue('38');
  await page.getByLabel('Find in document').fill('harbours');
  await expect(matches).toHaveText('No matches');
  await page.keyboard.press('Escape');
  await expect(matches).toBeEmpty();

  for (const [typed, shown] of [
    ['999', '40'],
    ['x', '40'],
    ['1', '1'],
  ] as const) {
    await number.fill(typed);
    await number.press('Enter');
    await expect(number).toHaveValue(shown);
  }
  const first = page.getByRole('group', { name: 'Page 1 of 40' });
  await expect(first.getByRole('link')).toHaveCount(2);
  const outside = first.getByRole('link', { name: 'https://example.com/' });
  await expect(outside).toHaveAttribute('target', '_blank');
  await expect(outside).toHaveAttribute('rel', /noopener noreferrer/);
  await checkScreen(page, 'pdf-links');
  await first.getByRole('link', { name: 'Link within the document' }).click();
  await expect(page.getByText('Sheet 40')).toBeInViewport();

  const width = async () => (await first.boundingBox())?.width ?? 0;
  const before = await width();
  await button(page, 'Zoom in').click();
  await expect.poll(width).toBeGreaterThan(before);
  await button(page, 'Fit to width').click();
  await page.setViewportSize(PHONE);
  await expect.poll(width).toBeLessThan(PHONE.width);
  await expect(button(page, 'Next match')).toBeInViewport({ ratio: 1 });

  await page.goto(`/open/file/${(await user.item('/short.pdf')).id}`);
  await page.evaluate(() => (window.print = () => void (document.body.dataset.printed = 'yes')));
  await button(page, 'Print').click();
  await expect(page.locator('body[data-printed] > .pdf-print img')).toHaveCount(2);
  const printed = (await page.pdf({ preferCSSPageSize: true })).toString('latin1');
  expect(printed.match(/\/Type \/Page\b/g)).toHaveLength(2);
  expect(printed, 'the text of the app').not.toContain('/Font');
  await expect(page.locator('.pdf-print')).toHaveCount(0);
  expect(downloads).toEqual([]);

  // A conflict shows two documents of different lengths at once.
  const { id, version_id: base_version_id } = await user.item('/book.pdf');
  for (const texts of [['One', 'Two', 'Current end'], ['Other']]) {
    const form = new FormData();
    const item = { client_ref: '0', path: 'book.pdf', replace_file_id: id, base_version_id };
    form.append('items', JSON.stringify([item]));
    form.append('content', new Blob([linkedPdf(texts)]));
    await user.api('POST', `/files/batch?share_id=${user.shareId}`, form);
  }
  await page.setViewportSize({ width: 1280, height: 800 });
  await page.goto('/conflicts');
  await page.getByRole('link', { name: 'book.pdf' }).click();
  await expect(page.locator('.textLayer').getByText('Other')).toBeVisible();
  await expect(page.locator('.textLayer').getByText('One').first()).toBeVisible();
  await page.getByLabel('Find in document').first().fill('current end');
  await expect(selected).toHaveText('Current end');
  await checkScreen(page, 'pdf-conflict');
});

test('every preview offers sharing, details and versions', async ({ page, user, createUser }) => {
  const [file] = await user.putFiles({ 'plan.txt': 'first' });
  await user.putFiles({ 'other.txt': 'other' });
  await user.api('POST', '/users/me/favorites', { resource_type: 'file', resource_id: file?.id });
  const colleague = await createUser();
  const [theirs] = await colleague.putFiles({ 'theirs.txt': 'theirs' });
  await colleague.api('POST', `/permissions/acl/file/${theirs?.id}`, {
    principal_type: 'user',
    principal_id: user.id,
    permissions: ['READ'],
    ace_type: 'allow',
  });
  await user.signIn(page);
  const preview = page.locator('.preview');
  for (const path of ['/', '/files', '/recent', '/favorites', '/search?q=plan']) {
    await page.goto(path);
    await page.getByRole('link', { name: 'plan.txt' }).click();
    await button(preview, 'Share').click();
    await expect(button(dialog(page, 'Share “plan.txt”'), 'Copy link')).toBeVisible();
    await button(dialog(page, 'Share “plan.txt”'), 'Close').click();
    await button(preview, 'Versions').click();
    await expect(preview.getByText('Version 1', { exact: true })).toBeVisible();
  }
  await button(preview, 'Details').click();
  await expect(preview.locator('.facts')).toContainText('5 B');
  await checkScreen(page, 'preview-details');

  await page.setViewportSize(PHONE);
  await page.goto('/shared');
  await page.getByRole('link', { name: 'theirs.txt' }).click();
  await expect(preview.locator('pre')).toHaveText('theirs');
  await button(preview, 'More actions').click();
  await expect(page.getByRole('menuitem')).toHaveText(['Download', 'Details', 'Versions']);
  await choose(page, 'Details');
  await preview.getByRole('tab', { name: 'Comments' }).click();
  await expect(preview.getByLabel('Add a comment')).toBeVisible();
  await expect(preview.locator('pre')).toBeInViewport();
  await checkScreen(page, 'preview-phone-comments');
});

test('phone photos and videos show, or say why not', async ({
  page,
  user,
  startNode,
  createUser,
  consoleErrors,
}) => {
  const files = { '1.HEIC': heic(), '2.MOV': hevcMov() };
  const viewer = page.getByRole('region', { name: 'Preview' });
  await user.putFiles(files);
  await user.signIn(page);
  await page.getByRole('link', { name: '1.HEIC' }).click();
  await expect(viewer.getByRole('img')).toHaveJSProperty('naturalWidth', 96);
  await button(page, 'Next file').click();
  await expect(viewer).toContainText('This browser cannot play this video');
  await expect(viewer.getByRole('img')).toHaveJSProperty('naturalWidth', 64);
  await expect(viewer.getByRole('link', { name: 'Download' })).toBeVisible();
  await checkScreen(page, 'preview-unplayable');
  const [album] = await user.putFiles({ 'album.md': '![photo](1.HEIC)' });
  await page.goto(`${user.node.url}/open/file/${album?.id}`);
  await expect(viewer.getByAltText('photo')).toHaveJSProperty('naturalWidth', 96);

  consoleErrors.allow(/404.*\/(rendition|thumbnail)/);
  const withoutTools = await createUser({}, await startNode({ env: { PATH: '' } }));
  await withoutTools.putFiles(files);
  await page.goto('about:blank');
  await page.context().clearCookies();
  await withoutTools.signIn(page);
  await page.getByRole('link', { name: '1.HEIC' }).click();
  await expect(viewer).toContainText('The server lacks the program that converts this format.');
  await button(page, 'Next file').click();
  await expect(viewer).toContainText('This browser cannot play this video');
  await expect(viewer.getByRole('img')).toHaveCount(0);
});

test('Markdown shows images and follows links that the reader may see', async ({
  page,
  user,
  createUser,
  consoleErrors,
}) => {
  consoleErrors.allow(/status of 40[34]/);
  const many = Array.from({ length: 60 }, (_, at) => `![copy](img/a%20b.png?${at})`);
  const [index] = await user.putFiles({
    'hidden/docs/index.md':
      '![chart](img/a%20b.png) ![secret](../secret.png) ![outside](http://127.0.0.1:9/a.png)\n\n' +
      '[next](img/../next.md) [folder](img) [missing](none.md) [down](#the-end)\n\n' +
      `${'text\n\n'.repeat(60)}# The end`,
    'hidden/docs/next.md': `# Next\n\n${many.join(' ')}`,
    'hidden/docs/img/a b.png': png(0, 48, 32),
    'hidden/secret.png': png(9, 24, 16),
  });
  const reader = await createUser();
  await user.api('POST', `/permissions/acl/folder/${index?.folder_id}`, {
    principal_type: 'user',
    principal_id: reader.id,
    permissions: ['READ'],
    ace_type: 'allow',
  });
  const hosts = new Set<string>();
  page.on('request', (request) => hosts.add(new URL(request.url()).origin));
  const viewer = page.getByRole('region', { name: 'Preview' });
  for (const who of [user, reader]) {
    await page.goto('about:blank');
    await page.context().clearCookies();
    await who.signIn(page, `/open/file/${index?.id}`);
    await expect(viewer.getByAltText('chart')).toHaveJSProperty('naturalWidth', 48);
    if (who === user) await expect(viewer.getByAltText('secret')).toBeVisible();
    await viewer.getByRole('link', { name: 'missing' }).click();
    await expect(page.getByRole('alert')).toContainText('The linked item does not exist');
    await expect(viewer.locator('.badge')).toHaveText(
      who === user ? ['Image: outside'] : ['Image: secret', 'Image: outside'],
    );
    if (who === user) await checkScreen(page, 'markdown-images');
    await viewer.getByRole('link', { name: 'down' }).click();
    await expect(viewer.getByRole('heading', { name: 'The end' })).toBeInViewport();
    await viewer.getByRole('link', { name: 'next' }).click();
    await expect(viewer.getByAltText('copy')).toHaveCount(50);
    await expect(viewer.locator('.badge')).toHaveCount(10);
    await page.goBack();
    await viewer.getByRole('link', { name: 'folder' }).click();
    await expect(page.getByRole('link', { name: 'a b.png' })).toBeVisible();
  }
  expect([...hosts]).toEqual([user.node.url]);
});
