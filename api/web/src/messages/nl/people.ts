// Model-translated from ../en, and not reviewed by a native speaker.
export const peopleText = {
  advanced: 'Geavanceerd',
  askToShare: (name: string) => `${name} vragen om te delen`,
  askSubject: (name: string) => `Verzoek om ‘${name}’ te delen`,
  askBody: (name: string) => `Wil je ‘${name}’ met de volgende mensen delen?`,
  withoutAccess: 'Leden zonder toegang',
  giveAccess: 'Toegang geven',
  guestAccount: 'Een adres zonder account krijgt een gastaccount.',
  guestsSee:
    'Gasten zien de huidige bestanden met tags en kenmerken, en alle versies, opmerkingen ' +
    'en verwijderingen vanaf nu.',
  includeHistory: 'Eerdere versies, opmerkingen en verwijderde items meenemen',
  seesHistory: 'Ziet eerdere versies, opmerkingen en verwijderde items',
  showHistory: 'Eerdere geschiedenis tonen',
  hideHistory: 'Eerdere geschiedenis verbergen',
  noEffect: (role: string, name: string) =>
    `De rol ‘${role}’ heeft geen effect: ${name} heeft op een andere manier meer toegang, ` +
    'zoals via de teammap of een groep.',
  effective: (access: string) => `Effectieve toegang: ${access}`,
  hasDenials: 'Hier gelden ook weigerregels. Zie Geavanceerd.',
  otherLinks: 'Links van anderen en links naar bovenliggende mappen tellen ook mee.',
  onlyFor: (list: string) => `Hij werkt alleen voor ${list}.`,
  hasLimit: 'Hij werkt een beperkt aantal keer.',
  folderLink: (name: string) => `De link naar ‘${name}’ opent ook dit item.`,
  newLinkIsOpen:
    'Dit is een nieuwe link. Hij heeft niet het wachtwoord of de beperkingen van de vorige.',
  lowerOwnTitle: 'Je eigen rol verlagen?',
  lowerOwn: 'Mijn rol verlagen',
  lowerOwnHint:
    'Je kunt de toegang hier dan niet meer beheren en je rol in deze lijst niet meer ' +
    'verhogen.',
};

export const restrictionText = {
  folder: 'Deze map beperken',
  file: 'Dit bestand beperken',
  submit: 'Beperken',
  remove: 'Beperking opheffen',
  toRole: (role: string) => `Beperken tot ‘${role}’`,
  effect: (names: string) =>
    `Beperken beëindigt de toegang via bovenliggende mappen voor ${names}.`,
  done: (name: string) => `‘${name}’ is beperkt.`,
  question: 'Wie houdt toegang?',
  onlyAdded: 'Alleen jij en de mensen die hier zijn toegevoegd',
  onlyAddedHint: 'De eigenaar en beheerders van de teammap kunnen dit nog wijzigen.',
  everyone: 'Iedereen die nu toegang heeft',
  everyoneHint: 'Daarna kun je hier mensen verwijderen of hun rol verlagen.',
  restrictedFolder: 'Beperkte map',
  restrictedFile: 'Beperkt bestand',
  takeAccess: 'Toegang nemen',
  removesDenials:
    'De regels die jou het lezen weigeren worden verwijderd, ook voor anderen voor wie ze ' +
    'gelden.',
  links: 'Links naar dit item blijven werken. Een link naar een bovenliggende map laat het weg.',
  endsLinks:
    'Beperken zet de links naar en in dit item uit, tenzij je ze behoudt. Een link naar ' +
    'een bovenliggende map laat het weg.',
  lowerHint:
    'Andere mensen en groepen houden hun rol. Wie later aan de teammap wordt toegevoegd, ' +
    'krijgt hier geen toegang.',
  isRestricted: 'Beperkt: rollen in de teammap en bovenliggende mappen geven hier geen toegang.',
  ownersLimited:
    'Eigenaren kunnen hier de rechten van hun items niet wijzigen, behalve wie de beperking ' +
    'heeft ingesteld.',
  ownersManage: 'Leden kunnen hier nog wijzigen wie toegang heeft tot hun eigen items.',
  limitOwners: 'Dit recht intrekken',
  noEntriesHint: 'Niemand heeft toegang. Voeg een regel toe of hef de beperking op.',
};
