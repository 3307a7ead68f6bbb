// Model-translated from ../en, and not reviewed by a native speaker.
const NEXTCLOUD_DESKTOP = [
  'Installieren Sie den Nextcloud-Desktop-Client von nextcloud.com/install.',
  'Wählen Sie „Anmelden“ und geben Sie die Serveradresse ein.',
  'Melden Sie sich im neuen Browserfenster an und gewähren Sie den Zugriff.',
];

export const connectText = {
  title: 'Gerät verbinden',
  description: 'Nutzen Sie Ihre Dateien auf Computer, Smartphone oder Tablet.',
  platform: 'Plattform',
  platforms: { windows: 'Windows', macos: 'macOS', linux: 'Linux', phone: 'Handy oder Tablet' },
  notEncrypted:
    'Dieser Server verwendet kein HTTPS. Passwörter werden unverschlüsselt übertragen, und ' +
    'Windows verbindet kein Netzlaufwerk damit.',
  serverAddress: 'Serveradresse',
  sync: 'Ordner synchronisieren',
  syncHint: 'Ihre Dateien liegen auf dem Computer und sind offline verfügbar.',
  app: 'App verwenden',
  appHint: 'Dateien ansehen, hochladen und offline nutzen.',
  download: 'Nextcloud-App herunterladen',
  downloadFor: (system: string) => `Für ${system} herunterladen`,
  version: (version: string, size: string) => `Version ${version}, ${size}`,
  installSteps: [
    'Öffnen Sie die heruntergeladene Datei, um die App zu installieren.',
    'Starten Sie ScaiDrive und geben Sie die Serveradresse ein.',
    'Melden Sie sich im neuen Browserfenster an.',
  ],
  otherSystems: 'Andere Systeme:',
  askAdministrator:
    'Dieser Server hat noch kein Installationspaket für dieses System. Fragen Sie Ihren ' +
    'Administrator danach.',
  askOperator:
    'Dieser Server hat noch kein Installationspaket für dieses System. Fragen Sie den ' +
    'Betreiber des Servers danach.',
  addInstaller:
    'Dieser Server hat noch kein Installationspaket für dieses System. Fügen Sie eines hinzu, ' +
    'um es hier allen anzubieten.',
  build: 'Befehl zum Erstellen',
  buildHint: 'Führen Sie dies im Quellcode-Ordner aus. Das Paket liegt danach in target/dist.',
  directory: 'Ordner für Installationspakete',
  directoryHint:
    'Kopieren Sie das Paket auf jedem Knoten in diesen Ordner. Ein Neustart ist nicht nötig.',
  nextcloudInstead: 'Stattdessen die Nextcloud-App verwenden',
  cameraUpload: 'Fotos mit der Nextcloud-App automatisch hochladen',
  install: 'App installieren',
  installed: 'Die App ist auf diesem Gerät installiert.',
  openOnPhone: 'Öffnen Sie die Serveradresse im Browser Ihres Handys und melden Sie sich an.',
  installOnAndroid:
    'Öffnen Sie unter Android das Browsermenü und wählen Sie „App installieren“ oder „Zum ' +
    'Startbildschirm hinzufügen“.',
  installOnApple:
    'Tippen Sie auf dem iPhone oder iPad in Safari auf „Teilen“ und dann auf „Zum ' +
    'Home-Bildschirm“.',
  syncSteps: {
    windows: NEXTCLOUD_DESKTOP,
    macos: NEXTCLOUD_DESKTOP,
    linux: NEXTCLOUD_DESKTOP,
    phone: [
      'Installieren Sie die Nextcloud-App aus Google Play, F-Droid oder dem App Store.',
      'Wählen Sie „Anmelden“ und geben Sie die Serveradresse ein.',
      'Melden Sie sich auf der folgenden Seite an und gewähren Sie den Zugriff.',
    ],
  },
  drive: 'Als Netzlaufwerk öffnen',
  driveHint: 'Dateien bleiben auf dem Server und werden über WebDAV geöffnet.',
  driveSteps: {
    windows: [
      'Klicken Sie im Datei-Explorer mit der rechten Maustaste auf „Dieser PC“ und wählen ' +
        'Sie „Netzlaufwerk verbinden“.',
      'Geben Sie die WebDAV-Adresse als Ordner ein.',
      'Melden Sie sich mit Benutzername und App-Passwort an.',
    ],
    macos: [
      'Wählen Sie im Finder „Gehe zu“ und dann „Mit Server verbinden“.',
      'Geben Sie die WebDAV-Adresse ein.',
      'Melden Sie sich als registrierter Benutzer mit Benutzername und App-Passwort an.',
    ],
    linux: [
      'Wählen Sie im Dateimanager „Andere Orte“ oder „Netzwerk“.',
      'Geben Sie die WebDAV-Adresse ein. Stellen Sie in Dolphin „web“ voran.',
      'Melden Sie sich mit Benutzername und App-Passwort an.',
    ],
    phone: [
      'Fügen Sie in einer WebDAV-fähigen App einen Server hinzu.',
      'Geben Sie die WebDAV-Adresse ein.',
      'Melden Sie sich mit Benutzername und App-Passwort an.',
    ],
  },
  webdavAddress: 'WebDAV-Adresse',
  userName: 'Benutzername',
  appPassword: 'App-Passwort',
  appPasswordHint: 'Es wird nur jetzt angezeigt. Sie können es auf Ihrer Kontoseite widerrufen.',
  createPassword: 'App-Passwort erstellen',
  passwordName: (platform: string) => `Netzlaufwerk (${platform})`,
  cli: 'Per Befehlszeile synchronisieren',
  cliHint: 'Der scaidrive-Client überträgt nur die geänderten Teile großer Dateien.',
  commands: 'Befehle',
  commandsHint:
    'Ersetzen Sie SHARE durch den Namen eines Teamordners. Die Synchronisierung startet bei ' +
    'jeder Anmeldung.',
};
