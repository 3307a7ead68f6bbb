// Model-translated from ../en, and not reviewed by a native speaker.
export const linkActionsText = {
  copy: 'Link kopiëren',
  request: 'Bestanden aanvragen',
  copied: 'Link gekopieerd.',
  notCopied: 'De browser stond kopiëren niet toe. Selecteer de link en kopieer die.',
  change: 'Toegang wijzigen',
  audience: 'Wie de link kan openen',
  peopleWithAccess: 'Mensen met toegang',
  anyone: 'Iedereen met de link',
  settings: 'Linkinstellingen',
  all: (count: number) => `Alle links (${count})`,
  turnedOff: 'De link die voor iedereen open was, werkt niet meer.',
  linkTo: (name: string) => `Link naar ‘${name}’`,
  requestIn: (name: string) => `Bestanden aanvragen voor ‘${name}’`,
  audiences: {
    DOWNLOAD: 'Iedereen met de link kan bekijken en downloaden.',
    VIEW: 'Iedereen met de link kan bekijken.',
    UPLOAD: 'Iedereen met de link kan bestanden toevoegen, maar ziet niet wat er in de map staat.',
  },
  internal: 'Alleen mensen die al toegang hebben, kunnen de link openen.',
  omitsRestricted:
    'Beperkte items in deze map worden weggelaten, net als items die de maker van de ' +
    'link niet mag delen.',
  needsPassword: 'Daarvoor is het wachtwoord nodig.',
  needsEmail: 'Daarvoor moet een e-mailadres worden bevestigd.',
  expires: (time: string) => `De link verloopt op ${time}.`,
  visitor: (name?: string | null) => (name ? `Bezoeker ‘${name}’` : 'Een bezoeker'),
  visitorHint: (visitor: string) =>
    `${visitor}: ingevuld op de pagina van een link en niet gecontroleerd`,
  sentBy: 'Verzonden door',
  ownFileLinks: 'Leden kunnen links naar hun eigen bestanden maken',
  ownFileLinksHint:
    'Alleen naar bestanden die ze hebben toegevoegd en nog kunnen wijzigen. Uitzetten stopt ' +
    'die links.',
};
