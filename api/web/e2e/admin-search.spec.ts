import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, fill, pick, row, submit } from './support/forms';

test(
  'search providers, policies and health',
  { tag: '@quick' },
  async ({ page, startNode, createUser }) => {
    const node = await startNode({ env: { SCAIDRIVE_EGRESS_ALLOW: '127.0.0.1/32' } });
    const admin = await createUser({ name: 'Site Admin', role: 'tenant_admin' }, node);
    const keys = new Set<string | undefined>();
    const embedder = createServer((request, response) => {
      keys.add(request.headers.authorization);
      void json(request).then((body) => {
        const inputs = [(body as { input: string | string[] }).input].flat();
        const data = inputs.map((input, index) => ({ index, embedding: [1, input.length, 0, 0] }));
        response.setHeader('Content-Type', 'application/json').end(JSON.stringify({ data }));
      });
    });
    await once(embedder.listen(0, '127.0.0.1').unref(), 'listening');
    await admin.putFiles({
      'plan.txt': 'The plan for next year.',
      'damaged.pdf': '%PDF-1.7 cut off',
    });
    await admin.signIn(page, '/admin/search');

    await button(page, 'Add provider').click();
    await fill(dialog(page, 'Add provider'), {
      Name: 'In-house',
      Kind: 'OpenAI-compatible server',
      Endpoint: `http://127.0.0.1:${(embedder.address() as AddressInfo).port}/v1`,
      'API key': 'secret-key',
      Model: 'small',
    });
    await checkScreen(page, 'admin-provider-form');
    await submit(dialog(page, 'Add provider'), 'Add provider');
    await expect(page.getByLabel('Search by meaning')).toBeChecked();
    await choose(page, 'In-house', 'Edit');
    await submit(dialog(page, 'Edit provider'), 'Save', { Name: 'Own server' });
    await button(page, 'Test Own server').click();
    await expect(page.getByText('Own server works: 4 dimensions')).toBeVisible();
    expect([...keys]).toEqual(['Bearer secret-key']);

    await button(page, 'Add policy').click();
    const policy = dialog(page, 'Add policy');
    await pick(policy, 'Team folders', admin.name);
    await fill(policy, {
      Name: 'No payroll',
      Effect: 'Never embed matching files',
      Folders: '/Pay roll',
    });
    await checkScreen(page, 'admin-policy-form');
    await submit(policy, 'Add policy');
    expect(await admin.api('GET', '/vectorization/policies')).toMatchObject({
      policies: [{ exclude: true, share_ids: [admin.shareId], path_prefixes: ['/Pay roll'] }],
    });

    const index = page.getByRole('region', { name: 'Index' });
    await expect(index).toContainText(/Up to date.*Embedded passages1.*With missing text1/);
    await page.getByRole('button', { name: 'Show 1 file' }).click();
    await expect(row(page, 'damaged.pdf')).toContainText(/Cannot be read.*corrupt/);
    await row(page, 'damaged.pdf').scrollIntoViewIfNeeded();
    await checkScreen(page, 'admin-search');
    await page.getByRole('combobox', { name: 'Problem' }).selectOption('Needs OCR (0)');
    await expect(page.getByText('There are no such files.')).toBeVisible();
    for (const name of ['No payroll', 'Own server']) {
      await choose(page, name, 'Delete');
      await submit(dialog(page, name), 'Delete');
    }
    await expect(page.getByText('No provider')).toBeVisible();
    embedder.close();
  },
);
