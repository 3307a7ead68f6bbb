import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

import { goToConsole } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { button, choose, dialog, fill, row, submit } from './support/forms';

test(
  'webhooks, content rules and the audit export',
  { tag: '@quick' },
  async ({ page, startNode, createUser }) => {
    const node = await startNode({ env: { SCAIDRIVE_EGRESS_ALLOW: '127.0.0.1/32' } });
    const admin = await createUser({ name: 'Site Admin', role: 'tenant_admin' }, node);
    const received: { body: string; signature: unknown }[] = [];
    const receiver = createServer((request, response) => {
      void text(request).then((body) => {
        received.push({ body, signature: request.headers['x-scaidrive-signature'] });
        response.writeHead(body.includes('webhook.test') ? 200 : 503).end();
      });
    });
    await once(receiver.listen(0, '127.0.0.1').unref(), 'listening');
    await admin.signIn(page, '/admin/webhooks');

    await button(page, 'Add webhook').click();
    const form = dialog(page, 'Add webhook');
    const secret = await form.getByLabel('Signing secret', { exact: true }).inputValue();
    const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/hook`;
    await fill(form, { URL: url, Events: 'file.*, link.created', Name: 'Archive' });
    await checkScreen(page, 'admin-webhook-form');
    await submit(form, 'Add webhook');
    await button(page, 'Test Archive').click();
    await expect(page.getByText('Archive accepted the test event')).toBeVisible();
    const hmac = createHmac('sha256', secret).update(received[0]?.body ?? '');
    expect(received[0]?.signature).toBe(`sha256=${hmac.digest('hex')}`);
    await admin.putFiles({ 'plan.txt': 'Internal only' });
    await expect(row(page, 'Archive')).toContainText(/Failing.*503.*1 event to retry/);
    await choose(page, 'Archive', 'Delivery log');
    // Each further attempt adds a row.
    const attempts = row(dialog(page, /^Deliveries/), 'file.created');
    await expect(attempts.first()).toContainText('Will be retried');
    await checkScreen(page, 'admin-webhook-log');
    await page.keyboard.press('Escape');

    await goToConsole(page, 'Content rules');
    await button(page, 'Add rule').click();
    const rule = { Name: 'Internal', 'Word or phrase': 'internal only' };
    await submit(dialog(page, 'Add rule'), 'Add rule', rule);
    await choose(page, 'Internal', 'Edit');
    await submit(dialog(page, 'Edit rule'), 'Save', { Action: 'Block links and guests' });
    await expect(row(page, 'internal only')).toContainText('Block links and guests');
    await checkScreen(page, 'admin-content-rules');

    await page.getByRole('link', { name: 'Audit log' }).click();
    await button(page, 'Audit settings').click();
    await submit(dialog(page, 'Audit settings'), 'Save', { 'Days to keep events': '365' });
    await expect(row(page, 'Audit settings updated')).toBeVisible();
    await button(page, 'Verify').click();
    await expect(page.getByText('the hash chain is intact')).toBeVisible();
    await page.getByLabel('Category').selectOption('Compliance');
    await button(page, 'Export').click();
    const downloading = page.waitForEvent('download');
    await page.getByRole('menuitem', { name: /^CSV/ }).click();
    const csv = await text(await (await downloading).createReadStream());
    expect(csv).toContain('content_rule.updated');
    expect(csv).not.toContain('file.created');
  },
);
