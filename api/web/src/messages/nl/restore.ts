// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const restoreText = {
  menu: 'Herstellen naar een tijdstip',
  title: (name: string) => `‘${name}’ herstellen`,
  hint:
    'Bestanden krijgen hun eerdere inhoud, naam en locatie terug, en nieuwere gaan naar de ' +
    'prullenbak. Rechten blijven gelijk. Je kunt dit zeven dagen lang ongedaan maken.',
  time: 'Herstellen naar',
  timeHint: 'In jouw tijdzone.',
  submit: 'Herstellen',
  unchanged: 'Sindsdien is er niets gewijzigd.',
  incomplete: 'Er zijn meer wijzigingen dan het voorbeeld toont. Het herstel omvat ze allemaal.',
  changes: 'Wijzigingen',
  item: 'Item',
  change: 'Wijziging',
  actions: {
    undelete: 'Uit de prullenbak',
    move: 'Eerdere naam of locatie',
    revert: 'Eerdere inhoud',
    trash: 'Naar de prullenbak',
  },
  counts: {
    reverted: 'Eerdere inhoud',
    moved: 'Eerdere naam of locatie',
    undeleted: 'Uit de prullenbak',
    trashed: 'Naar de prullenbak',
    unavailable: 'Niet meer beschikbaar',
    skipped: 'Vergrendeld of niet toegestaan',
  },
  running: 'Bezig met herstellen. Je kunt dit venster sluiten.',
  restored: (time: string) => `Hersteld naar ${time}.`,
  undone: 'Het laatste herstel is ongedaan gemaakt.',
  stopped: 'Het laatste herstel is voortijdig gestopt.',
  skippedHint:
    'Overgeslagen items staan mogelijk in een beperkte map: kies in het venster voor delen ' +
    '‘Toegang nemen’ onder ‘Hierin gedeeld’ en herstel opnieuw.',
  lostAccess: (count: string) => `Niet herstelde toegang: ${count}`,
  lostAccessFailed: (reason: string) =>
    `Of alle toegang is hersteld, kon niet worden gecontroleerd. ${reason}`,
  hadAccess: 'Had toegang',
  others: 'Alle anderen',
  incompleteResult: (count: number) =>
    `${plural(count, 'item kon', 'items konden')} niet worden hersteld.`,
};
