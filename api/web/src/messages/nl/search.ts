// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const searchText = {
  title: (query: string) => `Resultaten voor ‘${query}’`,
  results: 'Resultaten',
  count: (count: number) => plural(count, 'resultaat', 'resultaten'),
  page: (number: number) => `pagina ${number}`,
  match: 'Zoeken op',
  matches: { '': 'Woorden en betekenis', words: 'Alleen woorden' },
  type: 'Type',
  types: {
    '': 'Elk type',
    document: 'Documenten',
    sheet: 'Spreadsheets',
    slides: 'Presentaties',
    pdf: 'Pdf’s',
    image: 'Afbeeldingen',
    media: 'Audio en video',
  },
  ages: {
    '': 'Elke datum',
    day: 'Activiteit: afgelopen 24 uur',
    week: 'Activiteit: afgelopen week',
    month: 'Activiteit: afgelopen maand',
    year: 'Activiteit: afgelopen jaar',
  },
  sizes: {
    '': 'Elke grootte',
    small: 'Tot 1 MB',
    medium: '1 tot 100 MB',
    large: 'Meer dan 100 MB',
  },
  tag: (tag: string) => `Tag: ${tag}`,
  everywhere: 'Overal',
  start: 'Zoek in namen en inhoud',
  syntax:
    'Zet een woordgroep tussen "aanhalingstekens". Met AND vereis je woorden, met NOT ' +
    'sluit je er een uit.',
  corrected: (query: string) => `Je ziet resultaten voor ‘${query}’.`,
  none: 'Niets gevonden',
  noneHint: 'Probeer andere woorden of verwijder een filter.',
  indexing: 'Recente wijzigingen worden nog geïndexeerd en kunnen ontbreken.',
  wordsOnly: 'Zoeken op betekenis is nu niet beschikbaar. Deze resultaten bevatten je zoekwoorden.',
};
