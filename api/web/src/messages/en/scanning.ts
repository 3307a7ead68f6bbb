/** The virus scanner’s verdicts and refusals, which the first screen can show. */
export const scanningText = {
  statuses: {
    clean: 'No malware found',
    infected: 'Infected',
    released: 'Flagged, but released',
    pending: 'Not scanned yet',
    not_scanned: 'Not scanned',
  },
  causes: {
    too_large: 'Not scanned: too large',
    encrypted: 'Not scanned: encrypted',
    unsupported: 'Not scanned: unsupported format',
    failed: 'Not scanned: the scan failed',
  },
  errors: {
    infected:
      'The virus scanner found malware in this file, so it cannot be opened or downloaded. Use ' +
      'an earlier version, or ask an administrator.',
    pending: 'This file has not been scanned for viruses yet. Try again later.',
    unscanned:
      'Your organization blocks files that are not scanned for viruses. Ask an administrator.',
  },
};
