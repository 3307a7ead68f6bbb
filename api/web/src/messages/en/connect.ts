const NEXTCLOUD_DESKTOP = [
  'Install the Nextcloud desktop client from nextcloud.com/install.',
  'Choose “Log in” and enter the server address.',
  'Sign in in the browser window that opens, and grant access.',
];

export const connectText = {
  title: 'Connect a device',
  description: 'Use your files from a computer, phone or tablet.',
  platform: 'Platform',
  platforms: { windows: 'Windows', macos: 'macOS', linux: 'Linux', phone: 'Phone or tablet' },
  notEncrypted:
    'This server is not using HTTPS. Passwords travel unencrypted, and Windows does not connect ' +
    'a network drive to it.',
  serverAddress: 'Server address',
  sync: 'Keep a folder in sync',
  syncHint: 'Your files are on the computer and work offline.',
  app: 'Use the app',
  appHint: 'Browse, upload and keep files offline.',
  download: 'Download the Nextcloud app',
  downloadFor: (system: string) => `Download for ${system}`,
  version: (version: string, size: string) => `Version ${version}, ${size}`,
  installSteps: [
    'Open the downloaded file to install the app.',
    'Start ScaiDrive and enter the server address.',
    'Sign in in the browser window that opens.',
  ],
  otherSystems: 'Other systems:',
  askAdministrator:
    'This server has no installer for this system yet. Ask your administrator for it.',
  askOperator:
    'This server has no installer for this system yet. Ask the server’s operator for it.',
  addInstaller:
    'This server has no installer for this system yet. Add one to offer it to everyone here.',
  build: 'Command that builds it',
  buildHint: 'Run this in the source code’s folder. It writes the installer to target/dist.',
  directory: 'Folder for installers',
  directoryHint: 'Copy the installer into this folder on every node. No restart is needed.',
  nextcloudInstead: 'Use the Nextcloud app instead',
  cameraUpload: 'Upload photos automatically with the Nextcloud app',
  install: 'Install the app',
  installed: 'The app is installed on this device.',
  openOnPhone: 'Open the server address in your phone’s browser, and sign in.',
  installOnAndroid:
    'On Android, open the browser’s menu and choose “Install app” or “Add to Home screen”.',
  installOnApple: 'On an iPhone or iPad, tap Share in Safari, then “Add to Home Screen”.',
  syncSteps: {
    windows: NEXTCLOUD_DESKTOP,
    macos: NEXTCLOUD_DESKTOP,
    linux: NEXTCLOUD_DESKTOP,
    phone: [
      'Install the Nextcloud app from Google Play, F-Droid or the App Store.',
      'Choose “Log in” and enter the server address.',
      'Sign in on the page that opens, and grant access.',
    ],
  },
  drive: 'Open as a network drive',
  driveHint: 'Files stay on the server and are opened over WebDAV.',
  driveSteps: {
    windows: [
      'In File Explorer, right-click “This PC” and choose “Map network drive”.',
      'Enter the WebDAV address as the folder.',
      'Sign in with your user name and an app password.',
    ],
    macos: [
      'In the Finder, choose Go, then “Connect to Server”.',
      'Enter the WebDAV address.',
      'Sign in as a registered user, with your user name and an app password.',
    ],
    linux: [
      'In your file manager, choose “Other Locations” or “Network”.',
      'Enter the WebDAV address. In Dolphin, put “web” in front of it.',
      'Sign in with your user name and an app password.',
    ],
    phone: [
      'In an app that supports WebDAV, add a server.',
      'Enter the WebDAV address.',
      'Sign in with your user name and an app password.',
    ],
  },
  webdavAddress: 'WebDAV address',
  userName: 'User name',
  appPassword: 'App password',
  appPasswordHint: 'It is shown only now. You can revoke it on your account page.',
  createPassword: 'Create an app password',
  passwordName: (platform: string) => `Network drive (${platform})`,
  cli: 'Sync with the command line',
  cliHint: 'The scaidrive client transfers only the changed parts of large files.',
  commands: 'Commands',
  commandsHint:
    'Replace SHARE with the name of a team folder. The sync starts again at every login.',
};
