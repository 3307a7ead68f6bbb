// Model-translated from ../en, and not reviewed by a native speaker.
export const sharedItemsText = {
  sharedBy: 'Geteilt von',
  sharedAt: 'Geteilt',
  ownerPrefix: 'Eigentümer:',
  renameForMe: 'Für mich umbenennen',
  renameForAll: 'Für alle umbenennen',
  ownNameHint: (name: string) =>
    'Nur Sie sehen diesen Namen, hier und auf Ihren Geräten. ' +
    `Lassen Sie ihn leer, um „${name}“ zu verwenden.`,
  mountName: 'Name auf Ihren Geräten',
  onlyShares: 'Öffnen Sie oben einen Teamordner, um seine Dateien zu sehen',
  leave: 'Aus meiner Liste entfernen',
  left: (name: string) =>
    `„${name}“ wurde aus Ihrer Liste entfernt. Sie haben keinen Zugriff mehr.`,
  cannotLeave: (name: string) =>
    `„${name}“ bleibt in Ihrer Liste: Es ist mit einer Ihrer Gruppen oder mit allen geteilt.`,
  staysInShare:
    'Geteilte Elemente lassen sich nicht in einen anderen Teamordner verschieben, nur kopieren.',
  uploadVersion: 'Neue Version hochladen',
  versionQuestion: (dropped: string, name: string) =>
    `„${dropped}“ als neue Version von „${name}“ hochladen? Der Name und die früheren ` +
    'Versionen bleiben erhalten.',
  addSeparately: 'Als eigene Datei hinzufügen',
  readOnly: (name: string) =>
    `Sie können „${name}“ nicht ändern. Bitten Sie den Eigentümer um die Berechtigung zum ` +
    'Bearbeiten.',
  oneFileOnly: 'Eine neue Version muss eine einzelne Datei sein.',
};
