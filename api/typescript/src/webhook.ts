// The check of a webhook's signature.
import { SignatureError } from './errors.js';
import type { Schemas } from './types.js';

export type WebhookEvent = Schemas['WebhookEvent'];

function bytesOf(value: unknown, complaint: string): Uint8Array<ArrayBuffer> {
  if (typeof value === 'string') return new TextEncoder().encode(value);
  if (value instanceof ArrayBuffer || value instanceof Uint8Array) return new Uint8Array(value);
  throw new TypeError(complaint);
}

/**
 * Returns the event in a webhook's request, or throws `SignatureError`.
 *
 * `body` is the unparsed request body, and `signature` is the header `X-ScaiDrive-Signature`. An
 * event can arrive more than once, so deduplicate by `event_id`.
 */
export async function verifyWebhook(
  secret: string | Uint8Array,
  body: string | Uint8Array | ArrayBuffer,
  signature: string | string[] | null | undefined,
): Promise<WebhookEvent> {
  const keyBytes = bytesOf(secret, '`secret` must be a string or bytes');
  if (keyBytes.length === 0) throw new TypeError('`secret` is empty');
  const content = bytesOf(body, '`body` must be the unparsed request body, as a string or bytes');
  const hex = /^sha256=([0-9a-f]{64})$/.exec(String(signature))?.[1];
  if (!hex) throw new SignatureError('The header X-ScaiDrive-Signature is missing or malformed.');
  const claimed = Uint8Array.from(hex.match(/../g) ?? [], (pair) => parseInt(pair, 16));
  const algorithm = { name: 'HMAC', hash: 'SHA-256' };
  const key = await crypto.subtle.importKey('raw', keyBytes, algorithm, false, ['verify']);
  // `verify` compares in constant time.
  if (!(await crypto.subtle.verify('HMAC', key, claimed, content))) {
    const hint = keyBytes.at(-1) === 0x0a ? " Remove the line break at the secret's end." : '';
    throw new SignatureError(`The signature does not match the body and the secret.${hint}`);
  }
  return JSON.parse(new TextDecoder().decode(content)) as WebhookEvent;
}
