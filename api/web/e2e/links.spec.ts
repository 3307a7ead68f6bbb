import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, fill, openSharing, row, submit } from './support/forms';
import { freePort } from './support/node';
import type { Schemas } from './support/user';

test(
  'a link from creation to revocation',
  { tag: '@quick' },
  async ({ page, context, startNode, createUser, consoleErrors }) => {
    // The options that need mail are offered once it is configured. This test sends none.
    const node = await startNode({
      env: {
        SCAIDRIVE_MAIL_HOST: '127.0.0.1',
        SCAIDRIVE_MAIL_PORT: String(await freePort()),
        SCAIDRIVE_MAIL_SECURITY: 'none',
        SCAIDRIVE_MAIL_FROM: 'drive@example.com',
      },
    });
    const user = await createUser({ name: 'Press Office' }, node);
    await user.putFiles({ 'Press kit/logo.txt': 'logo' });
    const folder = await user.item('/Press kit');
    const newest = async () => {
      const [link] = (await user.api<Schemas['LinkList']>('GET', '/external/links')).links;
      if (!link) throw new Error('There is no link.');
      return link;
    };
    const visit = async (token: string, password: string) => {
      const url = `${node.url}/api/v1/external/${token}/auth`;
      const headers = { 'Content-Type': 'application/json' };
      return (await fetch(url, { method: 'POST', headers, body: JSON.stringify({ password }) }))
        .status;
    };
    await context.grantPermissions(['clipboard-read', 'clipboard-write']);
    await user.signIn(page, `/files/${user.shareId}/${folder.id}`);
    const sharing = await openSharing(page, 'Links');
    const form = dialog(page, 'Create link');
    const expand = async () => {
      await button(sharing, 'Create link').click();
      for (const name of ['Limits', 'Who can open it', 'Page', 'Notifications']) {
        await form.getByText(name, { exact: true }).press('Enter');
      }
    };

    await expand();
    await fill(form, {
      'Visitors can': 'Upload only',
      'Maximum files': '5',
      'Largest file': '2',
      'Unit of Largest file': 'MB',
      'Allowed file extensions': 'pdf, docx',
      'Allowed e-mail addresses': '@example.com',
      'Ask every visitor for an e-mail address': true,
      'When a file is uploaded': true,
      'Send to': 'inbox@example.com',
      Title: 'Send us your clippings',
    });
    await submit(form, 'Create link');
    await submit(dialog(page, 'Link created'), 'Done');
    expect(await newest()).toMatchObject({
      link_type: 'UPLOAD',
      max_files: 5,
      max_file_size: 2e6,
      allowed_extensions: ['pdf', 'docx'],
      allowed_emails: ['@example.com'],
      require_email: true,
      notify_on_upload: true,
      notification_email: 'inbox@example.com',
    });

    await expand();
    await fill(form, {
      Password: 'first secret',
      'Expires after': '2099-03-04',
      'Maximum views': '50',
      'Maximum downloads': '10',
      'Allowed IP addresses': 'not an address',
      'Message to visitors': '<b>Hello</b>',
      'Allow previews': false,
    });
    await checkScreen(page, 'link-options');
    consoleErrors.allow(/422.*external\/links/);
    await button(form, 'Create link').click();
    await expect(form.getByRole('alert')).toContainText('Allowed IP addresses: ');
    await expect(form.getByLabel('Allowed IP addresses')).toBeFocused();
    await submit(form, 'Create link', { 'Allowed IP addresses': '127.0.0.0/8' });
    const link = await newest();
    expect(link).toMatchObject({
      link_type: 'DOWNLOAD',
      password_required: true,
      max_views: 50,
      max_downloads: 10,
      allowed_ips: ['127.0.0.0/8'],
      custom_message: '<b>Hello</b>',
      allow_preview: false,
      expires_at: expect.stringMatching(/^2099-03-0[45]/),
    });
    await button(dialog(page, 'Link created'), 'Copy Link').click();
    await expect.poll(() => page.evaluate(() => navigator.clipboard.readText())).toBe(link.url);
    await checkScreen(page, 'link-created');
    await submit(dialog(page, 'Link created'), 'Done');
    await checkScreen(page, 'sharing-links');

    await choose(sharing, 'Press kit', 'Edit');
    const changes = { 'New password': 'second secret', 'Maximum downloads': '' };
    await submit(dialog(page, 'Edit link'), 'Save', changes);
    expect(await newest()).toMatchObject({ max_downloads: null, expires_at: link.expires_at });
    expect(await visit(link.token, 'first secret')).toBe(401);
    expect(await visit(link.token, 'second secret')).toBe(200);
    for (const [label, link_type] of [
      ['View only', 'VIEW'],
      ['View and download', 'DOWNLOAD'],
    ] as const) {
      await choose(sharing, 'Press kit', 'Edit');
      await submit(dialog(page, 'Edit link'), 'Save', { 'Visitors can': label });
      expect(await newest()).toMatchObject({ link_type, url: link.url, allow_preview: true });
      await expect(sharing.getByRole('row').filter({ hasText: 'Press kit' })).toContainText(label);
    }

    await page.goto(`${node.url}/links`);
    await choose(page, 'Press kit', 'Access log');
    await expect(row(dialog(page, 'Access log'), 'Wrong password')).toContainText('127.0.0.1');
    await expect(row(dialog(page, 'Access log'), 'Allowed')).not.toHaveCount(0);
    await checkScreen(page, 'link-log');
    await page.keyboard.press('Escape');
    await choose(page, 'Press kit', 'Disable');
    await expect(row(page, 'Press kit')).toContainText('Disabled');
    await checkScreen(page, 'links');
    await choose(page, 'Press kit', 'Enable');
    await expect(row(page, 'Press kit')).toContainText('Active');

    await choose(page, 'Press kit', 'Replace address');
    await submit(dialog(page, 'Replace address'), 'Replace address');
    const renewed = await newest();
    await expect(page.getByLabel('Link', { exact: true })).toHaveValue(renewed.url);
    await submit(dialog(page, 'New address'), 'Done');
    expect(await visit(link.token, 'second secret')).toBe(404);

    await choose(page, 'Press kit', 'Revoke');
    await submit(dialog(page, 'Revoke link'), 'Revoke');
    expect(await visit(renewed.token, 'second secret')).toBe(404);
    await page.getByLabel('Status').selectOption('Revoked');
    await page.reload();
    await expect(page.locator('tbody tr')).toHaveText([/Press kit.*Revoked/]);
  },
);
