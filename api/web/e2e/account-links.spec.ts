import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';

import { checkScreen, expect, test as base } from './support/fixtures';
import { button, choose, dialog, submit } from './support/forms';

const PROVIDER = fileURLToPath(new URL('../../../tests/oidc/signer.js', import.meta.url));

const test = base.extend<{ issuer: string }>({
  // eslint-disable-next-line no-empty-pattern -- Playwright reads dependencies from the pattern.
  issuer: async ({}, provide) => {
    const provider = spawn(process.execPath, [PROVIDER]);
    await provide(String(await once(provider.stdout, 'data')).trim());
    provider.kill();
  },
});

const trusting = (issuer: string) => `identity.built_in = true
[[identity.issuers]]
issuer = "${issuer}"
allow_plain_http = true
audience = "drive"
tenant_claim = "tenant_id"
`;

test('linking all accounts, and one', async ({ page, startNode, createUser, issuer }, info) => {
  const settings = info.outputPath('scaidrive.toml');
  await writeFile(settings, trusting(issuer));
  const node = await startNode({ env: { SCAIDRIVE_CONFIG: settings } });
  const admin = await createUser({ name: 'Site Admin', role: 'tenant_admin' }, node);
  await createUser({ name: 'Local User' }, node);
  await admin.signIn(page, '/admin/users');

  await button(page, 'Link all to provider').click();
  const all = dialog(page, 'Link all accounts to an identity provider');
  await expect(all).toContainText('0 linked, 0 waiting for a sign-in, 3 not linked.');
  await checkScreen(page, 'link-all');
  await submit(all, 'Link');

  await choose(page, 'Local User', 'Link to provider');
  const one = dialog(page, 'Link Local User to an identity provider');
  await expect(one).toContainText(`Waiting up to 14 days for a sign-in at ${issuer}`);
  await checkScreen(page, 'link-one');
  await button(one, 'Cancel pending link').click();
  await expect(one).not.toContainText('Waiting');
  await submit(one, 'Link', { 'User ID at the provider (optional)': 'u-7' });
  await expect(page.getByText(`Linked to u-7 at ${issuer}.`).first()).toBeVisible();
});
