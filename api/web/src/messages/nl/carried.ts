// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const carriedText = {
  title: 'Meegenomen beperkingen',
  description:
    'Deze items kregen de beperkingen van een ander item. Sommige leden zien ze daardoor misschien niet.',
  selection: 'Selectie',
  path: 'Pad',
  reason: 'Reden',
  from: 'Van',
  since: 'Sinds',
  hasOtherEntries: 'Mogelijk andere regels',
  cannotRelease:
    'Kun je een item niet selecteren, vraag dan een beheerder van de teammap om de beperking op te heffen.',
  selectGuesses: 'Alle vermoedens selecteren',
  noGuesses: 'Er zijn geen vermoedens die je samen kunt opheffen.',
  release: 'Opheffen…',
  releaseSubmit: 'Opheffen',
  releaseTitle: (count: number) => `Beperkingen van ${plural(count, 'item', 'items')} opheffen?`,
  releaseHint:
    'Elk item krijgt de rechten van zijn map. Iedereen die die map kan lezen, kan dan ook het item lezen.',
  otherEntriesWarning: (count: number) =>
    `Voor ${plural(count, 'item', 'items')} bestaan mogelijk ook rechtenregels van elders. Die worden ook verwijderd.`,
  released: (count: number) => `Beperkingen van ${plural(count, 'item', 'items')} opgeheven.`,
  reasons: {
    content: 'Zelfde inhoud',
    backup: 'Back-up, tijdelijk bestand of conflictkopie',
    path: 'Op hetzelfde pad opgeslagen',
    temporary: 'Achtergebleven na onvoltooid opslaan',
    guess: 'Vermoeden van een eerdere versie van ScaiDrive',
    unknown: 'Andere reden',
  },
};
