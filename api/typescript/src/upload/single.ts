// Uploads of one file of any size.
import { acceptOnly } from '../options.js';
import { idOfKind, inShare, orDefault, split } from '../places.js';
import { type Connection, transportOf } from '../transport.js';
import type { DriveFile, Ref, Written } from '../types.js';
import { formatTime, type UploadOptions } from './options.js';
import { uploadTo } from './session.js';
import { type Content, type Source, toSource } from './source.js';

function fieldsOf(source: Source, options: UploadOptions) {
  const ofSession = ['onProgress', 'beforeCommit', 'onSession', 'resume', 'chunker'] as const;
  acceptOnly(options, ...ofSession, 'attributes', 'mimeType', 'clientModifiedAt');
  const { mimeType, clientModifiedAt } = options;
  return { mime_type: mimeType, client_modified_at: formatTime(clientModifiedAt, source) };
}

/**
 * Creates a file in a folder or share, by default the one that the token is limited to. It never
 * replaces a file: a name that is taken throws `NameConflictError`.
 *
 * An abort during the last request comes too late to keep the file from being stored.
 */
export async function upload(
  connection: Connection,
  content: Content,
  name: string,
  folder?: Ref,
  options: UploadOptions = {},
): Promise<Written<DriveFile>> {
  const transport = transportOf(connection).with({ signal: options.signal });
  const source = toSource(content);
  if (typeof name !== 'string') throw new TypeError("`name` must be a string: the file's name");
  if (typeof folder === 'object' && folder && !('id' in folder || 'then' in folder))
    throw new TypeError("options come after the folder; pass `undefined` for the token's folder");
  const parent = await orDefault(transport, folder);
  const target = {
    ...fieldsOf(source, options),
    folder_id: split(parent).folderId,
    file_name: name,
    executable: source.executable,
  };
  return inShare(transport, parent, (share_id) =>
    uploadTo(transport, source, { ...target, share_id }, options),
  );
}

/**
 * Adds a version, and sends only what differs from the version in `file`. Throws
 * `VersionConflictError` if that is no longer the current one.
 */
export async function update(
  connection: Connection,
  file: Written<DriveFile>,
  content: Content,
  options: UploadOptions = {},
): Promise<Written<DriveFile>> {
  const transport = transportOf(connection).with({ signal: options.signal });
  if (typeof file?.id !== 'string')
    throw new TypeError('`file` must be a file; get its current version with `file` or `find`');
  idOfKind(file, 'file');
  if (!file.version_id)
    throw new TypeError(`the version of ${file.id} is unknown; updating it needs READ`);
  const source = toSource(content);
  const target = {
    ...fieldsOf(source, options),
    file_name: file.name ?? file.id,
    replace_file_id: file.id,
    base_version_id: file.version_id,
  };
  return inShare(transport, file, (share_id) =>
    uploadTo(transport, source, { ...target, share_id }, options),
  );
}
