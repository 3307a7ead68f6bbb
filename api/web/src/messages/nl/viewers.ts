// Model-translated from ../en, and not reviewed by a native speaker.
export const pdfText = {
  pages: 'Pagina’s',
  pageNumber: 'Paginanummer',
  ofPages: (count: number) => `van ${count}`,
  zoomIn: 'Inzoomen',
  zoomOut: 'Uitzoomen',
  fitWidth: 'Aan breedte aanpassen',
  find: 'Zoeken in document',
  previousMatch: 'Vorig resultaat',
  nextMatch: 'Volgend resultaat',
  match: (number: number, count: number) => `${number} van ${count}`,
  searching: 'Zoeken…',
  noMatches: 'Geen resultaten',
  internalLink: 'Link binnen het document',
  note: 'Notitie',
  print: 'Afdrukken',
  preparing: (done: number, count: number) => `Pagina’s voorbereiden: ${done} van ${count}`,
  tooLongToPrint: (count: number) =>
    `Download het bestand om meer dan ${count} pagina’s af te drukken.`,
  printFailed: 'Een pagina kon niet worden voorbereid. Download het bestand om het af te drukken.',
  locked: 'Deze pdf vereist een wachtwoord',
  lockedHint: 'Het wachtwoord wordt niet naar de server gestuurd.',
  password: 'Wachtwoord van het document',
  wrongPassword: 'Onjuist wachtwoord. Probeer het opnieuw.',
};

export const viewerText = {
  unplayable: 'Deze browser kan deze video niet afspelen',
  soundOnly: 'Alleen het geluid afspelen',
  missingTool:
    'De server mist het programma dat dit formaat omzet. Download het bestand of vraag een ' +
    'beheerder het programma te installeren.',
  brokenLink: 'Het gelinkte item bestaat niet, of je hebt er geen toegang toe.',
  footnotes: 'Voetnoten',
  gone: {
    trashed: 'Dit bestand is naar de prullenbak verplaatst.',
    unavailable: 'Dit bestand is verwijderd, of je hebt er geen toegang meer toe.',
  },
  openTrash: 'Prullenbak openen',
};

export const editorText = {
  edit: 'Bewerken',
  text: 'Tekst van het bestand',
  unsaved: 'Niet opgeslagen',
  saving: 'Opslaan…',
  saved: 'Opgeslagen',
  notSaved: (reason: string) => `Het opslaan van het bestand is mislukt. ${reason}`,
  unencodable: (character: string, encoding: string) =>
    `De editor kan ‘${character}’ niet schrijven in de codering ${encoding}.`,
  saveAsUtf8: 'Opslaan als UTF-8',
  restoreAndSave: 'Herstellen en opslaan',
  downloadText: 'Je tekst downloaden',
  conflict: 'Het bestand is gewijzigd terwijl je het bewerkte. Je tekst staat onder Conflicten.',
  compare: 'Beide versies vergelijken',
  leaveTitle: 'Wijzigingen opslaan?',
  leaveWarning: (name: string) => `Je wijzigingen in ‘${name}’ zijn niet opgeslagen.`,
  keepEditing: 'Verder bewerken',
  discard: 'Verwerpen',
  checkEncoding:
    'De codering is een schatting. Kies vóór het typen een andere als de tekst er verkeerd ' +
    'uitziet.',
  cannotEdit: 'Dit bestand kan hier niet worden bewerkt',
  problems: {
    readOnly: 'Je mag het lezen, maar niet wijzigen.',
    tooLarge: (size: string) => `Het is groter dan ${size}. Download het om het te bewerken.`,
    binary: 'Het bevat gegevens die geen tekst zijn. Download het om het te bewerken.',
    invalid: (encoding: string) =>
      `Sommige bytes zijn ongeldig in de codering ${encoding} en zouden bij het opslaan ` +
      'veranderen.',
    unsupported: (encoding: string) =>
      `De editor kan de codering ${encoding} niet schrijven. Download het bestand om het te ` +
      'bewerken.',
    mixedLineEndings:
      'Het bevat verschillende regeleinden, die bij het opslaan zouden veranderen. Download ' +
      'het om het te bewerken.',
  },
  formatting: 'Opmaak',
  heading: 'Kop',
  bold: 'Vet',
  italic: 'Cursief',
  bullets: 'Opsomming',
  numbers: 'Genummerde lijst',
  quote: 'Citaat',
  code: 'Code',
  link: 'Link',
  outdated: 'Verouderd',
  inConflict: 'In conflict',
  newer: 'Er is een nieuwere versie van dit bestand opgeslagen.',
  newerBy: (name: string) => `${name} heeft een nieuwere versie van dit bestand opgeslagen.`,
  loadNewer: 'Nieuwe versie laden',
  rival: 'Een andere wijziging conflicteert met deze versie.',
  rivalBy: (name: string) => `Een wijziging van ${name} conflicteert met deze versie.`,
  yourText: 'Jouw tekst',
  lockedHint: 'Je kunt pas opslaan als de vergrendeling eindigt.',
  openHint: 'Als jullie allebei opslaan, moeten de wijzigingen worden samengevoegd.',
};
