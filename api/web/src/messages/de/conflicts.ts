// Model-translated from ../en, and not reviewed by a native speaker.
export const conflictsText = {
  empty: 'Keine Konflikte',
  emptyHint: 'Ändern zwei Personen gleichzeitig eine Datei, vergleichen Sie hier die Versionen.',
  cause: 'Ursache',
  causes: {
    content: 'An zwei Orten zugleich bearbeitet',
    name: 'Zwei Elemente erhielten denselben Namen',
    edit_delete: 'Bearbeitet, aber die Datei wurde gelöscht oder ließ sich nicht speichern',
    delete_edit: 'Auf einem Gerät gelöscht, aber auf dem Server bearbeitet',
    move: 'Verschoben, aber der Name war vergeben',
  },
  when: 'Wann',
  state: 'Status',
  open: 'Entscheidung nötig',
  copyKept: 'Kopie behalten',
  deletedItem: 'Gelöschtes Element',
  current: 'Aktuelle Version',
  other: 'Abweichende Änderung',
  differences: 'Unterschiede',
  noContent: 'Auf dieser Seite gibt es keinen Inhalt.',
  inTrash: 'Die Datei liegt im Papierkorb.',
  folderInTrash: (folder: string, place: string) =>
    `Der Ordner „${folder}“ liegt mit dieser Datei im Papierkorb. Wenn Sie die Änderung ` +
    `behalten, wird sie als Kopie in „${place}“ gespeichert. Soll sie in ihrem Ordner ` +
    'bleiben, stellen Sie ihn zuerst wieder her.',
  truncated: 'Nur der Anfang dieser Dateien wird verglichen.',
  download: (side: string) => `Herunterladen: ${side}`,
  openHint: 'Der nicht gewählte Inhalt bleibt im Versionsverlauf.',
  keepCurrent: 'Aktuelle behalten',
  useOther: 'Änderung übernehmen',
  keepBoth: 'Beide behalten',
  resolved: 'Der Konflikt ist gelöst.',
  copiedTo: (place: string) => `Die Änderung wurde als Kopie in „${place}“ gespeichert.`,
  someone: 'Jemand',
  copyHint: (name: string) =>
    `Die abweichende Änderung wurde als „${name}“ gespeichert. Wenn Sie eine Seite wählen ` +
    'oder zusammenführen, kommt diese Kopie in den Papierkorb.',
  merge: 'Zusammenführen…',
  mergeTitle: 'Beide Änderungen zusammenführen',
  mergeClean:
    'Die Änderungen betreffen verschiedene Zeilen. Prüfen Sie das Ergebnis vor dem Speichern.',
  mergeChoose:
    'Einige Änderungen überschneiden sich. Wählen Sie an jeder dieser Stellen, was ' +
    'bleiben soll.',
  mergedText: 'Zusammengeführter Text',
  saveMerged: 'Zusammengeführten Text speichern',
  overlap: 'Beide haben diese Stelle geändert',
  bothInTurn: 'Beide, nacheinander',
  linesRemoved: 'Die Zeilen wurden entfernt.',
  unchangedLines: (count: number) => `${count} unveränderte Zeilen`,
  noBase:
    'Die Version, von der beide Seiten ausgingen, ist nicht verfügbar. Wählen Sie daher ' +
    'eine Seite oder behalten Sie beide.',
  changedAgain:
    'Die Datei wurde erneut geändert. Vergleichen Sie den zusammengeführten Text mit der ' +
    'neuesten Version.',
};
