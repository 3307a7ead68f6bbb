// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const accessText = {
  title: 'Wie heeft toegang',
  find: 'Gebruiker zoeken',
  exportCsv: 'Exporteren als CSV',
  who: 'Gebruiker of link',
  why: 'Reden',
  place: 'Teammap, map of bestand',
  noMatch: 'Geen overeenkomende gebruiker heeft toegang.',
  itemHint: 'Items hierin met eigen rechten kunnen afwijken. Elk heeft een eigen rapport.',
  partial: 'Er is meer dan hier staat. De export bevat alles.',
  guest: 'Gast',
  serviceAccount: 'Serviceaccount',
  suspended: 'Geblokkeerd',
  blocked: 'Kan niet inloggen',
  link: (type: string) => `Link: ${type}`,
  linkOrigin: (place: string, name: string) => `Naar ${place}, van ${name}`,
  password: 'Wachtwoord',
  allowList: 'Toelatingslijst',
  contents: (access: string) => `Inhoud: ${access}`,
  ownContents: (access: string) => `Eigen items: ${access}`,
  ends: (date: string) => `Eindigt op ${date}`,
  until: (date: string) => `tot ${date}`,
  byEntry: (place: string) => `Regel op ${place}`,
  byRole: (role: string) => `Rol in de teammap: ${role}`,
  throughGroup: (name: string) => `via de groep ${name}`,
  throughAGroup: 'via een groep',
  reasons: {
    public: 'De teammap is openbaar',
    item_owner: 'Eigenaar van het item',
    share_manager: 'Eigenaar of beheerder van de teammap',
    share_setting: 'In de teammap mag delen wie kan bewerken',
    administrator: 'Beheerdersrol (wordt vastgelegd)',
  },

  report: 'Toegangsrapport',
  userTitle: (name: string) => `Toegang van ${name}`,
  userHint: 'Elke rij geldt voor de hele inhoud, tenzij een andere rij iets anders zegt.',
  blockedHint: 'Dit account kan niet inloggen en kan deze rechten nu dus niet gebruiken.',
  nothing: 'Geen toegang tot een teammap, map of bestand.',
  ownTitle: 'Mijn toegang',
  ownHint: 'De teammappen, mappen en bestanden waartoe dit account toegang heeft, en waarom.',

  titles: {
    remove: (name: string) => `${name} verwijderen?`,
    removeEntry: (name: string) => `Regel voor ${name} verwijderen?`,
    restoreEntry: (name: string) => `Regel voor ${name} herstellen?`,
    unrestrict: (name: string) => `Beperking van ‘${name}’ opheffen?`,
    openToAll: (name: string) => `‘${name}’ openen voor de organisatie?`,
    closeToAll: (name: string) => `‘${name}’ beperken tot de leden?`,
  },
  will: (who: string, count: number, verb: string, what: string) =>
    `${who} ${count === 1 ? 'kan' : 'kunnen'} dan ${what} ${verb}.`,
  willNot: (who: string, count: number, verb: string, what: string) =>
    `${who} ${count === 1 ? 'kan' : 'kunnen'} ${what} dan niet meer ${verb}.`,
  youWillNot: (verb: string, what: string) => `Je kunt ${what} dan niet meer ${verb}.`,
  verbs: {
    open: 'openen',
    openAndEdit: 'openen en bewerken',
    edit: 'bewerken',
    add: 'met bestanden aanvullen',
    share: 'delen',
  },
  itemsIn: (subject: string) => `items in ${subject}`,
  more: (count: number) => `nog ${count}`,
  guestNamed: (name: string) => `${name} (gast)`,
  guestsOf: (name: string) => `De gasten van ‘${name}’`,
  otherGuestsOf: (name: string) => `eventuele andere gasten van ‘${name}’`,
  otherReadersOf: (name: string) => `alle anderen met toegang tot ‘${name}’`,
  readersOf: (name: string) => `Iedereen met toegang tot ‘${name}’`,
  linkToHidden: 'Iedereen met een link naar een beperkt item',
  anyoneWithLink: (name: string) => `Iedereen met de link naar ‘${name}’`,
  restrictedLinkTo: (name: string) =>
    `Elke toegelaten bezoeker van de beveiligde link naar ‘${name}’`,
  changes: 'Wijzigingen in toegang',
  fillIn: 'Kies voor wie en welke rechten om het effect te zien.',
  checking: 'Controleren wiens toegang verandert…',
  failed: (reason: string) => `Het effect op de toegang kon niet worden gecontroleerd. ${reason}`,
  noChange: 'De toegang blijft voor iedereen gelijk.',
  onlyYours: 'Alleen de eigen toegang verandert.',
  affected: (count: number) =>
    'De toegang verandert voor ' +
    `${plural(count, 'andere gebruiker of link', 'andere gebruikers of links')}.`,
  gains: (access: string) => `Krijgt: ${access}`,
  loses: (access: string) => `Verliest: ${access}`,
  gainsInside: (access: string) => `Krijgt op de inhoud: ${access}`,
  losesInside: (access: string) => `Verliest op de inhoud: ${access}`,
  notShown: (count: number) => `en nog ${count.toLocaleString('nl')}`,
  rejected: (count: number) =>
    `Weggelaten, want niet hierheen te verplaatsen: ${plural(count, 'item', 'items')}.`,
  incomplete: 'Deze wijziging is te groot om volledig te controleren. Er kan meer veranderen.',
  assumesOwnership: 'Sommige wijzigingen gelden alleen voor gebruikers met eigen items daarin.',
  nameTaken:
    'Een naam is hier al in gebruik. In de volgende stap kun je beide items behouden of het ' +
    'jouwe overslaan.',
  namesTaken: (count: number) => `${count} namen zijn al in gebruik`,
  replaceHint:
    'Als je een bestand vervangt, gaat het met zijn versies, opmerkingen en links naar de ' +
    'prullenbak.',
};
