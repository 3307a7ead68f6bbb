// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const accountText = {
  title: 'Account',
  profile: 'Profiel',
  groups: 'Groepen',
  noGroups: 'Geen',
  storage: 'Opslag',
  storageHint:
    'Je eigen bestanden tellen mee voor je quotum, inclusief oude versies en de prullenbak.',
  shares: 'Opslag per ruimte',
  share: 'Ruimte',
  files: 'Bestanden',
  used: 'Gebruikt',
  budgets: 'Budgetten',
  password: 'Wachtwoord',
  currentPassword: 'Huidig wachtwoord',
  newPassword: 'Nieuw wachtwoord',
  newPasswordHint: 'Minimaal 8 tekens.',
  repeatPassword: 'Herhaal nieuw wachtwoord',
  mismatch: 'De nieuwe wachtwoorden komen niet overeen.',
  changePassword: 'Wachtwoord wijzigen',
  passwordChanged: 'Je wachtwoord is gewijzigd.',
  noPassword: 'Je hebt geen wachtwoord. Je meldt je aan met een code die je per e-mail krijgt.',
  externalPassword: 'De identiteitsprovider van je organisatie beheert je wachtwoord.',
  devices: 'Syncclients',
  devicesHint: 'Computers die je ruimtes synchroniseren.',
  noDevices: 'Geen apparaten',
  noDevicesHint: 'Voer ‘scaidrive sync’ uit op een computer, dan verschijnt die hier.',
  device: 'Apparaat',
  lastSeen: 'Laatst gezien',
  sync: 'Sync',
  upToDate: 'Bijgewerkt',
  notSynced: 'Nog niet gesynchroniseerd',
  behind: (changes: number) => `${plural(changes, 'wijziging', 'wijzigingen')} achter`,
  rename: 'Hernoemen',
  renameDevice: 'Apparaat hernoemen',
  removeDevice: (name: string) => `‘${name}’ verwijderen?`,
  removeWarning:
    'De server vergeet de syncpositie en instellingen van het apparaat en logt het uit. Het ' +
    'houdt zijn bestanden.',
};
