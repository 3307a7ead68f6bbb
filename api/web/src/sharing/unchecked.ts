// Files that the content rules could not check. Outsiders get them once a sharer confirms them.

import { ask } from '../access/confirm';
import { api, type Schemas, unwrap } from '../api/client';
import { ApiError, UserError } from '../api/errors';
import { filesText, linksText } from '../messages';
import { resourceParams, type Target } from './target';

const PATH = '/api/v1/sharing/{resource_type}/{resource_id}/unchecked-files';

export function fetchUnchecked(target: Target) {
  return unwrap(api.GET(PATH, { params: resourceParams(target) }));
}

export function confirmUnchecked(target: Target, unchecked: Schemas['UncheckedFile'][]) {
  const files = unchecked.map(({ file_id, version_id }) => ({ file_id, version_id }));
  return api.POST(PATH, { params: resourceParams(target), body: { files } });
}

/** Shares a file with outsiders. If the rules could not check it, the user must confirm that. */
export async function shareIfConfirmed<T>(target: Target, share: () => Promise<T>): Promise<T> {
  try {
    return await share();
  } catch (error) {
    const reason = error instanceof ApiError && error.body?.error.reason;
    if (reason !== 'content_not_confirmed') throw error;
    const { files } = await fetchUnchecked(target);
    if (files.length === 0) throw error;
    const text = linksText.unchecked;
    const subject = filesText.subject(1, target.name);
    const description = files[0]?.cause === 'scanned' ? text.scannedHint : text.unreadableHint;
    if (!(await ask({ title: text.title(subject), subject, description, submitLabel: text.share })))
      throw new UserError(text.cancelled);
    await confirmUnchecked(target, files);
    return share();
  }
}
