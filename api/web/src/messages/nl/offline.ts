// Model-translated from ../en, and not reviewed by a native speaker.
export const offlineText = {
  youAreOffline: 'Je bent offline',
  hint: 'De app maakt vanzelf weer verbinding. Bestanden die je toevoegt, worden dan geüpload.',
  keep: 'Offline beschikbaar maken',
  remove: 'Offline kopie verwijderen',
  available: 'Offline beschikbaar',
  description:
    'Kopieën op dit apparaat. De browser kan ze verwijderen, bijvoorbeeld bij ruimtegebrek.',
  empty: 'Geen offline bestanden',
  emptyHint: 'Kies ‘Offline beschikbaar maken’ onder Meer in het menu van een bestand.',
  upload: 'Uploaden naar Mijn bestanden',
  waiting: 'Nog niet gedownload',
  noSpace: 'Dit apparaat heeft te weinig ruimte.',
  outdated: 'Een nieuwere versie kon nog niet worden gedownload.',
  missing:
    'De browser heeft deze kopie verwijderd. Ze wordt opnieuw gedownload als je online bent.',
  turnedOff: 'Je organisatie heeft offline bestanden uitgezet.',
  noShell: 'De bestanden zijn opgeslagen, maar de app niet. Die start offline misschien niet.',
  retries: 'De app probeert het opnieuw.',
  uploadNotSaved:
    'De upload kon niet op dit apparaat worden opgeslagen. Houd deze pagina zolang open.',
  uploadsCancelled:
    'Onvoltooide uploads zijn verwijderd toen je sessie eindigde. Upload ze opnieuw.',
  tooMany: (count: number) =>
    `Hoogstens ${count} bestanden kunnen offline beschikbaar zijn. Verwijder eerst kopieën.`,
  unavailable: (name: string) => `‘${name}’ is niet offline beschikbaar.`,
  storing: (subject: string) => `${subject} opslaan op dit apparaat…`,
  stored: (subject: string) => `Offline beschikbaar: ${subject}`,
  notStored: (subject: string) => `Kon ${subject} niet opslaan.`,
  full: (subject: string) =>
    `Te weinig ruimte voor ${subject}. Maak ruimte vrij of verwijder offline kopieën.`,
  lost: (subject: string) =>
    `Van dit apparaat gehaald na een verwijdering of gewijzigde toegang: ${subject}`,
  expired: (subject: string) =>
    `Van dit apparaat gehaald omdat de app te lang niet online was: ${subject}`,
};
