// Model-translated from ../en, and not reviewed by a native speaker.
export const offlineText = {
  youAreOffline: 'Sie sind offline',
  hint: 'Die App verbindet sich von selbst wieder. Hinzugefügte Dateien werden dann hochgeladen.',
  keep: 'Offline verfügbar machen',
  remove: 'Offline-Kopie entfernen',
  available: 'Offline verfügbar',
  description:
    'Kopien auf diesem Gerät. Der Browser kann sie entfernen, etwa wenn der Platz knapp wird.',
  empty: 'Keine Offline-Dateien',
  emptyHint: 'Wählen Sie im Menü einer Datei unter „Mehr“ den Eintrag „Offline verfügbar machen“.',
  upload: 'In „Meine Dateien“ hochladen',
  waiting: 'Noch nicht heruntergeladen',
  noSpace: 'Auf diesem Gerät ist zu wenig Platz.',
  outdated: 'Eine neuere Version konnte noch nicht heruntergeladen werden.',
  missing: 'Der Browser hat diese Kopie entfernt. Sie wird erneut geladen, sobald Sie online sind.',
  turnedOff: 'Ihre Organisation hat Offline-Dateien ausgeschaltet.',
  noShell:
    'Die Dateien sind gespeichert, die App aber nicht. Sie startet offline vielleicht nicht.',
  retries: 'Die App versucht es erneut.',
  uploadNotSaved:
    'Der Upload ließ sich auf diesem Gerät nicht speichern. Lassen Sie die Seite so lange offen.',
  uploadsCancelled:
    'Mit dem Ende Ihrer Anmeldung wurden offene Uploads entfernt. Laden Sie sie erneut hoch.',
  tooMany: (count: number) =>
    `Höchstens ${count} Dateien können offline verfügbar sein. Entfernen Sie zuerst Kopien.`,
  unavailable: (name: string) => `„${name}“ ist offline nicht verfügbar.`,
  storing: (subject: string) => `Wird auf diesem Gerät gespeichert: ${subject}…`,
  stored: (subject: string) => `Offline verfügbar: ${subject}`,
  notStored: (subject: string) => `Nicht gespeichert: ${subject}.`,
  full: (subject: string) =>
    `Zu wenig Platz für ${subject}. Geben Sie Speicher frei oder entfernen Sie Offline-Kopien.`,
  lost: (subject: string) =>
    `Nach einer Löschung oder Zugriffsänderung von diesem Gerät entfernt: ${subject}`,
  expired: (subject: string) =>
    `Von diesem Gerät entfernt, weil die App zu lange nicht online war: ${subject}`,
};
