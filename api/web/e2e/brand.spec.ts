import { writeFile } from 'node:fs/promises';

import type { Page } from '@playwright/test';

import { checkScreen, expect, test } from './support/fixtures';
import { button, dialog, fill, submit } from './support/forms';
import { check, createLink } from './support/links';
import { png as gradient } from './support/samples';
import type { Schemas } from './support/user';

const NAME = 'Birch <b>& Co</b>';
const GREEN = 'rgb(11, 110, 79)';
const SVG = Buffer.from('<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>');
const HUGE = Buffer.alloc(5 << 20);

/** Returns a transparent PNG with a script after its end. */
async function drawLogo(page: Page): Promise<Buffer> {
  const url = await page.evaluate(() => {
    const canvas = Object.assign(document.createElement('canvas'), { width: 900, height: 600 });
    canvas.getContext('2d')?.fill(new Path2D('M40 560L330 40l190 340 110-180 230 360z'));
    return canvas.toDataURL();
  });
  return Buffer.concat([Buffer.from(url.slice(url.indexOf(',') + 1), 'base64'), SVG]);
}

test(
  'a company has its name, logo and colour in the app, at sign-in and on links',
  { tag: '@quick' },
  async ({ page, startNode, createUser, consoleErrors }, info) => {
    consoleErrors.allow(/status of 422/);
    const node = await startNode();
    const admin = await createUser({ role: 'super_admin' }, node);
    const png = await drawLogo(page);
    const header = page.locator('.brand');
    const card = page.getByRole('region', { name: 'Company', exact: true });
    const pick = (buffer: Buffer, mimeType = 'image/png') =>
      card.locator('[type=file]').setInputFiles({ name: 'logo', mimeType, buffer });

    await test.step('the partner sets a preset', async () => {
      await admin.signIn(page, '/admin/tenants');
      await expect(page.getByText('Unnamed company')).toBeVisible();
      await expect(header).toHaveText('ScaiDrive');
      await button(page, 'Brand preset').click();
      await fill(dialog(page, 'Brand preset'), { 'Company name': 'Host', Colour: '#000000' });
      await checkScreen(page, 'brand-preset');
      await submit(dialog(page, 'Brand preset'), 'Save');
      await expect(header).toHaveText('Host');
      expect(await admin.api('GET', '/brand')).toMatchObject({ is_named: false });
    });

    await test.step('the form explains what it refuses', async () => {
      await page.goto(`${node.url}/admin/settings`);
      await pick(SVG, 'image/svg+xml');
      await expect(card).toContainText('Export the logo as PNG');
      await pick(HUGE);
      await expect(card).toContainText('larger than 2 MB');
      await pick(Buffer.from('text'));
      await expect(card).toContainText('cannot be read as an image');
      await pick(png);
      await expect(card.getByRole('img', { name: 'Logo' })).toBeVisible();
      await fill(card, { 'Company name': NAME, Colour: '#ffee00' });
      await button(card, 'Save').click();
      await expect(card.getByRole('alert')).toContainText(/too light.*#[\da-f]{6}/);
      await fill(card, { Colour: '#0b6e4f' });
      await button(card, 'Save').click();
      await expect(header).toHaveText(NAME);
      await expect(card).toContainText('Dark mode uses the lighter shade #');
      await page.mouse.move(0, 0);
      await expect(button(card, 'Save')).toHaveCSS('background-color', GREEN);
      await checkScreen(page, 'brand-settings');
      const { logo } = await admin.api<Schemas['Brand']>('GET', '/brand');
      expect(await (await fetch(logo ?? '')).text()).not.toContain('script');
    });

    await test.step('so does the command line', async () => {
      const file = info.outputPath('logo.png');
      for (const [content, message] of [
        [SVG, 'SVG file'],
        [HUGE, 'larger than 2 MiB'],
        ['', 'must be a PNG'],
        [png.subarray(0, 100), 'damaged'],
      ] as const) {
        await writeFile(file, content);
        await expect(node.command(['tenant', 'brand', '--logo', file])).rejects.toThrow(message);
      }
      expect(await node.command(['tenant', 'brand'])).toContain('#0b6e4f');
    });

    await test.step('the sign-in page names a tenant only while it is the only one', async () => {
      await page.goto('about:blank');
      await page.context().clearCookies();
      await page.goto(node.url);
      await expect(header).toHaveText(NAME);
      await expect(page.locator('form button').first()).toHaveCSS('background-color', GREEN);
      await checkScreen(page, 'brand-sign-in');
      await node.command(['tenant', 'add', 'blue']);
      const me = await admin.api<Schemas['Me']>('GET', '/users/me');
      await page.goto(`${node.url}/oidc/guest?tenant=${me.tenant_id}&email=${admin.email}`);
      await expect(header).toHaveText('Host');
    });

    await test.step("a link's page shows its tenant", async () => {
      await admin.putFiles({ 'Offer/prices.txt': 'prices' });
      await page.setViewportSize({ width: 390, height: 800 });
      await page.goto(await createLink(admin, '/Offer', 'DOWNLOAD'));
      await expect(header).toHaveText(NAME);
      await expect(header.locator('img')).toHaveJSProperty('naturalWidth', 320);
      await check(page, 'brand');
    });

    await test.step("a tenant's administrator changes no other brand", async () => {
      const local = await createUser({ role: 'tenant_admin' }, node);
      const me = await local.api<Schemas['Me']>('GET', '/users/me');
      const red = await admin.api('POST', `/admin/partners/${me.partner_id}/tenants`, {
        name: 'r',
      });
      const reset = (owner: string) => local.api('PATCH', `/admin/${owner}/brand`, { color: null });
      await expect(reset(`tenants/${red.id}`)).rejects.toThrow('NOT_FOUND');
      await expect(reset(`partners/${me.partner_id}`)).rejects.toThrow('SCOPE_MISSING');
      await reset(`tenants/${me.tenant_id}`);
      expect(await local.api('GET', '/brand')).toMatchObject({ name: NAME, color: '#000000' });
    });
  },
);

test('a wide logo is shown without the name', async ({ page, startNode, createUser }) => {
  const node = await startNode();
  const admin = await createUser({ role: 'super_admin' }, node);
  const { tenant_id } = await admin.api<Schemas['Me']>('GET', '/users/me');
  const brand = { name: 'Northwind', logo: gradient(0, 320, 64).toString('base64') };
  await admin.api('PATCH', `/admin/tenants/${tenant_id}/brand`, brand);
  const expectLogoAlone = async () => {
    await expect(page.locator('.brand').getByRole('img', { name: 'Northwind' })).toBeVisible();
    await expect(page.locator('.brand')).toHaveText('');
  };
  await admin.signIn(page);
  await expectLogoAlone();
  await admin.putFiles({ 'Offer/prices.txt': 'prices' });
  await page.goto(await createLink(admin, '/Offer', 'DOWNLOAD'));
  await expectLogoAlone();
  await page.context().clearCookies();
  await page.goto(node.url);
  await expect(page.getByLabel('Password')).toBeVisible();
  await expectLogoAlone();
});
