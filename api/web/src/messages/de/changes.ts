// Model-translated from ../en, and not reviewed by a native speaker.
export const changesText = {
  progress: (done: string, total: string) => `Erledigt: ${done} von ${total}`,
  stopped: (items: string) => `Angehalten. Nicht geändert: ${items}.`,
  unknown: (subject: string) =>
    `Der Server hat nicht geantwortet. Prüfen Sie das Ergebnis für ${subject} in der Liste.`,
  changedSince: 'Es wurde inzwischen geändert und bleibt daher, wie es ist.',
  itemOrFolderTrashed: 'Es liegt im Papierkorb, oder der Zielordner liegt dort.',
  nameWasTaken: (subject: string) =>
    `Ein Name war vergeben, daher gibt es einen neuen: ${subject}.`,
  notChanged: (items: string) => `Nicht geändert: ${items}`,
  more: (items: string) => `Nicht aufgeführt: ${items}`,
  unnamed: 'Ein Element im Papierkorb',
  undone: (action: string) => `Rückgängig gemacht: ${action}`,
  undoneFor: (subject: string) => `Rückgängig gemacht für ${subject}.`,
  keptUntil: (date: string) => `Aufbewahrt bis ${date}`,
  find: 'Name oder Pfad suchen',
  noMatch: 'Im Papierkorb wurde nichts gefunden',
  wholeTrash: 'Ganzen Papierkorb anzeigen',
  inTrash: (name: string) => `„${name}“ im Papierkorb`,
  purgeWithFolder: 'Das lässt sich nur zusammen mit dem Ordner endgültig löschen.',
  nothingToPurge: 'Der Papierkorb enthält nichts, was Sie endgültig löschen dürfen.',
  undoRestore: 'Diese Wiederherstellung rückgängig machen?',
  undoCount: (items: string) => `Zurück zum Stand vor der Wiederherstellung: ${items}.`,
  kept: (items: string) =>
    `Bleibt wegen späterer Änderungen oder fehlender Rechte erhalten: ${items}.`,
  earliest: (time: string) => `Der früheste wiederherstellbare Zeitpunkt ist ${time}.`,
};
