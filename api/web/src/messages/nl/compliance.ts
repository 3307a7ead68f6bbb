// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const scopeText = {
  type: 'Geldt voor',
  types: {
    user: 'Gebruiker',
    group: 'Groep',
    share: 'Teammap',
    folder: 'Map',
    file: 'Bestand',
    tenant: 'Alle bestanden',
  },
  hints: {
    user: 'De bestanden van de gebruiker en alles in diens persoonlijke map en teammappen.',
    group: 'De bestanden in de teammappen van de groep en die van de leden.',
    share: 'Alles in de teammap.',
    folder: 'Alles in de map en de submappen.',
    file: 'Eén bestand.',
    tenant: 'Alle bestanden van deze organisatie.',
  },
  path: 'Pad in de teammap',
  deleted: 'Bestaat niet meer',
  deletedGroup: 'Verwijderde groep',
  pathExample: '/contracts/2026',
  wrongType: (path: string, type: string) =>
    `${path} is geen ${type === 'file' ? 'bestand' : type === 'folder' ? 'map' : type}.`,
  remove: (name: string) => `${name} verwijderen`,
};

export const holdsText = {
  title: 'Juridische bewaarplicht',
  description:
    'Niemand kan deze bestanden of hun versies definitief verwijderen. Gebruikers werken ' +
    'gewoon door.',
  add: 'Nieuwe bewaarplicht',
  edit: 'Bewaarplicht bewerken',
  none: 'Geen juridische bewaarplicht',
  noneHint: 'Voeg er een toe om bestanden te bewaren voor een rechtszaak of onderzoek.',
  active: (date: string) => `Actief sinds ${date}`,
  released: (date: string) => `Opgeheven op ${date}`,
  addScope: 'Bereik toevoegen',
  scopesOf: (name: string) => `Bereik van ${name}`,
  noScopes:
    'Er valt nog niets onder deze bewaarplicht. Voeg een gebruiker, groep, teammap of map ' +
    'toe.',
  names: 'Bestandsnamen',
  allNames: 'Alle',
  except: (patterns: string) => `, behalve ${patterns}`,
  include: 'Alleen deze bestandsnamen',
  exclude: 'Behalve deze bestandsnamen',
  patternHint: 'Optioneel. Bijvoorbeeld: *.pdf, contract-*',
  removeTitle: (name: string) => `‘${name}’ uit de bewaarplicht halen?`,
  release: 'Opheffen',
  releaseTitle: (name: string) => `‘${name}’ opheffen?`,
  releaseWarning:
    'Items in de prullenbak en oude versies die alleen hierdoor bewaard bleven, worden ' +
    'definitief verwijderd. Dit kun je niet ongedaan maken.',
  deleteWarning: 'De registratie wordt verwijderd. De geschiedenis blijft in het auditlogboek.',
  export: 'Exporteren',
  exportsOf: (name: string) => `Exports van ${name}`,
  exported: 'Geëxporteerd',
  contents: 'Inhoud',
  summary: (files: number, versions: number, size: string) =>
    `${plural(files, 'bestand', 'bestanden')}, ${plural(versions, 'versie', 'versies')}, ` +
    `${size}`,
  download: (part: number, parts: number) =>
    parts === 1 ? 'ZIP downloaden' : `Deel ${part} van ${parts} downloaden`,
  deleteExport: 'Export verwijderen',
};

export const retentionText = {
  title: 'Bewaarbeleid',
  description:
    'Stel minimale bewaartermijnen en acties voor oude bestanden in. Een juridische ' +
    'bewaarplicht gaat altijd voor.',
  add: 'Nieuw beleid',
  edit: 'Beleid bewerken',
  run: 'Nu uitvoeren',
  started: 'Het beleid wordt uitgevoerd. Volg het onder Taken.',
  none: 'Geen bewaarbeleid',
  noneHint: 'Voeg beleid toe om bewaartermijnen na te leven of oude bestanden op te ruimen.',
  policy: 'Beleid',
  trigger: 'Dagen tellen vanaf',
  triggers: { modification: 'Laatste wijziging', creation: 'Aanmaakdatum' },
  minimum: 'Bewaren (dagen)',
  minimumHint: 'Tot dan wordt niets definitief verwijderd.',
  days: 'Dagen tot de actie',
  noTerm: 'Vul de bewaardagen, de dagen tot de actie of beide in.',
  daysHint: 'Laat leeg als er niets hoeft te gebeuren.',
  action: 'Actie',
  actions: {
    delete: 'Naar de prullenbak',
    archive: 'Alleen-lezen maken',
    quarantine: 'Verbergen voor gebruikers',
  },
  keeps: 'Termijn',
  after: (action: string, days: number) => `${action} na ${plural(days, 'dag', 'dagen')}`,
  nothing: 'Geen',
  deleteWarning:
    'De bestanden kunnen weer definitief worden verwijderd. Eerdere acties worden niet ' +
    'teruggedraaid.',
  confirmTitle: 'Dit beleid raakt bestaande bestanden',
  confirmLabel: (due: number) => `Toepassen op ${plural(due, 'bestand', 'bestanden')}`,
  effect: (action: string, due: number, files: number, size: string) =>
    `${action}: ${due.toLocaleString('nl')} van ${plural(files, 'bestand', 'bestanden')} ` +
    `(${size}), direct.`,
  spared: (held: number, kept: number) =>
    `Uitgezonderd: ${plural(held, 'bestand', 'bestanden')} onder juridische bewaarplicht, ` +
    `${plural(kept, 'bestand', 'bestanden')} met een langere termijn uit ander beleid.`,
  dueFiles: 'Betrokken bestanden',
  more: (count: number) => `en nog ${plural(count, 'bestand', 'bestanden')}`,
};
