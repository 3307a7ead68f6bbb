import { execFileSync } from 'node:child_process';

import type { Page } from '@playwright/test';

import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, fill, submit } from './support/forms';
import type { User } from './support/user';

const codeFor = (key: string) =>
  execFileSync('oathtool', ['--totp', '--base32', key], { encoding: 'utf8' }).trim();

async function enterPassword(page: Page, user: User) {
  // An open page may still be loading data, and would log a 401 without its cookies.
  await page.goto('about:blank');
  await page.context().clearCookies();
  await page.goto(`${user.node.url}/account`);
  const fields = { 'E-mail or user name': user.email, Password: user.password };
  await fill(page.locator('form'), fields);
  await button(page, 'Sign in').click();
}

async function enterCode(page: Page, code: string) {
  await page.getByLabel('Code', { exact: true }).fill(code);
  await button(page, 'Verify').click();
}

test(
  'two-step verification is set up, required and reset',
  { tag: '@quick' },
  async ({ page, createUser }) => {
    const admin = await createUser({ role: 'tenant_admin' });
    const user = await createUser({ name: 'Lost Phone' });
    const section = page.getByRole('region', { name: 'Two-step verification' });
    await admin.signIn(page, '/account');
    await button(section, 'Set up').click();
    await submit(dialog(page, /^Set up$/), 'Continue', { Password: admin.password });
    const setup = dialog(page, 'Set up an authenticator app');
    const key = await setup.getByLabel('Key', { exact: true }).inputValue();
    const codes = await setup.getByLabel('Recovery codes', { exact: true }).inputValue();
    await checkScreen(page, 'second-factor-setup');
    await submit(setup, 'Turn on', { Code: codeFor(key) });
    await expect(section).toContainText('On since');

    await page.goto(`${admin.node.url}/admin/settings`);
    try {
      await fill(section, { 'Require a code with every password': true });
      await button(section, 'Save').click();
      await expect
        .poll(() => admin.api('GET', '/admin/tenant/second-factor'))
        .toEqual({ required: true });
      await enterPassword(page, user);
      await enterCode(page, codeFor(await page.locator('#key').innerText()));
      await expect(section).toContainText('Your organization requires');
    } finally {
      await admin.api('PUT', '/admin/tenant/second-factor', { required: false });
    }

    await enterPassword(page, admin);
    await enterCode(page, codes.split('\n')[0] ?? '');
    await expect(section).toContainText('Recovery codes left9');
    await page.goto(`${admin.node.url}/admin/users?search=${user.email}`);
    await choose(page, user.name, 'Two-step verification');
    await submit(dialog(page, /^Two-step/), 'Reset');
    expect(await user.api('GET', '/users/me/second-factor')).toMatchObject({ enabled_at: null });
  },
);
