// Takes a response's body apart into lines, and into pieces of known sizes.
import { NetworkError, ScaiDriveError } from './errors.js';
import { concat } from './upload/delta.js';

const NEWLINE = 10;

export class BodyReader {
  readonly #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  #rest: Uint8Array = new Uint8Array();

  constructor(response: Response) {
    this.#reader = response.body?.getReader();
  }

  /** Returns the next `size` bytes as they arrived, without a copy. */
  async take(size: number): Promise<Uint8Array[]> {
    const pieces = [];
    for (let missing = size; missing > 0;) {
      if (this.#rest.length === 0) await this.#fill();
      const piece = this.#advance(missing);
      pieces.push(piece);
      missing -= piece.length;
    }
    return pieces;
  }

  async skip(size: number): Promise<void> {
    for (let missing = size; missing > 0; missing -= this.#advance(missing).length)
      if (this.#rest.length === 0) await this.#fill();
  }

  /** Returns the text up to the next line break. */
  async line(bytesMax: number): Promise<string> {
    const pieces = [];
    for (let room = bytesMax; room > 0;) {
      if (this.#rest.length === 0) await this.#fill();
      const end = this.#rest.subarray(0, room).indexOf(NEWLINE);
      const piece = this.#advance(end < 0 ? room : end + 1);
      pieces.push(piece);
      if (end >= 0) return new TextDecoder().decode(concat(pieces));
      room -= piece.length;
    }
    throw new ScaiDriveError(`The response has a line of more than ${bytesMax} bytes.`);
  }

  /** Reads on to the end of a body that is used up, which keeps its connection open. */
  async end(): Promise<void> {
    await this.#reader?.read().catch(() => {});
  }

  async close(): Promise<void> {
    await this.#reader?.cancel().catch(() => {});
  }

  async #fill(): Promise<void> {
    const part = (await this.#reader?.read())?.value;
    if (!part) throw new NetworkError('The download broke off before its end.');
    this.#rest = part;
  }

  #advance(bytesMax: number): Uint8Array {
    const piece = this.#rest.subarray(0, bytesMax);
    this.#rest = this.#rest.subarray(piece.length);
    return piece;
  }
}
