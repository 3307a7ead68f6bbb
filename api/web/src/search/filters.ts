const OFFICE = 'application/vnd.openxmlformats-officedocument';
const OPEN_DOCUMENT = 'application/vnd.oasis.opendocument';
const DAY_MS = 86_400_000;
const MB = 1e6;

const TYPES = new Map([
  [
    'document',
    [
      'application/msword',
      `${OFFICE}.wordprocessingml.document`,
      `${OPEN_DOCUMENT}.text`,
      'application/rtf',
      'text/plain',
      'text/markdown',
    ],
  ],
  [
    'sheet',
    [
      'application/vnd.ms-excel',
      `${OFFICE}.spreadsheetml.sheet`,
      `${OPEN_DOCUMENT}.spreadsheet`,
      'text/csv',
    ],
  ],
  [
    'slides',
    [
      'application/vnd.ms-powerpoint',
      `${OFFICE}.presentationml.presentation`,
      `${OPEN_DOCUMENT}.presentation`,
    ],
  ],
  ['pdf', ['application/pdf']],
  ['image', ['image/*']],
  ['media', ['audio/*', 'video/*']],
]);
const DAYS = new Map(Object.entries({ day: 1, week: 7, month: 30, year: 365 }));
const SIZES = new Map([
  ['small', { size_max: MB }],
  ['medium', { size_min: MB, size_max: 100 * MB }],
  ['large', { size_min: 100 * MB }],
]);

/** The location that stands for everything that was shared with the user. */
export const SHARED = 'shared';

function locationFields(location: string | undefined) {
  if (location === SHARED) return { shared_with_me: true };
  return location?.startsWith('fld_') ? { folder_id: location } : { share_id: location };
}

/** Turns the parameters of the search page's address into the fields of a search request. */
export function searchFields(params: URLSearchParams) {
  const days = DAYS.get(params.get('modified') ?? '');
  const tag = params.get('tag');
  return {
    query: params.get('q')?.trim() ? params.get('q') : undefined,
    attributes: tag ? [{ key: 'tags', op: 'eq' as const, value: tag }] : undefined,
    ...locationFields(params.get('share') ?? undefined),
    file_type: TYPES.get(params.get('type') ?? '')?.join(','),
    modified_after:
      days === undefined ? undefined : new Date(Date.now() - days * DAY_MS).toISOString(),
    ...SIZES.get(params.get('size') ?? ''),
  };
}
