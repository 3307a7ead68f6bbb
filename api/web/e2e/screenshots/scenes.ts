// Saves every picture of the README and the manual. Each test is named after its file.
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';

import type { Page } from '@playwright/test';

import { act, button, seededBytes } from '../support/app';
import { Desktop } from '../support/desktop';
import { expect, test } from '../support/fixtures';
import { binary } from '../support/node';
import { pdf, png } from '../support/samples';

const FILES = {
  'Contracts/Agency.pdf': pdf('Agency'),
  'Photos/Stand.png': png(90),
  'Banner.png': png(),
  'Budget.xlsx': seededBytes('budget', 48_000),
  'Launch plan.pdf': pdf('Launch plan'),
};

const target = () => resolve(`../../deploy/manual/images/${test.info().title}.png`);

async function save(page: Page): Promise<void> {
  await expect(page.locator('.state-loading')).toHaveCount(0);
  await page.waitForFunction(() => [...document.images].every((image) => image.complete));
  await page.mouse.move(0, 0);
  await page.screenshot({ path: target(), animations: 'disabled' });
}

async function signIn(page: Page, email = '', password = ''): Promise<void> {
  await page.locator('input[name=email]').fill(email);
  await page.locator('input[name=password]').fill(password);
  await button(page, 'Sign in').click();
}

test.use({ viewport: { width: 1280, height: 740 } });

test('checklist', async ({ page, startNode }) => {
  const node = await startNode();
  const printed = await readFile(join(node.dataDir, 'first-sign-in'), 'utf8');
  await page.goto(node.url);
  await signIn(page, ...printed.split('\n'));
  await page.getByRole('link', { name: 'Get started' }).waitFor();
  await save(page);
});

test('web-app', async ({ page, createUser }) => {
  const maria = await createUser({ name: 'Maria Berg', role: 'tenant_admin' });
  const { id } = await maria.createShare('Product launch');
  await maria.putFiles(FILES, id);
  const authors = { 'Ann Lee': 'Press release.docx', 'Tom Okafor': 'Slides.pptx' };
  for (const [name, file] of Object.entries(authors)) {
    const colleague = await createUser({ name });
    const member = { principal_type: 'user', principal_id: colleague.id, role: 'contributor' };
    await maria.api('POST', `/shares/${id}/members`, member);
    await colleague.putFiles({ [file]: seededBytes(file, 20_000 * file.length) }, id);
  }
  for (const [path, tag] of Object.entries({ '/Banner.png': 'final', '/Budget.xlsx': 'draft' })) {
    const file = await maria.item(path, id);
    await maria.api('PATCH', `/files/${file.id}/attributes`, { attributes: { tags: [tag] } });
  }
  await maria.signIn(page, `/files/${id}`);
  await act(page, 'Banner.png', 'Details');
  await page.getByRole('tabpanel').locator('img').waitFor();
  await save(page);
});

test.describe(() => {
  test.use({ viewport: { width: 390, height: 700 }, hasTouch: true, isMobile: true });

  test('phone', async ({ page, createUser }) => {
    const maria = await createUser({ name: 'Maria Berg' });
    const { id } = await maria.createShare('Product launch');
    await maria.putFiles(FILES, id);
    await maria.signIn(page, `/files/${id}`);
    await page.locator('.item img').first().waitFor();
    await save(page);
  });
});

test('desktop-app', async ({ page, context, user }) => {
  await user.putFiles({ 'Notes.txt': 'Notes' });
  await user.putFiles(FILES, (await user.createShare('Marketing')).id);
  const desktop = new Desktop();
  try {
    await desktop.start();
    await page.goto(await desktop.pageUrl());
    await page.getByLabel('Server address').fill(user.node.url);
    const opened = context.waitForEvent('page');
    await button(page, 'Continue').click();
    await signIn(await opened, user.email, user.password);
    await button(page, 'Start syncing').click();
    await page.getByText('Banner.png').waitFor();
    await page.getByRole('heading', { name: 'Your files are up to date' }).waitFor();
    await save(page);
    await page.goto('about:blank');
  } finally {
    await desktop.dispose();
  }
});

test('file-manager', async () => {
  const script = '../../tests/programs/screenshot_nautilus.py';
  const binaries = dirname(binary('scaidrived'));
  // Only Debian's own Python has the bindings of GNOME.
  await promisify(execFile)('/usr/bin/python3', ['-B', script, binaries, target()]);
});
