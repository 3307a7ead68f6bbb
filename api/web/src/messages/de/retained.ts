// Model-translated from ../en, and not reviewed by a native speaker.
export const retainedText = {
  purged: (person: string) => `Endgültig gelöscht von ${person}`,
  moved: (person: string) => `Von ${person} in einen anderen Teamordner verschoben`,
  version: (number: number, person: string) => `Version ${number}, entfernt von ${person}`,
  somebody: 'einem anderen Benutzer',
  restore: (name: string) => `${name} wiederherstellen`,
  hint: 'Sie können auch wiederherstellen, was andere endgültig gelöscht oder verschoben haben.',
  purgeWarning: (subject: string) => `Damit löschen Sie ${subject} mit allen Versionen.`,
  adminsCanRestore:
    'Sie können das nicht rückgängig machen. Eigentümer und Verwalter des Teamordners können es ' +
    'in der Regel, solange der Papierkorb aufbewahrt wird.',
  emptyWarning:
    'Das umfasst die aufbewahrten Kopien dessen, was andere gelöscht oder verschoben haben.',
  adminsCanRestoreIn: (places: string) =>
    `Sie können das nicht rückgängig machen. In ${places} können es Eigentümer und Verwalter ` +
    'in der Regel, solange der Papierkorb aufbewahrt wird.',
  ofOthers: (items: string) => `Davon haben andere Personen ${items} gelöscht.`,
};
