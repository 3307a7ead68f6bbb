// The platform's SHA-256 is the faster one, but it is asynchronous, and browsers offer it only over
// HTTPS and on localhost.
import { sha256 as sha256Sync } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';

export { sha256Sync };

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Returns the SHA-256 of some bytes in hex, as the API writes it. */
export async function sha256(bytes: Uint8Array): Promise<string> {
  if (!crypto.subtle) return bytesToHex(sha256Sync(bytes));
  const digest = await crypto.subtle.digest('SHA-256', bytes as Uint8Array<ArrayBuffer>);
  return bytesToHex(new Uint8Array(digest));
}
