import { mkdir, rename, writeFile } from 'node:fs/promises';

import type { Page } from '@playwright/test';

import { checkScreen, expect } from './support/fixtures';
import { button } from './support/forms';
import { createLink } from './support/links';
import { png } from './support/samples';
import { type Mail, test } from './support/smtp';
import type { Schemas, User } from './support/user';

const COMPANY = 'Birch & <b>Söhne</b>';
const GUEST = 'eve@example.net';

test.use({ timezoneId: 'America/Los_Angeles' });

async function checkMail(page: Page, mail: Mail, name: string): Promise<void> {
  await page.setViewportSize({ width: 320, height: 800 });
  await page.setContent(mail.html);
  expect(await page.evaluate(() => document.documentElement.scrollWidth), name).toBe(320);
  await page.setViewportSize({ width: 800, height: 640 });
  await expect(page.locator('h1')).toHaveText(mail.subject);
  await expect(page.locator('b, script, img:not([src^="data:"])')).toHaveCount(0);
  await expect(page.locator('a.button')).toHaveCount(name.endsWith('code') ? 0 : 1);
  for (const url of await page.evaluate(() => [...document.links].map((link) => link.href))) {
    expect(mail.body).toContain(`\n${url}\n`);
  }
  expect(mail.body + mail.from).not.toContain('Default');
  await checkScreen(page, `mail-${name}`);
}

/** Has visitors ask for a code, download a file and send three. */
async function visitLinks(owner: User): Promise<void> {
  const create = async (path: string, type: string, settings: object) =>
    (await createLink(owner, path, type, settings)).replace('/share/', '/api/v1/external/');
  const locked = await create('/Clients', 'VIEW', { require_email: true });
  const headers = { 'Content-Type': 'application/json' };
  await fetch(`${locked}/auth`, { method: 'POST', headers, body: `{"email":"${GUEST}"}` });
  const notify = { notify_on_access: true, notify_on_download: true };
  const file = await create('/Clients/offer.txt', 'DOWNLOAD', notify);
  for (let count = 0; count < 2; count++) await (await fetch(`${file}/content`)).text();
  const dropZone = await create('/Receipts', 'UPLOAD', { notify_on_upload: true });
  for (const name of ['taxi.txt', 'hotel.txt', `${'long'.repeat(30)}.txt`]) {
    const body = new FormData();
    body.append('sender_name', '<b>Max</b>');
    body.append('file', new Blob([name]), name);
    expect((await fetch(`${dropZone}/upload`, { method: 'POST', body })).ok).toBe(true);
  }
}

