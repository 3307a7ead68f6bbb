/** What other languages show in place of the server's English messages. */
export const errorsText = {
  withCause: (message: string, englishCause: string) => `${message} (${englishCause})`,
  failed: 'The request failed.',
  invalid: 'This value is not accepted.',
  invalidName:
    'This name is not allowed. It cannot be empty, very long or reserved by Windows, end in a ' +
    'space or a dot, or contain / \\ : * ? " < > |',
  invalidEmail: 'This is not a valid e-mail address.',
  wrongPassword: 'The password is wrong.',
  wrongCode: 'The code is wrong or was already used.',
  fileTooLarge: (limit: string) => `The file exceeds the limit of ${limit}.`,
  caseClash: (name: string) =>
    `“${name}” already exists here, and capitals do not make a name different.`,
  contentUnchecked:
    'The content rules could not check this file. Ask the person who shared it to confirm ' + 'it.',
  contentCheckPending:
    'The content rules are still reading the scanned pages of this file. Try again shortly.',
  contentNotConfirmed:
    'The content rules could not check this file. To share it anyway, confirm that in its ' +
    'share dialog in the web app.',
  deleteAtSource:
    'The permissions from the file server do not let you delete or move this here. Do it on ' +
    'the file server, or ask its administrator.',
  sourceInactive:
    'This access is paused because the person who set it up is no longer active. Ask an ' +
    'administrator to adopt it.',
  codes: {
    PERMISSION_DENIED: 'You do not have permission to do this. Ask the owner or an administrator.',
    KEY_UNAVAILABLE: 'The server cannot get its encryption key. Try again later.',
    SCOPE_MISSING: 'Your sign-in does not allow this. Ask an administrator.',
    AUTHZ_USER_SUSPENDED: 'Your account is suspended. Contact your administrator.',
    OWNER_ONLY: 'Only the owner or an administrator can do this.',
    LINK_NOT_ALLOWED: 'Your organization does not allow this link.',
    LEGAL_HOLD_BLOCKED_DELETION: 'It is under a legal hold and cannot be permanently deleted.',
    RETENTION_BLOCKED_DELETION: 'A retention policy does not allow deleting it permanently yet.',
    NAME_CONFLICT: 'This name already exists here. Choose another name.',
    VERSION_CONFLICT: 'The file was changed in the meantime. Resolve this under Conflicts.',
    ALREADY_EXISTS: 'It already exists.',
    ALREADY_RUNNING: 'It is locked, or another operation is using it. Try again later.',
    CYCLE: 'A folder cannot be moved or copied into itself.',
    EXPIRED: 'It has expired or was cancelled.',
    PRECONDITION_FAILED: 'It was changed in the meantime. Reload the page and try again.',
    PAYLOAD_TOO_LARGE: 'It exceeds the size limit.',
    CHECKSUM_MISMATCH: 'The file changed or was damaged during the upload. Upload it again.',
    RATE_LIMITED: 'There were too many requests. Wait a moment and try again.',
    BUDGET_EXCEEDED: 'A budget is used up. Wait until it resets, or ask an administrator.',
  },
};
