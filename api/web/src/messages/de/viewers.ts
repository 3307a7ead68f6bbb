// Model-translated from ../en, and not reviewed by a native speaker.
export const pdfText = {
  pages: 'Seiten',
  pageNumber: 'Seitenzahl',
  ofPages: (count: number) => `von ${count}`,
  zoomIn: 'Vergrößern',
  zoomOut: 'Verkleinern',
  fitWidth: 'An Breite anpassen',
  find: 'Im Dokument suchen',
  previousMatch: 'Vorheriger Treffer',
  nextMatch: 'Nächster Treffer',
  match: (number: number, count: number) => `${number} von ${count}`,
  searching: 'Suche läuft…',
  noMatches: 'Keine Treffer',
  internalLink: 'Link innerhalb des Dokuments',
  note: 'Notiz',
  print: 'Drucken',
  preparing: (done: number, count: number) => `Seiten werden vorbereitet: ${done} von ${count}`,
  tooLongToPrint: (count: number) =>
    `Laden Sie die Datei herunter, um mehr als ${count} Seiten zu drucken.`,
  printFailed: 'Eine Seite ließ sich nicht vorbereiten. Laden Sie die Datei zum Drucken herunter.',
  locked: 'Diese PDF-Datei benötigt ein Passwort',
  lockedHint: 'Das Passwort wird nicht an den Server gesendet.',
  password: 'Passwort des Dokuments',
  wrongPassword: 'Falsches Passwort. Versuchen Sie es erneut.',
};

export const viewerText = {
  unplayable: 'Dieser Browser kann das Video nicht abspielen',
  soundOnly: 'Nur den Ton abspielen',
  missingTool:
    'Dem Server fehlt das Programm, das dieses Format umwandelt. Laden Sie die Datei ' +
    'herunter, oder bitten Sie einen Administrator, das Programm zu installieren.',
  brokenLink: 'Das verlinkte Element existiert nicht, oder Sie haben keinen Zugriff darauf.',
  footnotes: 'Fußnoten',
  gone: {
    trashed: 'Diese Datei wurde in den Papierkorb verschoben.',
    unavailable: 'Diese Datei wurde gelöscht, oder Sie haben keinen Zugriff mehr darauf.',
  },
  openTrash: 'Papierkorb öffnen',
};

export const editorText = {
  edit: 'Bearbeiten',
  text: 'Text der Datei',
  unsaved: 'Nicht gespeichert',
  saving: 'Speichern…',
  saved: 'Gespeichert',
  notSaved: (reason: string) => `Das Speichern der Datei ist fehlgeschlagen. ${reason}`,
  unencodable: (character: string, encoding: string) =>
    `Der Editor kann „${character}“ nicht in der Codierung ${encoding} schreiben.`,
  saveAsUtf8: 'Als UTF-8 speichern',
  restoreAndSave: 'Wiederherstellen und speichern',
  downloadText: 'Ihren Text herunterladen',
  conflict: 'Die Datei wurde während Ihrer Bearbeitung geändert. Ihr Text liegt unter „Konflikte“.',
  compare: 'Beide Versionen vergleichen',
  leaveTitle: 'Änderungen speichern?',
  leaveWarning: (name: string) => `Ihre Änderungen an „${name}“ sind nicht gespeichert.`,
  keepEditing: 'Weiter bearbeiten',
  discard: 'Verwerfen',
  checkEncoding:
    'Die Codierung ist geschätzt. Sieht der Text falsch aus, wählen Sie vor dem Tippen eine' +
    ' andere.',
  cannotEdit: 'Diese Datei lässt sich hier nicht bearbeiten',
  problems: {
    readOnly: 'Sie dürfen sie lesen, aber nicht ändern.',
    tooLarge: (size: string) =>
      `Sie ist größer als ${size}. Laden Sie sie zum Bearbeiten herunter.`,
    binary: 'Sie enthält Daten, die kein Text sind. Laden Sie sie zum Bearbeiten herunter.',
    invalid: (encoding: string) =>
      `Einige Bytes sind in der Codierung ${encoding} ungültig und würden beim Speichern ` +
      'verändert.',
    unsupported: (encoding: string) =>
      `Der Editor kann die Codierung ${encoding} nicht schreiben. Laden Sie die Datei zum ` +
      'Bearbeiten herunter.',
    mixedLineEndings:
      'Sie enthält verschiedene Zeilenenden, die beim Speichern verändert würden. Laden Sie ' +
      'sie zum Bearbeiten herunter.',
  },
  formatting: 'Formatierung',
  heading: 'Überschrift',
  bold: 'Fett',
  italic: 'Kursiv',
  bullets: 'Aufzählung',
  numbers: 'Nummerierte Liste',
  quote: 'Zitat',
  code: 'Code',
  link: 'Link',
  outdated: 'Veraltet',
  inConflict: 'Im Konflikt',
  newer: 'Eine neuere Version dieser Datei wurde gespeichert.',
  newerBy: (name: string) => `${name} hat eine neuere Version dieser Datei gespeichert.`,
  loadNewer: 'Neue Version laden',
  rival: 'Eine andere Änderung steht im Konflikt mit dieser Version.',
  rivalBy: (name: string) => `Eine Änderung von ${name} steht im Konflikt mit dieser Version.`,
  yourText: 'Ihr Text',
  lockedHint: 'Sie können erst speichern, wenn die Sperre endet.',
  openHint: 'Wenn Sie beide speichern, müssen die Änderungen zusammengeführt werden.',
};
