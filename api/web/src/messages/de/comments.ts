// Model-translated from ../en, and not reviewed by a native speaker.
export const commentsText = {
  title: 'Kommentare',
  empty: 'Noch keine Kommentare',
  emptyHint:
    'Alle, die diese Datei öffnen können, sehen ihre Kommentare, außer Besucher von Links.',
  add: 'Kommentar hinzufügen',
  placeholder: 'Mit @ erwähnen Sie jemanden',
  submit: 'Kommentieren',
  reply: 'Antworten',
  replyLabel: 'Ihre Antwort',
  edit: 'Bearbeiten',
  editLabel: 'Ihren Kommentar bearbeiten',
  edited: 'bearbeitet',
  delete: 'Löschen',
  deleteTitle: 'Diesen Kommentar löschen?',
  deleteWarning: 'Das lässt sich nicht rückgängig machen. Antworten darauf bleiben erhalten.',
  deleted: 'Dieser Kommentar wurde gelöscht.',
  resolve: 'Erledigen',
  reopen: 'Wieder öffnen',
  resolvedBy: (name: string) => `Erledigt von ${name}`,
  showResolved: (count: number) => `Erledigte anzeigen (${count})`,
  hideResolved: 'Erledigte ausblenden',
  actionsFor: (name: string) => `Aktionen für den Kommentar von ${name}`,
  copyLink: 'Link kopieren',
  linkCopied: 'Der Link wurde kopiert.',
  suggestions: 'Personen zum Erwähnen',
  notNotifiedByGuest: (names: string) =>
    `Nicht erwähnt: ${names}. Die Person kann diese Unterhaltung nicht sehen, oder ` +
    'sie kommt weder bei der Datei noch in den Kommentaren vor.',
  missing: 'Der Kommentar, zu dem dieser Link führt, wurde gelöscht.',
  tooLong: 'Der Kommentar ist zu lang. Teilen Sie ihn auf.',
  someone: 'Jemand',
  notNotified: (names: string) =>
    `Nicht erwähnt: ${names}. Die Person kann diese Unterhaltung nicht sehen, oder das ` +
    'ist nicht der volle Name genau einer Person. Tippen Sie @ und wählen Sie eine ' +
    'Person.',
};
