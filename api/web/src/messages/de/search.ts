// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const searchText = {
  title: (query: string) => `Ergebnisse für „${query}“`,
  results: 'Ergebnisse',
  count: (count: number) => plural(count, 'Ergebnis', 'Ergebnisse'),
  page: (number: number) => `Seite ${number}`,
  match: 'Suchart',
  matches: { '': 'Wörter und Bedeutung', words: 'Nur Wörter' },
  type: 'Typ',
  types: {
    '': 'Alle Typen',
    document: 'Dokumente',
    sheet: 'Tabellen',
    slides: 'Präsentationen',
    pdf: 'PDFs',
    image: 'Bilder',
    media: 'Audio und Video',
  },
  ages: {
    '': 'Beliebige Zeit',
    day: 'Aktivität: letzte 24 Stunden',
    week: 'Aktivität: letzte Woche',
    month: 'Aktivität: letzter Monat',
    year: 'Aktivität: letztes Jahr',
  },
  sizes: { '': 'Alle Größen', small: 'Bis 1 MB', medium: '1 bis 100 MB', large: 'Über 100 MB' },
  tag: (tag: string) => `Tag: ${tag}`,
  everywhere: 'Überall',
  start: 'Namen und Inhalte durchsuchen',
  syntax:
    'Setzen Sie Wortgruppen in "Anführungszeichen". AND verlangt Wörter, NOT schließt ' +
    'eines aus.',
  corrected: (query: string) => `Angezeigt werden Ergebnisse für „${query}“.`,
  none: 'Nichts gefunden',
  noneHint: 'Versuchen Sie andere Wörter oder entfernen Sie einen Filter.',
  indexing: 'Neue Änderungen werden noch indexiert und fehlen eventuell.',
  wordsOnly:
    'Die semantische Suche ist gerade nicht verfügbar. Diese Ergebnisse enthalten Ihre ' +
    'Suchwörter.',
};
