// A company's first day, on a node without mail, directory or egress settings. After the start,
// people use only the server's address, the printed password, and what pages and mails offer.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

import type { Page } from '@playwright/test';

import { choose as chooseEntry, goTo } from './support/app';
import { checkScreen, expect } from './support/fixtures';
import { button, dialog, fill, openSharing, pick, submit } from './support/forms';
import { DIRECTORY_PASSWORD, startSlapd } from './support/slapd';
import { test as base, type Mail } from './support/smtp';

const COMPANY = 'Birch & Sons';
const [ADMIN, COLLEAGUE, GUEST] = ['maria@example.org', 'ann@example.org', 'eve@example.net'];

const test = base.extend<{ directory: { url: string; certificate: string } }>({
  // eslint-disable-next-line no-empty-pattern -- Playwright reads dependencies from the pattern.
  directory: async ({}, use) => {
    const slapd = await startSlapd('directory');
    await use(slapd);
    await slapd.stop();
  },
});

const effort = { steps: 0, clicks: 0, fields: 0 };

/** One task of one person, which ends with a submitted form. */
function step(title: string, action: () => Promise<void>): Promise<void> {
  return test.step(`${++effort.steps}. ${title}`, action);
}

async function countEffort(page: Page): Promise<void> {
  await page.exposeFunction('count', (kind: 'clicks' | 'fields') => effort[kind]++);
  await page.addInitScript(() => {
    const count = (kind: string) => (Reflect.get(window, 'count') as (kind: string) => void)(kind);
    addEventListener('click', (event) => event.isTrusted && count('clicks'), true);
    const changed = new Set<EventTarget | null>();
    const onInput = ({ target }: Event) => {
      if (!changed.has(target)) count('fields');
      changed.add(target);
    };
    addEventListener('input', onInput, true);
  });
}

const follow = (page: Page, name: string) => page.getByRole('link', { name, exact: true }).click();

async function signIn(page: Page, email: string, password: string): Promise<void> {
  await page.locator('input[name=email]').fill(email);
  await page.locator('input[name=password]').fill(password);
  await button(page, 'Sign in').click();
}

async function followMail(page: Page, mail: Mail): Promise<void> {
  expect(mail.html).toContain(COMPANY.replace('&', '&amp;'));
  await page.setContent(mail.html);
  await page.locator('a.button').click();
}

async function appendLine(page: Page, before: string, line: string): Promise<void> {
  const text = page.getByLabel('Text of the file');
  await expect(text).toHaveValue(before);
  await text.fill(`${before}${line}\n`);
  await button(page, 'Save').click();
  await expect(page.locator('.editor-status')).toHaveText('Saved');
  await button(page.locator('.editor'), 'Close').click();
}

