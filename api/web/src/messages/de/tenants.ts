// Model-translated from ../en, and not reviewed by a native speaker.
export const tenantDeletionText = {
  action: 'Mandant löschen',
  title: (name: string) => `„${name}“ löschen?`,
  warning:
    'Seine Benutzer verlieren sofort den Zugriff. Nach Ablauf der Frist werden Benutzer, ' +
    'Dateien und Audit-Protokoll endgültig gelöscht. Vorhandene Sicherungen behalten ihre ' +
    'Kopie.',
  confirm: (name: string) => `Zur Bestätigung „${name}“ eingeben`,
  wrongName: 'Der Name stimmt nicht überein.',
  graceDays: 'Frist in Tagen',
  graceHint: 'Bei 0 beginnt die Löschung sofort und lässt sich nicht abbrechen.',
  cancel: 'Löschung abbrechen',
  reschedule: 'Frist ändern',
  list: 'Ausstehende Löschungen',
  purgeAt: 'Endgültige Löschung',
  states: {
    scheduled: 'Geplant',
    blocked: 'Blockiert',
    purging: 'Metadaten werden gelöscht',
    collecting: 'Wartet auf Bereinigung und Sicherungen',
    wiping: 'Laufwerke werden bereinigt',
  },
};

export const tenantTransferText = {
  export: 'Mandant exportieren',
  exportTitle: (name: string) => `„${name}“ exportieren`,
  exportHint:
    'Schreibt Benutzer, Dateien, Berechtigungen und Audit-Protokoll in ein verschlüsseltes ' +
    'Archiv. Für einen Umzug muss der Mandant vor dem letzten Export deaktiviert werden.',
  update: 'Früheren Export an diesem Ort aktualisieren',
  key: 'Exportschlüssel',
  newKeyHint: 'Ohne diesen Schlüssel ist das Archiv nicht lesbar. Er wird nur einmal angezeigt.',
  keyHint: 'Für die Sicherung eines Clusters gilt dessen Wiederherstellungsschlüssel.',
  import: 'Mandant importieren',
  activate: 'Mandant aktivieren, falls er deaktiviert war',
  options: 'Importoptionen',
  newName: 'Neuer Name',
  tenantHint: 'Name oder ID, falls die Sicherung mehrere enthält.',
  snapshot: 'Nummer des Exports oder der Sicherung',
  snapshotHint: 'Standardmäßig die neueste.',
  acceptLoss: 'Ohne den Inhalt beschädigter Dateien fortfahren',
  follow: 'Weiter kopieren, bis der deaktivierte Mandant exportiert wird',
  list: 'Exporte und Importe',
  size: 'Größe',
  directions: {
    export: (location: string) => `Export nach ${location}`,
    import: (location: string) => `Import aus ${location}`,
  },
};
