// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const credentialsText = {
  access: 'Zugriff',
  lastUsed: 'Zuletzt genutzt',
  expires: 'Läuft ab',
  expiresHint: 'Ohne Angabe gültig bis zum Widerruf.',
  expired: 'Abgelaufen',
  levels: {
    'files:read': 'Dateien lesen',
    'files:read files:write': 'Dateien lesen und ändern',
    'files:read files:write tenant:admin': 'Dateien und Verwaltung',
    'tenant:admin': 'Nur Verwaltung',
    'tenant:provision': 'Nur SCIM-Bereitstellung',
  },
  actingForUsers: (access: string) => `${access}, für die Benutzer einer Gruppe`,
  folder: {
    limit: 'Auf einen Ordner beschränken',
    hint: 'Außerhalb dieses Ordners hat es dann keinen Zugriff.',
    only: (name: string) => `Nur „${name}“`,
    choose: 'Öffnen Sie den Teamordner oder Ordner, für den es gelten soll.',
    gone: 'Sein Ordner ist gelöscht oder nicht mehr zugänglich.',
  },
  accountAccess: 'Wie das Dienstkonto',
  username: 'Benutzername',
  shownOnce: 'Kopieren Sie den Wert jetzt. Er wird nicht erneut angezeigt.',
  revoke: 'Widerrufen',
  revokeName: (name: string) => `${name} widerrufen`,
  revokeTitle: (name: string) => `„${name}“ widerrufen?`,
  revokeWarning:
    'Programme, die damit arbeiten, verlieren sofort den Zugriff. Das lässt sich nicht ' +
    'rückgängig machen.',
  appPasswords: {
    title: 'App-Passwörter',
    titleOf: (name: string) => `App-Passwörter von ${name}`,
    description: 'Für WebDAV-Clients, mobile Apps und Skripte. Erstellen Sie eines pro Gerät.',
    add: 'App-Passwort erstellen',
    secret: 'App-Passwort',
    none: 'Keine App-Passwörter',
  },
  keys: {
    title: 'API-Schlüssel',
    titleOf: (name: string) => `API-Schlüssel von ${name}`,
    add: 'Schlüssel erstellen',
    secret: 'API-Schlüssel',
    none: 'Keine API-Schlüssel',
  },
  accounts: {
    title: 'Dienstkonten',
    description:
      'Konten für Programme. Fügen Sie sie wie Benutzer zu Teamordnern und Gruppen hinzu.',
    account: 'Dienstkonto',
    add: 'Neues Dienstkonto',
    edit: 'Dienstkonto bearbeiten',
    none: 'Keine Dienstkonten',
    noneHint: 'Legen Sie eines pro Integration an, etwa für Backups oder die SCIM-Bereitstellung.',
    keyCount: (count: number) => plural(count, 'Schlüssel', 'Schlüssel'),
    suspended: 'Deaktiviert',
    actForUsers: 'Für Benutzer handeln',
    actForUsersHint:
      'Es erhält Tokens für die Benutzer einer Gruppe, aber nie für Administratoren.',
    issuer: 'Identitätsanbieter (optional)',
    issuerHint:
      'Seine Aussteller-URL. Tokens, die er für das Subject ausstellt, gelten für dieses ' +
      'Konto.',
    subject: 'Subject',
    deleteWarning:
      'Seine Schlüssel werden widerrufen und seine Mitgliedschaften entfernt. Die Dateien ' +
      'bleiben erhalten.',
  },
};
