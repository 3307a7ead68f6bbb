// Model-translated from ../en, and not reviewed by a native speaker.
const NEXTCLOUD_DESKTOP = [
  'Installeer de Nextcloud-desktopclient via nextcloud.com/install.',
  'Kies ‘Inloggen’ en voer het serveradres in.',
  'Log in via het browservenster dat opent en verleen toegang.',
];

export const connectText = {
  title: 'Apparaat verbinden',
  description: 'Gebruik je bestanden op een computer, telefoon of tablet.',
  platform: 'Platform',
  platforms: { windows: 'Windows', macos: 'macOS', linux: 'Linux', phone: 'Telefoon of tablet' },
  notEncrypted:
    'Deze server gebruikt geen HTTPS. Wachtwoorden worden onversleuteld verstuurd en ' +
    'Windows koppelt er geen netwerkschijf aan.',
  serverAddress: 'Serveradres',
  sync: 'Een map synchroniseren',
  syncHint: 'Je bestanden staan op de computer en werken offline.',
  app: 'De app gebruiken',
  appHint: 'Bestanden bekijken, uploaden en offline bewaren.',
  download: 'Nextcloud-app downloaden',
  downloadFor: (system: string) => `Downloaden voor ${system}`,
  version: (version: string, size: string) => `Versie ${version}, ${size}`,
  installSteps: [
    'Open het gedownloade bestand om de app te installeren.',
    'Start ScaiDrive en voer het serveradres in.',
    'Log in via het browservenster dat opent.',
  ],
  otherSystems: 'Andere systemen:',
  askAdministrator:
    'Deze server heeft nog geen installatiebestand voor dit systeem. Vraag je beheerder erom.',
  askOperator:
    'Deze server heeft nog geen installatiebestand voor dit systeem. Vraag de serverbeheerder ' +
    'erom.',
  addInstaller:
    'Deze server heeft nog geen installatiebestand voor dit systeem. Voeg er een toe om het ' +
    'hier aan iedereen aan te bieden.',
  build: 'Opdracht om het te bouwen',
  buildHint: 'Voer dit uit in de map met de broncode. Het bestand komt in target/dist.',
  directory: 'Map voor installatiebestanden',
  directoryHint: 'Kopieer het bestand op elke node naar deze map. Opnieuw starten is niet nodig.',
  nextcloudInstead: 'In plaats daarvan de Nextcloud-app gebruiken',
  cameraUpload: 'Foto’s automatisch uploaden met de Nextcloud-app',
  install: 'App installeren',
  installed: 'De app is op dit apparaat geïnstalleerd.',
  openOnPhone: 'Open het serveradres in de browser van je telefoon en log in.',
  installOnAndroid:
    'Open op Android het browsermenu en kies ‘App installeren’ of ‘Toevoegen aan startscherm’.',
  installOnApple: 'Tik op een iPhone of iPad in Safari op Deel en daarna op ‘Zet op beginscherm’.',
  syncSteps: {
    windows: NEXTCLOUD_DESKTOP,
    macos: NEXTCLOUD_DESKTOP,
    linux: NEXTCLOUD_DESKTOP,
    phone: [
      'Installeer de Nextcloud-app via Google Play, F-Droid of de App Store.',
      'Kies ‘Inloggen’ en voer het serveradres in.',
      'Log in op de pagina die opent en verleen toegang.',
    ],
  },
  drive: 'Openen als netwerkschijf',
  driveHint: 'Bestanden blijven op de server en worden via WebDAV geopend.',
  driveSteps: {
    windows: [
      'Klik in Verkenner met de rechtermuisknop op ‘Deze pc’ en kies ‘Netwerkverbinding ' +
        'maken’.',
      'Voer het WebDAV-adres in als map.',
      'Log in met je gebruikersnaam en een app-wachtwoord.',
    ],
    macos: [
      'Kies in de Finder ‘Ga’ en dan ‘Verbind met server’.',
      'Voer het WebDAV-adres in.',
      'Log in als geregistreerde gebruiker, met je gebruikersnaam en een app-wachtwoord.',
    ],
    linux: [
      'Kies in je bestandsbeheerder ‘Andere locaties’ of ‘Netwerk’.',
      'Voer het WebDAV-adres in. Zet er in Dolphin ‘web’ voor.',
      'Log in met je gebruikersnaam en een app-wachtwoord.',
    ],
    phone: [
      'Voeg een server toe in een app die WebDAV ondersteunt.',
      'Voer het WebDAV-adres in.',
      'Log in met je gebruikersnaam en een app-wachtwoord.',
    ],
  },
  webdavAddress: 'WebDAV-adres',
  userName: 'Gebruikersnaam',
  appPassword: 'App-wachtwoord',
  appPasswordHint: 'Je ziet het alleen nu. Je kunt het intrekken op je accountpagina.',
  createPassword: 'App-wachtwoord maken',
  passwordName: (platform: string) => `Netwerkschijf (${platform})`,
  cli: 'Synchroniseren via de opdrachtregel',
  cliHint: 'De scaidrive-client verstuurt alleen de gewijzigde delen van grote bestanden.',
  commands: 'Opdrachten',
  commandsHint:
    'Vervang SHARE door de naam van een teammap. De synchronisatie start telkens als je ' +
    'inlogt.',
};
