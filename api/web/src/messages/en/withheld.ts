/** What the side panel, the preview and the inbox say about the virus scan of a file. */
export const withheldText = {
  scan: 'Virus scan',
  found: (signature: string) => `The virus scanner found “${signature}”.`,
  infected:
    'This version is blocked. Restore an earlier version, upload a clean one, or ask an ' +
    'administrator.',
  released: 'An administrator has released the file.',
  untilScanned: 'This file is blocked until it has been scanned for viruses.',
  blocked: 'This file is blocked',
  waiting: 'Waiting for the virus scan…',
  opensLater: 'The file opens here if the scan finds nothing.',
  notice: (name: string) => `Malware was found in “${name}”`,
  noticeUnnamed: 'Malware was found in a file that you uploaded',
  noticeDetail: (version: number, signature: string) =>
    `Version ${version} was blocked because of “${signature}”.`,
  copyRemoved: (subject: string) =>
    `Removed ${subject} from this device, because the virus scanner found malware.`,
};
