import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

import { expect, test } from 'vitest';

import { SignatureError, verifyWebhook } from '../src/index.js';
import { admin } from './support/server.js';

const SECRET = 'a secret of the receiver, with an ü';

/** Returns the request of a webhook's test event. */
async function receiveTestEvent() {
  const received = { body: Buffer.of() as Buffer, signature: '' };
  const receiver = createServer((request, response) => {
    received.signature = String(request.headers['x-scaidrive-signature']);
    void buffer(request).then((body) => ((received.body = body), response.end()));
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  const { api } = await admin();
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  const body = { url, secret: SECRET, events: ['link.created'] };
  const params = { path: { id: (await api.POST('/api/v1/webhooks', { body })).data.id } };
  await api.POST('/api/v1/webhooks/{id}/test', { params });
  await api.DELETE('/api/v1/webhooks/{id}', { params });
  receiver.close().closeAllConnections();
  return received;
}

test("the server's signature is accepted, and nothing else", async () => {
  const { body, signature } = await receiveTestEvent();
  for (const form of [body, body.toString(), new Uint8Array(body).buffer])
    expect((await verifyWebhook(SECRET, form, signature)).action).toBe('webhook.test');

  const flipped = signature.slice(0, -1) + (signature.endsWith('0') ? '1' : '0');
  for (const wrong of [flipped, signature.slice(0, -2), signature.slice(7), '', undefined, null])
    await expect(verifyWebhook(SECRET, body, wrong)).rejects.toThrow(SignatureError);
  const changed = body.toString().replace('webhook.test', 'file.deleted');
  await expect(verifyWebhook(SECRET, changed, signature)).rejects.toThrow(SignatureError);
  await expect(verifyWebhook(`${SECRET}\n`, body, signature)).rejects.toThrow('line break');
  await expect(verifyWebhook('', body, signature)).rejects.toThrow('`secret` is empty');
  const parsed = JSON.parse(body.toString()) as never;
  await expect(verifyWebhook(SECRET, parsed, signature)).rejects.toThrow('unparsed');
});
