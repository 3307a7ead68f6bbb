// Model-translated from ../en, and not reviewed by a native speaker.
export const locksText = {
  openInEditor: 'Im Editor öffnen',
  lock: 'Sperren…',
  lockSubmit: 'Sperren',
  lockTitle: (name: string) => `„${name}“ sperren`,
  lockHint: {
    file:
      'Andere können die Datei weiter öffnen, aber nur Sie können sie ändern, verschieben ' +
      'oder löschen.',
    folder: 'Andere können den Inhalt weiter öffnen, aber nur Sie können ihn ergänzen oder ändern.',
  },
  note: 'Notiz',
  noteHint: 'Optional. Für alle mit Zugriff sichtbar.',
  duration: 'Automatisch entsperren nach',
  hours: { 1: '1 Stunde', 8: '8 Stunden', 24: '1 Tag', 168: '7 Tagen' },
  unlock: 'Entsperren',
  breakLock: 'Sperre aufheben…',
  breakSubmit: 'Sperre aufheben',
  breakTitle: (name: string) => `Sperre von „${name}“ aufheben?`,
  breakWarning: (holders: string) =>
    `Eventuell noch in Bearbeitung durch ${holders}. Diese Änderungen lassen sich dann ` +
    'möglicherweise nicht speichern.',
  heldBy: {
    manual: (name: string, until: string) => `Gesperrt von ${name} bis ${until}`,
    webdav: (name: string) => `Von ${name} in einem Programm geöffnet und gesperrt`,
    editor: (name: string) => `Von ${name} im Editor geöffnet und gesperrt`,
  },
  hasOpen: (name: string) => `Von ${name} geöffnet`,
  onFolder: (path: string) => `Die Sperre gilt für den Ordner ${path}.`,
  quoted: (note: string) => `„${note}“`,
};
