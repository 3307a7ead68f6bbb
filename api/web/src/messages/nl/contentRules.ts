// Model-translated from ../en, and not reviewed by a native speaker.
export const contentRulesText = {
  title: 'Inhoudsregels',
  description:
    'Controleer de tekst van bestanden voordat een externe link ze levert of een gast ze ' +
    'opent. Regels gelden ook voor wat al is gedeeld.',
  add: 'Nieuwe regel',
  edit: 'Regel bewerken',
  none: 'Geen inhoudsregels',
  noneHint:
    'Voeg er een toe om bestanden met vertrouwelijke woorden of nummers uit links te weren.',
  rule: 'Regel',
  nameHint: 'Gebruikers zien deze naam als de regel hun link raakt.',
  type: 'Zoeken naar',
  types: {
    keyword: 'Een woord of woordgroep',
    dictionary: 'Een woordenlijst',
    regex: 'Een patroon',
  },
  pattern: { keyword: 'Woord of woordgroep', dictionary: 'Woorden', regex: 'Reguliere expressie' },
  patternHints: {
    keyword: 'Vindt hele woorden.',
    dictionary: 'Eén woord of woordgroep per regel. Eén treffer is genoeg.',
    regex: 'Bijvoorbeeld \\d{3}-\\d{2}-\\d{4}.',
  },
  action: 'Actie',
  actions: { warn: 'Waarschuwen', block_external: 'Links en gasten blokkeren' },
  caseSensitive: 'Hoofdlettergevoelig',
  unreadable: 'Ook toepassen op onleesbare bestanden',
  unreadableHint:
    'Afbeeldingen, scans, versleutelde documenten en bestanden die maar deels leesbaar ' + 'zijn.',
  off: 'Uit',
  turnOff: 'Uitzetten',
  turnOn: 'Aanzetten',
  showMatches: 'Treffers tonen',
  deleteWarning: 'Bestanden die alleen deze regel blokkeert, komen beschikbaar via links.',
  linkWarning: (rules: string[]) =>
    'De link is gemaakt, maar het bestand valt onder een inhoudsregel: ' +
    `${rules.join(', ')}. Controleer of het gedeeld mag worden.`,
};
