// Model-translated from ../en, and not reviewed by a native speaker.
export const guestsText = {
  title: 'Gasten',
  badge: 'Gast',
  description: 'Mensen buiten uw organisatie. Ze zien alleen wat met hen is gedeeld.',
  search: 'Gasten zoeken',
  none: 'Geen gasten',
  noneHint: 'Wie iets deelt met een extern e-mailadres, maakt een gast aan.',
  sharingOff:
    'Extern delen staat uit in de instellingen. Gasten kunnen niet inloggen of worden ' +
    'uitgenodigd.',
  sponsor: 'Verantwoordelijke',
  grants: 'Gedeelde items',
  lastActive: 'Laatst actief',
  expires: 'Verloopt',
  statuses: { active: 'Actief', suspended: 'Geblokkeerd', expired: 'Verlopen' },
  changeSponsor: 'Verantwoordelijke wijzigen',
  sponsorTitle: (name: string) => `Verantwoordelijke voor ${name}`,
  sponsorHint:
    'De bestanden en verzoeken van de gast tellen mee voor het quotum en de budgetten van ' +
    'deze gebruiker.',
  convert: 'Omzetten naar gebruiker',
  convertTitle: (name: string) => `${name} omzetten naar een gebruiker?`,
  convertHint:
    'De gebruiker houdt wat is gedeeld, krijgt eigen bestanden en ziet alles wat voor ' +
    'iedereen open is. De gebruiker wordt uitgelogd en logt daarna in zoals anderen. Dit ' +
    'kan niet ongedaan worden gemaakt.',
  converted: (name: string) => `${name} staat nu bij Gebruikers. Stuur daar een welkomstlink.`,
  remove: 'Verwijderen',
  removeTitle: (name: string) => `${name} verwijderen?`,
  removeWarning:
    'De gast verliest direct alle toegang. Bestanden en opmerkingen blijven bestaan. ' +
    'Blokkeer de gast om te voorkomen dat het adres opnieuw wordt uitgenodigd.',
  limits: 'Limieten voor gasten',
  idleDays: 'Verloopt na (dagen zonder gebruik)',
  idleHint: 'Een verlopen gast verliest alles wat met hem of haar is gedeeld.',
  perSponsor: 'Nieuwe gasten per gebruiker per dag',
  perTenant: 'Nieuwe gasten per dag in totaal',
  accountType: 'Accounttype',
};