test('every kind of mail is readable in light and dark, and without images', async ({
  page,
  smtp,
  startNode,
  createUser,
  newPage,
}, { outputDir }) => {
  // Digests and summaries take a minute, which the node's clock skips.
  const clock = `${outputDir}/clock`;
  await mkdir(outputDir, { recursive: true });
  await writeFile(clock, '+0');
  const fakeTime = {
    LD_PRELOAD: '/usr/$LIB/faketime/libfaketimeMT.so.1',
    FAKETIME_TIMESTAMP_FILE: clock,
    FAKETIME_CACHE_DURATION: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
  };
  const node = await startNode({ env: { ...smtp.env, ...fakeTime } });
  const ann = await createUser({ name: 'Ann Lee', role: 'super_admin' }, node);
  const bob = await createUser({ name: 'Bob Ray' }, node);
  const reader = await newPage();
  const read = async (to: string, subject: RegExp, name: string) => {
    const mail = await smtp.find(to, subject);
    await checkMail(reader, mail, name);
    return mail;
  };
  await ann.signIn(page);
  await expect.poll(() => ann.api('GET', '/users/me/time-zone')).toHaveProperty('offsets.1');
  await page.goto('about:blank');

  await node.command(['user', 'add', 'new@example.com', '--welcome']);
  await read('new@example.com', /Welcome/, 'welcome');
  const { tenant_id } = await ann.api<Schemas['Me']>('GET', '/users/me');
  const brand = { name: COMPANY, color: '#0b6b4f', logo: png().toString('base64') };
  await ann.api('PATCH', `/admin/tenants/${tenant_id}/brand`, brand);
  await ann.api('POST', '/cluster/mail/test', { recipient: ann.email });
  await read(ann.email, /test message/, 'test');

  const [offer, secret] = await ann.putFiles({ 'Clients/offer.txt': 'a', 'Receipts/a.txt': 'b' });
  const clients = await ann.item('/Clients');
  const year = new Date().getFullYear() + 1;
  await ann.api('POST', `/sharing/folder/${clients.id}/grants`, {
    recipients: [{ email: GUEST }, { principal_id: bob.id }],
    role: 'contributor',
    message: 'Please check <b>the offer</b>.\nThank you!',
    expires_at: `${year}-07-16T06:59:59Z`,
  });
  const shared = await read(GUEST, /shared "Clients"/, 'shared');
  expect(shared.body).toContain(`15 July ${year} at 23:59 (UTC-7)`);
  expect(shared.from).toMatch(/Ann Lee via Birch.*<files@example.com>/);
  expect(shared.reply_to).toBe(ann.email);
  await expect(reader.locator('img')).toHaveJSProperty('naturalWidth', 320);
  const html = shared.html.replace(/src="[^"]+"/, 'src="data:,"');
  await checkMail(reader, { ...shared, html }, 'without-images');
  await expect(reader.getByText(COMPANY, { exact: true })).toBeVisible();

  const visitor = await newPage();
  await visitor.goto((await reader.locator('a.button').getAttribute('href')) ?? '');
  await button(visitor, 'Send code').click();
  expect((await read(GUEST, /sign-in code/, 'guest-code')).reply_to).toBe('');
  await visitor.goto(node.url);
  await visitor.locator('input[name=email]').fill(bob.email);
  await button(visitor, 'Forgot password?').click();
  await button(visitor, 'Send code').click();
  await read(bob.email, /code for a new/, 'password-code');

  const comments = `/files/${offer?.id}/comments`;
  const first = await bob.api<{ comment: { id: string } }>('POST', comments, { text: 'Final?' });
  await read(ann.email, /commented/, 'comment');
  await ann.api('POST', comments, { text: `Yes, @${GUEST}`, reply_to: first.comment.id });
  await read(bob.email, /replied/, 'reply');
  expect((await read(GUEST, /mentioned/, 'mention')).reply_to).toBe('');
  const requests = `/sharing/file/${secret?.id}/requests`;
  await bob.fetch('POST', requests, { message: 'For the audit.' });
  await read(ann.email, /asks for access/, 'request');
  await ann.api('DELETE', `${requests}/${bob.id}`);
  expect((await read(bob.email, /declined/, 'declined')).reply_to).toBe('');

  await bob.api('PATCH', '/users/me/notice-preferences', { digest_minutes: 1 });
  for (const id of [clients.id, bob.shareId]) await bob.api('PUT', `/users/me/follows/${id}`);
  await ann.putFiles({ 'Clients/Acme/invoice.txt': 'a', 'Clients/Birch/invoice.txt': 'b' });
  await ann.putFiles({ 'notes.txt': 'c' }, bob.shareId);
  await visitLinks(ann);
  await read(GUEST, /verification code/, 'link-code');
  for (const verb of ['opened', 'downloaded', 'uploaded']) {
    await read(ann.email, new RegExp(verb), `link-${verb}`);
  }
  await writeFile(`${clock}.new`, '+65');
  await rename(`${clock}.new`, clock);
  expect((await read(ann.email, /More uploads/, 'link-uploads')).body).toContain('"hotel.txt"');
  await read(ann.email, /More downloads/, 'link-downloads');
  const digest = await read(bob.email, /Changes in/, 'digest');
  expect(digest.body).toContain('added "invoice.txt" (Clients / Birch)');

  const team = await ann.createShare('Sales');
  await ann.api('PUT', `/quotas/shares/${team.id}`, { limit_bytes: 1000 });
  await ann.putFiles({ 'large.txt': 'x'.repeat(960) }, team.id);
  await read(ann.email, /storage quota/, 'quota');
  await ann.api('PUT', `/budgets/user/${bob.id}`, { kind: 'api_units', period: 'month', limit: 2 });
  await bob.api('GET', '/shares').catch(() => undefined);
  await read(bob.email, /monthly budget/, 'budget');
  await ann.api('POST', `/admin/users/${bob.id}/welcome`, {});
  await read(bob.email, /Choose a new/, 'password-link');
  const wide = { logo: png(0, 320, 64).toString('base64') };
  await ann.api('PATCH', `/admin/tenants/${tenant_id}/brand`, wide);
  for (const [language, role] of [
    ['en', 'Can view'],
    ['de', 'Kann ansehen'],
    ['fr', 'Peut consulter'],
    ['nl', 'Kan bekijken'],
    ['es', 'Puede ver'],
  ] as const) {
    const email = `${language}@example.net`;
    await ann.api('PUT', '/users/me/language', { language });
    await ann.api('POST', `/shares/${team.id}/invitations`, { email, role: 'reader' });
    expect((await read(email, /Sales/, `invitation-${language}`)).reply_to).toBe(ann.email);
    await expect(reader.locator('html')).toHaveAttribute('lang', language);
    await expect(reader.locator('.card')).toContainText(role);
    await expect(reader.getByRole('img', { name: COMPANY })).toBeVisible();
    await expect(reader.getByText(COMPANY, { exact: true })).toHaveCount(0);
  }
});
