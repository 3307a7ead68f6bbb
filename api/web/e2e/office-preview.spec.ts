import { checkScreen, expect, test } from './support/fixtures';

const SHEET = (name: string, text: string) =>
  `<table name="${name}"><table-row><table-cell><p>${text}</p></table-cell></table-row></table>`;
const TEXTS = [
  ['4.txt', 'cef2f7b8f2', 'Отчёт'],
  [
    '5.txt',
    'd5e2cac7d2bbb8f6d3c3d3dab2e2cad4b5c4d6d0cec4cec4bcfea1a3',
    '这是一个用于测试的中文文件。',
  ],
  ['6.txt', '95f18d908f91', '報告書'],
] as const;

test('office files and legacy text show in the app and on a link page', async ({ page, user }) => {
  const [file] = await user.putFiles({
    // Low pages are quick to render.
    '1.rtf': '{\\rtf1\\paperw12000\\paperh900\\margt100\\margb100 Annual plan\\page Second page}',
    '2.fods': `<spreadsheet>${SHEET('Sales', '&lt;b>')}${SHEET('Costs', '12 €')}</spreadsheet>`,
    '3.eml':
      'Subject: Offer\nFrom: sales@example.org\nContent-Type: text/html\n\n' +
      '<p>Hello</p><img src="/ran"><script>fetch("/ran")</script>',
    ...Object.fromEntries(TEXTS.map(([name, hex]) => [name, Buffer.from(hex, 'hex')])),
  });
  const requests: string[] = [];
  page.on('request', (request) => requests.push(new URL(request.url()).pathname));
  // On a busy machine, the first response can be the text without pages.
  await expect
    .poll(() => user.api('GET', `/files/${file?.id}/rendition`), { timeout: 150_000 })
    .toMatchObject({ pages: { count: 2 } });
  await user.signIn(page, '/search?q=second');
  await page.getByRole('link', { name: '1.rtf' }).click({ timeout: 150_000 });
  await expect(page.locator('[data-page-number="2"] .highlight.selected')).toHaveText('Second');
  await page.goto('/files');
  await page.getByRole('link', { name: '1.rtf' }).click();
  const viewer = page.getByRole('region', { name: 'Preview' });
  const next = () => page.getByRole('button', { name: 'Next file' }).click();
  await expect(viewer.locator('.textLayer').first()).toHaveText('Annual plan');
  await next();
  await expect(viewer.getByRole('cell', { name: '<b>' })).toBeVisible();
  await viewer.getByRole('tab', { name: 'Sales' }).press('ArrowRight');
  await expect(viewer.getByRole('cell', { name: '12 €' })).toBeVisible();
  await checkScreen(page, 'preview-workbook');
  await next();
  await expect(viewer.locator('.rendition-text')).toHaveText('OfferFromsales@example.orgHello');
  for (const [, , text] of TEXTS) {
    await next();
    await expect(viewer.locator('pre')).toHaveText(text);
  }
  await viewer.getByLabel('Text encoding').selectOption('ibm866');
  await expect(viewer.locator('pre')).toHaveText('ХёНРПС');

  const { url } = await user.api<{ url: string }>('POST', '/external/links', {
    share_id: file?.share_id,
    resource_type: 'share',
    resource_id: file?.share_id,
    link_type: 'VIEW',
  });
  await page.goto(`${url}?file=1.rtf`);
  await expect(page.getByAltText('Page 1 of 2')).toHaveJSProperty('naturalWidth', 1600);
  await page.goto(`${url}?file=2.fods`);
  await page.getByRole('link', { name: 'Costs' }).click();
  await expect(page.getByRole('cell', { name: '12 €' })).toBeVisible();
  await checkScreen(page, 'link-workbook');
  for (const [name, , text] of TEXTS)
    for (const rest of [`?file=${name}`, `/content?path=${name}`]) {
      await page.goto(url + rest);
      await expect(page.locator('pre')).toHaveText(text);
    }
  expect(requests).not.toContain('/ran');
});