test(
  'from an empty data directory to a colleague and a guest who edit one file',
  { tag: '@quick' },
  async ({ page, smtp, directory, startNode, newPage }, { outputDir }) => {
    const node = await startNode();
    const printed = await readFile(join(node.dataDir, 'first-sign-in'), 'utf8');
    const [email = '', password = ''] = printed.split('\n');
    const [ann, eve] = [await newPage(), await newPage()];
    await Promise.all([page, ann, eve].map(countEffort));
    const expectDone = (count: number) =>
      expect(page.getByText(`${count} of 7 done`)).toBeVisible();

    await step('the administrator signs in', async () => {
      await page.goto(node.url);
      await signIn(page, email, password);
      await expectDone(0);
      await checkScreen(page, 'checklist-administrator');
    });
    await step('enters her own name and address', async () => {
      await expect(page.locator('.checklist h3').first()).toHaveText('Enter your name and address');
      await button(page, 'Enter your details').click();
      await submit(dialog(page, 'Enter your name'), 'Save', {
        'E-mail address': ADMIN,
        Name: 'Maria',
      });
      await expectDone(1);
    });
    await step('names the company', async () => {
      await follow(page, 'Enter a name');
      const form = page.getByRole('region', { name: 'Company', exact: true });
      await fill(form, { 'Company name': COMPANY });
      await button(form, 'Save').click();
      await expect(page.locator('.top-bar')).toContainText(COMPANY);
      await follow(page, 'Overview');
      await expectDone(2);
    });
    await step('sets up mail, with a test', async () => {
      await follow(page, 'Set up mail');
      await button(page, 'Set up mail').click();
      await submit(dialog(page, 'Set up mail'), 'Test and save', {
        'SMTP server': '127.0.0.1',
        'Port (optional)': smtp.env.SCAIDRIVE_MAIL_PORT ?? '',
        Encryption: 'None',
        Authentication: 'None',
        'Sender address': 'files@example.org',
      });
      await smtp.find(ADMIN, /test message/);
      await follow(page, 'Overview');
      await expectDone(3);
    });
    await step('connects the directory', async () => {
      await follow(page, 'Use a directory');
      await button(page, 'Connect directory').click();
      const form = dialog(page, 'Connect directory');
      await form.getByLabel('Type').selectOption('ldap');
      await submit(form, 'Save', {
        'Server URL': directory.url,
        'Bind account': 'cn=sync,dc=test',
        Password: 'secret',
        'Base DN': 'dc=test',
        'CA certificate': directory.certificate,
      });
      await expect(page.getByRole('heading', { name: 'Last sync' })).toBeVisible();
      await follow(page, 'Overview');
      await expectDone(4);
      await checkScreen(page, 'checklist-overview');
    });
    await step('creates a team folder', async () => {
      await follow(page, 'Create folder');
      await submit(dialog(page, 'New team folder'), 'Create', { Name: 'Offers' });
    });
    await step('writes a file', async () => {
      await button(page, 'New file').click();
      await chooseEntry(page, 'New text file');
      await submit(dialog(page, 'New text file'), 'Create', { Name: 'Offer' });
      await appendLine(page, '', 'Drafted');
    });
    await step('shares the folder with a colleague and a guest', async () => {
      await button(page, 'Clear selection').click();
      const sharing = await openSharing(page);
      for (const address of [COLLEAGUE, GUEST]) {
        await pick(sharing, 'Add people, groups or e-mail addresses', address);
      }
      await fill(sharing, { Role: 'Can edit' });
      await button(sharing, 'Share').click();
      await smtp.find(GUEST, /Offers/);
      await submit(sharing, 'Close');
    });
    await step('the colleague signs in with the directory’s password', async () => {
      await followMail(ann, await smtp.find(COLLEAGUE, /Maria.*Offers/));
      await signIn(ann, COLLEAGUE, DIRECTORY_PASSWORD);
    });
    await step('edits the file', async () => {
      await follow(ann, 'Offer.txt');
      await button(ann, 'Edit').click();
      await appendLine(ann, 'Drafted\n', 'Checked');
    });
    await step('the guest signs in with a code', async () => {
      await followMail(eve, await smtp.find(GUEST, /Maria.*Offers/));
      await button(eve, 'Send code').click();
      const { body } = await smtp.find(GUEST, /sign-in code/);
      await eve.getByLabel('Code').fill(/\b\d{6,8}\b/.exec(body)?.[0] ?? '');
      await button(eve, 'Verify').click();
    });
    await step('edits the file', async () => {
      await follow(eve, 'Offer.txt');
      await button(eve, 'Edit').click();
      await appendLine(eve, 'Drafted\nChecked\n', 'Accepted');
      await expect(ann.locator('.preview')).toContainText('Accepted');
    });
    console.log(`Until both have edited the file: ${JSON.stringify(effort)}`);

    await step('the administrator schedules a backup', async () => {
      await goTo(page, 'Get started');
      await expectDone(5);
      await follow(page, 'Choose a target');
      await button(page, 'Set up backups').click();
      await submit(dialog(page, 'Set up backups'), 'Test and save', {
        Storage: 'Directory',
        Path: join(outputDir, 'backups'),
        'Create the directory if it is missing': true,
        'I have saved this key outside the cluster': true,
      });
      await follow(page, 'Back to files');
      await goTo(page, 'Get started');
      await expectDone(6);
    });
    await step('connects a device', async () => {
      await follow(page, 'Get the app');
      await page.getByRole('tab', { name: 'Windows' }).click();
      await expect(page.getByRole('textbox', { name: 'Folder for installers' })).toBeVisible();
      await checkScreen(page, 'checklist-connect');
      await button(page, 'Create an app password').click();
      // This request stands for the file manager in which she enters the three values.
      const value = (label: string) => page.getByLabel(label, { exact: true }).inputValue();
      const login = btoa(`${await value('User name')}:${await value('App password')}`);
      const file = await fetch(`${await value('WebDAV address')}Offers/Offer.txt`, {
        headers: { Authorization: `Basic ${login}` },
      });
      expect(await file.text()).toBe('Drafted\nChecked\nAccepted\n');
      await goTo(page, 'Get started');
      // The server may record the password's use after its response.
      await expect(async () => {
        await page.reload();
        expect(await page.locator('.checklist').innerText()).toContain('7 of 7 done');
      }).toPass();
      await expect(page.getByRole('link', { name: 'Get started' })).toBeHidden();
    });
    console.log(`With the whole checklist: ${JSON.stringify(effort)}`);
  },
);
