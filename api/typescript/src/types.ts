// The values that the client takes and returns. Objects from the server are the API's JSON.
import type { components } from '../generated/schema.js';

export type { components, operations, paths } from '../generated/schema.js';

/** Every schema of the OpenAPI document, by name. */
export type Schemas = components['schemas'];

/** A file at one version. The name `File` belongs to the platform. */
export type DriveFile = Schemas['File'];
export type Folder = Schemas['Folder'];
export type Share = Schemas['Share'];
/** A file or a folder. `type` tells which. */
export type Item = Schemas['Item'];
export type Change = Schemas['Change'];
export type Attributes = Schemas['Attributes'];
/** Attributes to merge into those of an item. `null` removes a key. */
export type AttributePatch = Schemas['AttributePatch'];

/** An id, or any object from the server that has one. */
export type Ref = string | { id: string; share_id?: string };

/** The result of a write. A caller without `READ` gets only the `id`. */
export type Written<T extends { id: string }> = Pick<T, 'id'> & Partial<T>;

export type Binary = Blob | Uint8Array | ArrayBuffer;

/** A bearer token. It survives JSON, so a backend can send it to a page. */
export interface Token {
  accessToken: string;
  /** An RFC 3339 time. Absent if the client does not know the expiry. */
  expiresAt?: string;
}

export interface Abortable {
  /** Ends the call, which then throws the signal's reason. */
  signal?: AbortSignal;
}
