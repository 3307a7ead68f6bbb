// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const credentialsText = {
  access: 'Toegang',
  lastUsed: 'Laatst gebruikt',
  expires: 'Verloopt',
  expiresHint: 'Zonder datum geldig tot intrekking.',
  expired: 'Verlopen',
  levels: {
    'files:read': 'Bestanden lezen',
    'files:read files:write': 'Bestanden lezen en wijzigen',
    'files:read files:write tenant:admin': 'Bestanden en beheer',
    'tenant:admin': 'Alleen beheer',
    'tenant:provision': 'Alleen SCIM-provisioning',
  },
  actingForUsers: (access: string) => `${access}, voor de gebruikers van een groep`,
  folder: {
    limit: 'Beperken tot één map',
    hint: 'Het heeft dan geen toegang buiten die map.',
    only: (name: string) => `Alleen ‘${name}’`,
    choose: 'Open de teammap of map waartoe het toegang mag hebben.',
    gone: 'De map is verwijderd of niet meer toegankelijk.',
  },
  accountAccess: 'Zoals het serviceaccount',
  username: 'Gebruikersnaam',
  shownOnce: 'Kopieer dit nu. Je krijgt het niet opnieuw te zien.',
  revoke: 'Intrekken',
  revokeName: (name: string) => `${name} intrekken`,
  revokeTitle: (name: string) => `‘${name}’ intrekken?`,
  revokeWarning:
    'Programma’s die dit gebruiken, verliezen direct hun toegang. Dit kun je niet ongedaan ' +
    'maken.',
  appPasswords: {
    title: 'App-wachtwoorden',
    titleOf: (name: string) => `App-wachtwoorden van ${name}`,
    description: 'Voor WebDAV-clients, mobiele apps en scripts. Maak er een per apparaat.',
    add: 'App-wachtwoord maken',
    secret: 'App-wachtwoord',
    none: 'Geen app-wachtwoorden',
  },
  keys: {
    title: 'API-sleutels',
    titleOf: (name: string) => `API-sleutels van ${name}`,
    add: 'Sleutel maken',
    secret: 'API-sleutel',
    none: 'Geen API-sleutels',
  },
  accounts: {
    title: 'Serviceaccounts',
    description:
      'Accounts voor programma’s. Voeg ze net als gebruikers toe aan teammappen en groepen.',
    account: 'Serviceaccount',
    add: 'Nieuw serviceaccount',
    edit: 'Serviceaccount bewerken',
    none: 'Geen serviceaccounts',
    noneHint: 'Maak er een per integratie, zoals een back-uptaak of SCIM-provisioning.',
    keyCount: (count: number) => plural(count, 'sleutel', 'sleutels'),
    suspended: 'Geblokkeerd',
    actForUsers: 'Namens gebruikers handelen',
    actForUsersHint:
      'Het krijgt tokens voor de gebruikers van één groep, maar nooit voor een beheerder.',
    issuer: 'Identiteitsprovider (optioneel)',
    issuerHint:
      'De issuer-URL. Tokens die de provider voor het subject uitgeeft, gelden voor dit ' +
      'account.',
    subject: 'Subject',
    deleteWarning:
      'De sleutels worden ingetrokken en de lidmaatschappen verwijderd. De bestanden blijven ' +
      'bewaard.',
  },
};
