export interface Reason {
  reason?: string;
  params?: Record<string, unknown>;
}

const PHRASES = [
  ['ALREADY_RUNNING', /is locked by/, 'file_locked'],
  ['PERMISSION_DENIED', /^You do not have permission to do this/, 'access_denied'],
  ['VALIDATION', /^A name |device name on Windows/, 'invalid_name'],
  ['VALIDATION', /not a valid e-mail address/, 'invalid_email'],
  ['VALIDATION', /^Is not correct/, 'wrong_password'],
] as const;

/**
 * Derives the reason from the message of a node up to version 0.4.0, which sends none and may
 * respond during a rolling upgrade. Do not update these phrases when the server's messages change.
 */
export function reasonFromReleasedWording(code: string, text: string): Reason {
  if (code !== 'QUOTA_EXCEEDED')
    return { reason: PHRASES.find((row) => row[0] === code && row[1].test(text))?.[2] };
  const [, bound, size, unit = 'B'] = /(at least )?([\d.]+) (\w)\w* is needed/.exec(text) ?? [];
  const owner = text.includes('your sponsor') ? 'sponsor' : 'file_owner';
  return {
    reason: 'quota_exceeded',
    params: {
      owner: text.includes('Ask them to free space') ? owner : undefined,
      level: text.includes('your quota') ? 'user' : undefined,
      needed_bytes: size && Number(size) * 1024 ** 'BKMGTPE'.indexOf(unit),
      needs_more: !!bound,
    },
  };
}
