// Model-translated from ../en, and not reviewed by a native speaker.
export const contentRulesText = {
  title: 'Inhaltsregeln',
  description:
    'Prüfen Sie den Text von Dateien, bevor ein externer Link sie ausliefert oder ein Gast ' +
    'sie öffnet. Regeln gelten auch für bereits Geteiltes.',
  add: 'Neue Regel',
  edit: 'Regel bearbeiten',
  none: 'Keine Inhaltsregeln',
  noneHint: 'Halten Sie damit Dateien mit vertraulichen Wörtern oder Nummern aus Links heraus.',
  rule: 'Regel',
  nameHint: 'Benutzer sehen diesen Namen, wenn die Regel ihren Link betrifft.',
  type: 'Suchen nach',
  types: { keyword: 'Wort oder Wortgruppe', dictionary: 'Wortliste', regex: 'Muster' },
  pattern: { keyword: 'Wort oder Wortgruppe', dictionary: 'Wörter', regex: 'Regulärer Ausdruck' },
  patternHints: {
    keyword: 'Findet ganze Wörter.',
    dictionary: 'Ein Wort oder eine Wortgruppe pro Zeile. Ein Treffer genügt.',
    regex: 'Beispiel: \\d{3}-\\d{2}-\\d{4}.',
  },
  action: 'Aktion',
  actions: { warn: 'Warnen', block_external: 'Links und Gäste blockieren' },
  caseSensitive: 'Groß-/Kleinschreibung beachten',
  unreadable: 'Auch auf nicht lesbare Dateien anwenden',
  unreadableHint: 'Bilder, Scans, verschlüsselte Dokumente und nur teilweise lesbare Dateien.',
  off: 'Aus',
  turnOff: 'Deaktivieren',
  turnOn: 'Aktivieren',
  showMatches: 'Treffer anzeigen',
  deleteWarning: 'Dateien, die nur diese Regel blockiert, sind dann über Links abrufbar.',
  linkWarning: (rules: string[]) =>
    'Der Link wurde erstellt, aber die Datei fällt unter eine Inhaltsregel: ' +
    `${rules.join(', ')}. Prüfen Sie, ob sie geteilt werden darf.`,
};
