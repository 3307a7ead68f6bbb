// Model-translated from ../en, and not reviewed by a native speaker.
export const commonText = {
  product: 'ScaiDrive',
  cancel: 'Annuleren',
  close: 'Sluiten',
  save: 'Opslaan',
  create: 'Maken',
  retry: 'Opnieuw proberen',
  undo: 'Ongedaan maken',
  dismiss: 'Verbergen',
  loading: 'Laden…',
  details: 'Details',
  showMore: 'Meer tonen',
  more: 'Meer',
  menu: 'Menu',
  notifications: 'Meldingen',
  justNow: 'zojuist',
  you: 'Jij',
  unknownPerson: 'Iemand anders',
  loadFailed: 'Laden is mislukt',
  requestId: (id: string) => `Verzoek ${id}`,
  pageTitle: (title: string) => `${title} – ScaiDrive`,
  byteUnits: ['B', 'kB', 'MB', 'GB', 'TB', 'PB'],
  errors: {
    offline: 'De server is niet bereikbaar. Controleer je verbinding.',
    signedOut: 'Je sessie is verlopen. Log opnieuw in om door te gaan.',
    unavailable: 'De server is nu niet beschikbaar. Probeer het zo opnieuw.',
    notFound: 'Het item bestaat niet meer of je hebt er geen toegang toe.',
    trashed: 'Het item staat in de prullenbak. Herstel het eerst.',
    locked: 'Het item of iets erin is vergrendeld. Een slotje in de lijst toont door wie.',
    quotaReserved:
      'Je openstaande uploads reserveren de ruimte. Wacht of annuleer ze op je accountpagina.',
    quotaTooSmall: 'Er is niet genoeg opslag. Vraag een beheerder om meer.',
    spaceNeeded: (size: string) => `Benodigde ruimte: ${size}.`,
    quotaOfOwner:
      'Het quotum van de eigenaar is vol. Vraag de eigenaar of een beheerder om ruimte.',
    quotaOfSponsor:
      'Het quotum van degene die je heeft uitgenodigd is vol. Vraag die persoon om ruimte.',
    quota:
      'Er is te weinig opslag. Leeg de prullenbak of vraag een beheerder om meer. ' +
      'Je bestanden in uploadmappen tellen mee: de eigenaar van de map kan ze verwijderen.',
    unexpected: 'Er ging iets mis. Vernieuw de pagina en probeer het opnieuw.',
  },
};
