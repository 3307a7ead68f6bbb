// Model-translated from ../en, and not reviewed by a native speaker.
export const guestsText = {
  title: 'Gäste',
  badge: 'Gast',
  description: 'Personen außerhalb Ihrer Organisation. Sie sehen nur, was mit ihnen geteilt wurde.',
  search: 'Gäste suchen',
  none: 'Keine Gäste',
  noneHint: 'Ein Gast entsteht, wenn jemand etwas mit einer externen E-Mail-Adresse teilt.',
  sharingOff:
    'Externes Teilen ist in den Einstellungen ausgeschaltet. Gäste können sich weder ' +
    'anmelden noch eingeladen werden.',
  sponsor: 'Verantwortlich',
  grants: 'Geteilte Elemente',
  lastActive: 'Zuletzt aktiv',
  expires: 'Läuft ab',
  statuses: { active: 'Aktiv', suspended: 'Deaktiviert', expired: 'Abgelaufen' },
  changeSponsor: 'Verantwortliche Person ändern',
  sponsorTitle: (name: string) => `Verantwortlich für ${name}`,
  sponsorHint:
    'Dateien und Anfragen des Gasts zählen zum Kontingent und zu den Budgets dieses ' +
    'Benutzers.',
  convert: 'In Benutzer umwandeln',
  convertTitle: (name: string) => `${name} in einen Benutzer umwandeln?`,
  convertHint:
    'Der Benutzer behält alles Geteilte, erhält eigene Dateien und sieht alles, was für ' +
    'alle offen ist. Er wird abgemeldet und meldet sich danach wie andere Benutzer an. Das ' +
    'lässt sich nicht rückgängig machen.',
  converted: (name: string) =>
    `${name} steht jetzt unter Benutzer. Senden Sie dort einen Willkommenslink.`,
  remove: 'Entfernen',
  removeTitle: (name: string) => `${name} entfernen?`,
  removeWarning:
    'Der Gast verliert sofort jeden Zugriff. Seine Dateien und Kommentare bleiben. Damit ' +
    'die Adresse nicht erneut eingeladen wird, deaktivieren Sie den Gast stattdessen.',
  limits: 'Grenzen für Gäste',
  idleDays: 'Ablauf nach (Tage ohne Nutzung)',
  idleHint: 'Ein abgelaufener Gast verliert alles, was mit ihm geteilt wurde.',
  perSponsor: 'Neue Gäste pro Benutzer und Tag',
  perTenant: 'Neue Gäste pro Tag insgesamt',
  accountType: 'Kontotyp',
};
