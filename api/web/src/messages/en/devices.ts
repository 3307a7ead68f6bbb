export const devicesText = {
  title: 'Devices',
  titleOf: (name: string) => `Devices of ${name}`,
  hint: 'Everywhere you are signed in. If you lose a device, revoke or wipe it here.',
  none: 'No device is signed in.',
  kinds: {
    session: 'Session',
    app_password: 'App password',
    token: 'Access token',
  },
  statuses: {
    active: 'Active',
    revoked: 'Revoked',
    wipe_pending: 'Wipe pending',
    wiped: 'Wiped',
  },
  current: 'This device',
  partlyWiped: 'Partly wiped',
  revoke: 'Revoke',
  revokeTitle: (name: string) => `Revoke “${name}”?`,
  revokeWarning: 'The device loses access at once. Its files stay on it, and it can sign in again.',
  revokeBrowser:
    'The browser loses access at once, and erases its offline files when it next opens the app ' +
    'with a connection.',
  revokeCurrent: 'This is the browser that you are using. You will be signed out.',
  wipe: 'Wipe',
  wipeTitle: (name: string) => `Wipe “${name}”?`,
  wipeWarning:
    'The device loses access at once, and removes its synced files when it next connects. ' +
    'Nothing is deleted on the server.',
  wipeBrowser: 'A wipe also erases uploads that the browser has not sent.',
  keepsUnsent:
    'Files that the server does not have stay on the device, and are listed in the report.',
  deletesAll:
    'A Nextcloud client also deletes changes that it has not uploaded. Other programs ignore ' +
    'the wipe.',
  cannotWipe: 'Cannot be wiped',
  wipeFirst:
    'A Nextcloud desktop client cannot be wiped afterwards. To remove its files, first wipe it ' +
    'under Devices.',
  missedWipe:
    'The Nextcloud desktop client has signed out and keeps its files. A wipe reaches only other ' +
    'devices with this app password.',
  androidWipe: 'Nextcloud’s Android app wipes only when someone opens it.',
  otherPasswords: (names: string) =>
    `These app passwords keep working: ${names}. ` +
    'Revoke any that were created or stored on this device.',
  acceptLoss: 'I accept that unsent changes are lost',
  report: 'Wipe report',
  reportTitle: (name: string) => `Wipe of “${name}”`,
  removed: 'Files removed',
  kept: 'Files kept',
  incomplete: 'A synced folder could not be examined, so more files may remain on the device.',
};
