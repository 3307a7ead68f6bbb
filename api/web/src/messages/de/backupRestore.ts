// Model-translated from ../en, and not reviewed by a native speaker.
export const backupRestoreText = {
  open: 'Dateien wiederherstellen',
  title: (number: string) => `Aus Sicherung ${number} wiederherstellen`,
  hint:
    'Öffnen Sie den Bereich oder Ordner, oder wählen Sie eine Datei. Nichts wird ' +
    'überschrieben: Ist der Name vergeben, erhält die Kopie einen anderen.',
  shareWarning:
    'Der Bereich wird als neuer Bereich mit den Mitgliedern aus dieser Sicherung angelegt.',
  tenants: 'Mandanten',
  selection: 'Auswahl',
  contents: 'Inhalt der Sicherung',
  owner: 'Eigentümer',
  modified: 'Geändert',
  empty: 'Die Sicherung enthält hier nichts.',
  submit: {
    share: 'Bereich wiederherstellen',
    folder: 'Ordner wiederherstellen',
    file: 'Datei wiederherstellen',
  },
  list: 'Wiederherstellungen',
  none:
    'Keine in den letzten sieben Tagen. Öffnen Sie zum Wiederherstellen das Menü einer ' +
    'Sicherung.',
  report: 'Bericht',
  stop: 'Stoppen',
  location: (place: string) => `Wiederhergestellt unter ${place}`,
  folders: 'Ordner',
  failures: 'Nicht wiederhergestellt',
  issues: {
    renamed: 'Der Name war vergeben. Neuer Name:',
    missing_principal: 'Existiert nicht mehr und erhält keinen Zugriff.',
    restricted: 'Die Berechtigungen wurden auf die der Sicherung begrenzt.',
    closed: 'Wegen zu vieler Berechtigungseinträge für alle gesperrt.',
    content_unreadable:
      'Nicht wiederhergestellt. Der Inhalt fehlt in der Sicherung oder ist beschädigt.',
    failed: 'Nicht wiederhergestellt:',
  },
  moreIssues: 'Weitere Hinweise sind nicht aufgeführt.',
};
