// Model-translated from ../en, and not reviewed by a native speaker.
export const sharesText = {
  newShare: 'Neuer Teamordner',
  newShareHint:
    'Ein Teamordner ist ein Ordner auf oberster Ebene mit eigenen Mitgliedern, Papierkorb und ' +
    'Kontingent.',
  description: 'Beschreibung (optional)',
  central: 'Zentraler Teamordner',
  centralHint: 'Für eine Abteilung oder die ganze Organisation statt für ein Projekt.',
  role: 'Ihre Rolle',
  roles: {
    editor: 'Bearbeiten, nicht löschen',
    uploader: 'Nur hochladen',
    reader: 'Kann ansehen',
    contributor: 'Kann bearbeiten',
    admin: 'Kann verwalten',
    owner: 'Eigentümer',
  },
  members: 'Mitglieder',
  membersFailed: (reason: string) => `Der Teamordner wurde ohne Mitglieder erstellt. ${reason}`,
  settings: 'Einstellungen',
  others: 'Weitere Teamordner, die Sie öffnen können',
  deletedShares: 'Gelöschte Teamordner',
  deleted: (name: string) => `Teamordner „${name}“ gelöscht.`,
  empty: 'Noch keine Teamordner',
  emptyHint:
    'Erstellen Sie einen Teamordner für ein Team oder Projekt und fügen Sie die Beteiligten ' +
    'hinzu.',
};

export const trashText = {
  share: 'Speicherort',
  hint: 'Gelöschte Elemente belegen Ihren Speicher, bis ihre Frist abläuft.',
  originalLocation: 'Ursprünglicher Ort',
  deleted: 'Gelöscht',
  deletedBy: 'Gelöscht von',
  restore: 'Wiederherstellen',
  purge: 'Endgültig löschen',
  purgeTitle: 'Endgültig löschen?',
  purgeWarning: (subject: string) =>
    `Damit löschen Sie ${subject} mit allen Versionen. Das lässt sich nicht rückgängig ` +
    'machen.',
  emptiedIn: (places: string) => `Damit leeren Sie den Papierkorb von: ${places}`,
  emptyTrash: 'Papierkorb leeren',
  empty: 'Der Papierkorb ist leer',
  emptyHint: 'Hier lassen sich gelöschte Dateien und Ordner wiederherstellen.',
};
