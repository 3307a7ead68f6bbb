// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const accountFolderText = {
  title: 'ScaiDrive-map',
  hint: 'Nieuwe teammappen verschijnen hier vanzelf.',
  oneFolder: 'Alles in één map bewaren',
  oneFolderHint: 'Deze volgt teammappen die worden toegevoegd, hernoemd of verwijderd.',
  turnOn: 'Inschakelen',
  location: 'Locatie van je bestanden',
  existing: 'Wat al in deze map staat, wordt niet geüpload, tenzij het hieronder staat.',
  copy: {
    use: (path: string) => `De bestanden in ${path} gebruiken`,
    unused: 'Ze blijven ongewijzigd. Er wordt een aparte map gemaakt.',
    identical: (count: number) =>
      `Identiek, niet opnieuw overgedragen: ${plural(count, 'bestand', 'bestanden')}`,
    outdated: (count: number) =>
      `Verouderd, naar de lokale prullenbak verplaatst: ${plural(count, 'bestand', 'bestanden')}`,
    added: (count: number) => `Nieuw, geüpload: ${plural(count, 'bestand', 'bestanden')}`,
    addedShared: (count: number) =>
      'Nieuw, geüpload en zichtbaar voor anderen in de teammap: ' +
      plural(count, 'bestand', 'bestanden'),
  },
  all: 'Alles selecteren',
  total: (size: string) => `${size} geselecteerd`,
  counting: 'Berekenen…',
  tooLarge: 'Dit past niet op de schijf. Selecteer minder of kies een andere locatie.',
  automatic: 'Nieuwe teammappen automatisch toevoegen',
  askAbove: 'Eerst vragen boven (MB)',
  offer: (name: string) => `‘${name}’ synchroniseren?`,
  offerReasons: {
    large: (size: string) => `Het is nieuw en neemt ${size} in op deze computer.`,
    noSpace: (size: string) => `Het neemt ${size} in en de schijf heeft te weinig vrije ruimte.`,
    failed: 'Het kon niet worden toegevoegd.',
  },
  accept: 'Synchroniseren',
  decline: 'Niet synchroniseren',
  outdated: 'Je ScaiDrive-map is niet bijgewerkt',
  setUpAgain: 'Opnieuw instellen',
  news: 'Wijzigingen in je map',
  unsynced: (path: string) => `Niet gesynchroniseerd in ${path}`,
  unsyncedHint:
    'Deze staan alleen op deze computer. Verplaats ze naar een gesynchroniseerde map of ' +
    'uit deze map.',
  unsyncedReasons: {
    kept: 'Je toegang is beëindigd. De server heeft deze bestanden mogelijk niet.',
    stopped: 'Deze map wordt niet meer gesynchroniseerd.',
    outside: 'Het staat niet in een gesynchroniseerde map.',
    in_use: 'Het wordt verplaatst zodra het programma het sluit.',
    failed: 'Het kon niet worden verplaatst.',
    waiting: 'Het wordt verplaatst zodra het niet meer verandert.',
  },
  dragged: (path: string) =>
    `Het komt uit ${path}. Zet het terug of verplaats het naar een andere gesynchroniseerde map.`,
  toPersonal: (name: string) => `Verplaatsen naar ‘${name}’`,
  move: 'Map verplaatsen',
  moveTitle: (name: string) => `‘${name}’ verplaatsen`,
  moving: (path: string) => `Verplaatsen naar ${path}`,
  movingHint: 'Daarna gaat het synchroniseren verder. Bewerk deze bestanden tot dan niet.',
  cancelMove: 'Verplaatsen annuleren',
};
