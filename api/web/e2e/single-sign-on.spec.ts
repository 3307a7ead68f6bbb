import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

import { checkScreen, expect, test as base } from './support/fixtures';
import { button, choose, dialog, fill, submit } from './support/forms';
import type { Schemas } from './support/user';

const PROVIDER = fileURLToPath(new URL('../../../tests/oidc/tenant.js', import.meta.url));

const test = base.extend<{ issuer: string }>({
  // eslint-disable-next-line no-empty-pattern -- Playwright reads dependencies from the pattern.
  issuer: async ({}, provide) => {
    const provider = spawn(process.execPath, [PROVIDER]);
    await provide(String(await once(provider.stdout, 'data')).trim());
    provider.kill();
  },
});

test(
  "a tenant's provider is set up, chosen by address and removed",
  { tag: '@quick' },
  async ({ page, newPage, startNode, createUser, consoleErrors, issuer }) => {
    const env = { SCAIDRIVE_EGRESS_ALLOW: '127.0.0.1/32' };
    const node = await startNode({ env });
    const second = await startNode({ env, join: node });
    const admin = await createUser({ name: 'Site Admin', role: 'super_admin' }, node);
    const { partner_id } = await admin.api<Schemas['Me']>('GET', '/users/me');
    await admin.api('POST', `/admin/partners/${partner_id}/tenants`, { name: 'Acme' });
    await admin.signIn(page, '/admin/tenants');
    await choose(page, 'Acme', 'Single sign-on');

    await button(page, 'Add provider').click();
    const form = dialog(page, 'Add provider');
    await fill(form, { 'Issuer URL': issuer, 'Client ID': 'app', 'Client secret': 'wrong' });
    consoleErrors.allow(/422.*identity-provider/);
    await button(form, 'Test and save').click();
    await expect(form).toContainText('invalid_client');
    await checkScreen(page, 'admin-sso-form');
    await submit(form, 'Test and save', { 'Client secret': 'the secret' });
    await expect(page.getByText('Needs a mail domain')).toBeVisible();
    await button(page, 'Edit domains').click();
    await submit(dialog(page, 'Edit domains'), 'Save', { 'Mail domains': 'a.example' });
    await expect(page.getByText('In use')).toBeVisible();
    await checkScreen(page, 'admin-sso');

    const visitor = await newPage();
    const enter = async (email: string) => {
      await visitor.getByLabel('E-mail').fill(email);
      await button(visitor, 'Continue').click();
    };
    await visitor.goto(node.url);
    await expect(visitor.getByRole('link', { name: 'Sign in with a password' })).toBeVisible();
    await checkScreen(visitor, 'sign-in-address');
    await enter(admin.email);
    await expect(visitor.getByLabel('Password')).toBeVisible();
    await expect(visitor.getByLabel('E-mail')).toHaveValue(admin.email);
    await visitor.goto(`${node.url}/account`);
    await enter('bea@a.example');
    await expect(visitor.getByRole('main')).toContainText('bea@a.example');
    await expect(visitor).toHaveURL(`${node.url}/account`);
    await visitor.goto('about:blank');
    // Cookies do not depend on the port, so the other node receives the session too.
    const status = async () =>
      (await visitor.request.get(`${second.url}/api/v1/users/me`)).status();
    expect(await status()).toBe(200);

    await button(page, 'Remove provider').click();
    await submit(dialog(page, 'Remove provider'), 'Remove provider');
    await expect.poll(status).toBe(401);
    await visitor.goto(node.url);
    await expect(visitor.getByLabel('Password')).toBeVisible();
    await visitor.close();
  },
);

test('requiring single sign-on names the unlinked accounts first', async ({
  page,
  startNode,
  createUser,
  issuer,
}) => {
  const node = await startNode({ env: { SCAIDRIVE_EGRESS_ALLOW: '127.0.0.1/32' } });
  const admin = await createUser({ name: 'Site Admin', role: 'super_admin' }, node);
  const ann = await createUser({ name: 'Ann' }, node);
  const tenant = `/admin/tenants/${(await admin.api<Schemas['Me']>('GET', '/users/me')).tenant_id}`;
  await admin.signIn(page, '/admin/single-sign-on');
  await admin.api('PUT', `${tenant}/sign-in-domains`, { domains: ['acme.example'] });
  await admin.api('PUT', `${tenant}/identity-provider`, { issuer, client_id: 'app' });
  const name = 'Require single sign-on';
  await page.getByRole('checkbox', { name }).click();
  await expect(dialog(page, name)).toContainText(`(1): ${ann.email}`);
  await submit(dialog(page, name), name, {});
  await expect(page.getByRole('checkbox', { name })).toBeChecked();
  await expect(page.getByText(`(1): ${ann.email}`)).toBeVisible();
});
