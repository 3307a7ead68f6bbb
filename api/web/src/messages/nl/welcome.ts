// Model-translated from ../en, and not reviewed by a native speaker.
export const welcomeText = {
  send: 'Welkomstlink sturen',
  onCreate: 'Laat de gebruiker een wachtwoord kiezen',
  onCreateHint:
    'De gebruiker krijgt een welkomstmail. Zonder mailserver krijg je een link om door te ' +
    'geven.',
  explanation: (email: string) =>
    `Met deze link kiest ${email} een wachtwoord. Hij werkt één keer, is 7 dagen geldig en ` +
    'vervangt eerdere links.',
  passOn: 'Toon de link in plaats van hem te mailen',
  noMail: 'Deze server verstuurt geen e-mail, dus je geeft de link zelf door.',
  createLink: 'Link maken',
  queued: (email: string) => `Een welkomstmail aan ${email} staat in de wachtrij.`,
  linkTitle: 'Welkomstlink',
  linkFor: (email: string) => `Link voor ${email}`,
  linkHint:
    'Wie hem heeft, kan binnen 7 dagen één keer het wachtwoord instellen. Hij wordt ' +
    'alleen nu getoond.',
  guestLinkHint:
    'Deze server verstuurt geen e-mail. Geef deze link alleen aan de gast: hij stelt ' +
    'binnen 7 dagen één keer diens wachtwoord in.',
  guestHasPassword:
    'Deze server verstuurt geen e-mail. Geef deze link door; de gast logt in met het ' +
    'eigen wachtwoord.',
  askAdministrator: (email: string) =>
    `Deze server verstuurt geen e-mail, en het account van ${email} is in gebruik of bevat ` +
    'wat anderen deelden. Vraag een beheerder om deze gast een welkomstlink te geven.',
  signInOff: (email: string) =>
    `${email} kan nog niet inloggen. De serverbeheerder moet de instelling ` +
    'identity.built_in inschakelen.',
};

export const userImportText = {
  title: 'Gebruikers importeren',
  file: 'CSV- of Excel-bestand',
  fileHint:
    'Met de kolom email, en eventueel name, groups en admin_role. Exports uit Google ' +
    'Workspace en Microsoft 365 werken ook. Maximaal 20.000 rijen.',
  welcome: 'Welkomstlinks',
  noWelcome: 'Nu niet',
  byMail: 'Naar de gebruikers mailen',
  byLink: 'Aan mij geven om door te geven',
  check: 'Bestand controleren',
  submit: 'Importeren',
  download: 'Resultaat downloaden',
  checked: 'Er is nog niets gewijzigd. Dit gaat de import doen.',
  imported: 'De import is voltooid.',
  someFailed:
    'Mislukte rijen worden overgeslagen. Je kunt ze verbeteren en hetzelfde bestand ' +
    'opnieuw importeren.',
  saveLinks:
    'Download het resultaat nu: het bevat de welkomstlinks, die niet opnieuw worden ' + 'getoond.',
  deferred: (count: string) =>
    `Welkomstmails boven de limiet: ${count}. Importeer het bestand over een uur opnieuw ` +
    'om ze te versturen.',
  newGroups: (names: string) => `Nieuwe groepen: ${names}`,
  groups: (names: string) => `Groepen: ${names}`,
  ignored: (names: string) => `Genegeerde kolommen: ${names}`,
  encoding: 'Tekencodering',
  guessEncoding: 'Raden',
  assumedEncoding: (name: string) =>
    `Het bestand is geen Unicode, dus de tekencodering is geraden: ${name}. Controleer de ` +
    'namen. Klopt een naam niet, kies dan een andere tekencodering of sla het bestand op als ' +
    'UTF-8.',
  more: (count: string) => `Meer rijen in de download: ${count}`,
  rows: 'Rijen van het bestand',
  line: 'Regel',
  result: 'Resultaat',
  results: {
    created: 'Nieuw',
    converted: 'Gast wordt gebruiker',
    updated: 'Gewijzigd',
    unchanged: 'Ongewijzigd',
    merged: 'Samengevoegd',
    skipped: 'Overgeslagen',
    failed: 'Mislukt',
  },
  welcomes: {
    mail: 'Welkomstmail',
    link: 'Welkomstlink',
    deferred: 'Welkomstmail niet verstuurd',
  },
};

export const waitingText = {
  noLink: 'Kan nog niet inloggen',
  invited: 'Uitgenodigd',
  undelivered: 'Welkomstmail mislukt',
  delayed: (count: string) =>
    'E-mail is vertraagd, dus uitgenodigde gebruikers hebben hun link misschien nog niet. ' +
    `Berichten die op de mailserver wachten: ${count}`,
  undeliveredTo: (names: string) =>
    `De welkomstmail is niet bezorgd bij: ${names}. Verbeter het adres en verstuur de mail ` +
    'opnieuw, of geef een link door.',
  withoutLink: (count: string, names: string) =>
    `Gebruikers zonder wachtwoord en zonder welkomstlink (${count}): ${names}`,
  mailAll: 'Welkomstlinks mailen',
  later:
    'Nieuwe gebruikers kunnen pas inloggen of ‘Wachtwoord vergeten?’ gebruiken als je ze ' +
    'een welkomstlink stuurt.',
};
