// SHA-256 as FIPS 180-4 defines it. The platform's own is faster, but is asynchronous, and
// browsers offer it only over HTTPS and on localhost.

let constants: { initial: Int32Array; rounds: Int32Array } | undefined;

/** The constants are the first 32 bits of the fractions of the primes' square and cube roots. */
function createConstants() {
  const primes: number[] = [];
  for (let number = 2; primes.length < 64; number++)
    if (primes.every((prime) => number % prime !== 0)) primes.push(number);
  const fraction = (root: number) => (root % 1) * 2 ** 32;
  return {
    initial: Int32Array.from(primes.slice(0, 8), (prime) => fraction(Math.sqrt(prime))),
    rounds: Int32Array.from(primes, (prime) => fraction(Math.cbrt(prime))),
  };
}

const rotate = (word: number, bits: number) => (word >>> bits) | (word << (32 - bits));

/** Mixes whole blocks of 64 bytes into the state. */
function compress(state: Int32Array, rounds: Int32Array, blocks: DataView): void {
  const words = new Int32Array(64);
  for (let start = 0; start < blocks.byteLength; start += 64) {
    for (let at = 0; at < 16; at++) words[at] = blocks.getInt32(start + 4 * at);
    for (let at = 16; at < 64; at++) {
      const early = words[at - 15] as number;
      const late = words[at - 2] as number;
      const first = rotate(early, 7) ^ rotate(early, 18) ^ (early >>> 3);
      const second = rotate(late, 17) ^ rotate(late, 19) ^ (late >>> 10);
      words[at] = (words[at - 16] as number) + first + (words[at - 7] as number) + second;
    }
    let a = state[0] as number;
    let b = state[1] as number;
    let c = state[2] as number;
    let d = state[3] as number;
    let e = state[4] as number;
    let f = state[5] as number;
    let g = state[6] as number;
    let h = state[7] as number;
    for (let at = 0; at < 64; at++) {
      const mixed = (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + ((e & f) ^ (~e & g));
      const sum = (h + mixed + (rounds[at] as number) + (words[at] as number)) | 0;
      const rest = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + ((a & b) ^ (a & c) ^ (b & c));
      h = g;
      g = f;
      f = e;
      e = (d + sum) | 0;
      d = c;
      c = b;
      b = a;
      a = (sum + rest) | 0;
    }
    [a, b, c, d, e, f, g, h].forEach((word, at) => (state[at] = (state[at] as number) + word));
  }
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Returns the digest as eight words. */
export function sha256Words(bytes: Uint8Array): Int32Array {
  const { initial, rounds } = (constants ??= createConstants());
  const state = initial.slice();
  const rest = bytes.length % 64;
  compress(state, rounds, viewOf(bytes.subarray(0, bytes.length - rest)));
  const last = new Uint8Array(rest < 56 ? 64 : 128);
  last.set(bytes.subarray(bytes.length - rest));
  last[rest] = 0x80;
  viewOf(last).setBigUint64(last.length - 8, BigInt(bytes.length) * 8n);
  compress(state, rounds, viewOf(last));
  return state;
}

/** Returns the SHA-256 of some bytes in hex, as the API writes it. */
export async function sha256(bytes: Uint8Array): Promise<string> {
  let words: ArrayLike<number>;
  if (crypto.subtle) {
    const digest = await crypto.subtle.digest('SHA-256', bytes as Uint8Array<ArrayBuffer>);
    words = Array.from({ length: 8 }, (_, at) => new DataView(digest).getInt32(4 * at));
  } else words = sha256Words(bytes);
  return Array.from(words, (word) => (word >>> 0).toString(16).padStart(8, '0')).join('');
}
