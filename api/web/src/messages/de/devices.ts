// Model-translated from ../en, and not reviewed by a native speaker.
export const devicesText = {
  title: 'Geräte',
  titleOf: (name: string) => `Geräte von ${name}`,
  hint:
    'Überall, wo Sie angemeldet sind. Ein verlorenes Gerät können Sie hier widerrufen oder ' +
    'aus der Ferne löschen.',
  none: 'Kein Gerät ist angemeldet.',
  kinds: {
    session: 'Sitzung',
    app_password: 'App-Passwort',
    token: 'Zugriffstoken',
  },
  statuses: {
    active: 'Aktiv',
    revoked: 'Widerrufen',
    wipe_pending: 'Löschung ausstehend',
    wiped: 'Gelöscht',
  },
  current: 'Dieses Gerät',
  partlyWiped: 'Teilweise gelöscht',
  revoke: 'Widerrufen',
  revokeTitle: (name: string) => `„${name}“ widerrufen?`,
  revokeWarning:
    'Das Gerät verliert sofort den Zugriff. Es behält seine Dateien und kann sich neu anmelden.',
  revokeBrowser:
    'Der Browser verliert sofort den Zugriff und löscht seine Offline-Dateien, sobald er die ' +
    'App wieder mit Verbindung öffnet.',
  revokeCurrent: 'Das ist der Browser, den Sie gerade verwenden. Sie werden abgemeldet.',
  wipe: 'Aus der Ferne löschen',
  wipeTitle: (name: string) => `„${name}“ aus der Ferne löschen?`,
  wipeWarning:
    'Das Gerät verliert sofort den Zugriff und entfernt seine synchronisierten Dateien bei ' +
    'der nächsten Verbindung. Auf dem Server wird nichts gelöscht.',
  wipeBrowser: 'Die Fernlöschung entfernt auch Uploads, die der Browser noch nicht gesendet hat.',
  keepsUnsent: 'Dateien, die der Server nicht hat, bleiben auf dem Gerät und stehen im Bericht.',
  deletesAll:
    'Ein Nextcloud-Client löscht auch Änderungen, die er nicht hochgeladen hat. Andere ' +
    'Programme ignorieren die Löschung.',
  cannotWipe: 'Fernlöschung nicht möglich',
  wipeFirst:
    'Ein Nextcloud-Desktop-Client lässt sich danach nicht mehr aus der Ferne löschen. Um seine ' +
    'Dateien zu entfernen, löschen Sie ihn zuerst unter „Geräte“.',
  missedWipe:
    'Der Nextcloud-Desktop-Client hat sich abgemeldet und behält seine Dateien. Die Löschung ' +
    'erreicht nur andere Geräte mit diesem App-Passwort.',
  androidWipe: 'Die Android-App von Nextcloud löscht erst, wenn jemand sie öffnet.',
  otherPasswords: (names: string) =>
    `Diese App-Passwörter bleiben gültig: ${names}. ` +
    'Widerrufen Sie alle, die auf diesem Gerät erstellt oder gespeichert wurden.',
  acceptLoss: 'Ich nehme in Kauf, dass nicht gesendete Änderungen verloren gehen',
  report: 'Löschbericht',
  reportTitle: (name: string) => `Löschung von „${name}“`,
  removed: 'Entfernte Dateien',
  kept: 'Behaltene Dateien',
  incomplete:
    'Ein synchronisierter Ordner konnte nicht geprüft werden. Auf dem Gerät können weitere ' +
    'Dateien liegen.',
};
