// Model-translated from ../en, and not reviewed by a native speaker.
export const backupRestoreText = {
  open: 'Bestanden herstellen',
  title: (number: string) => `Herstellen uit back-up ${number}`,
  hint:
    'Open de ruimte of map die je wilt herstellen, of kies een bestand. Er wordt niets ' +
    'overschreven: als de naam bezet is, krijgt de kopie een andere.',
  shareWarning: 'De ruimte wordt hersteld als nieuwe ruimte, met de leden uit deze back-up.',
  tenants: 'Organisaties',
  selection: 'Selectie',
  contents: 'Inhoud van de back-up',
  owner: 'Eigenaar',
  modified: 'Gewijzigd',
  empty: 'De back-up bevat hier niets.',
  submit: {
    share: 'Ruimte herstellen',
    folder: 'Map herstellen',
    file: 'Bestand herstellen',
  },
  list: 'Herstelacties',
  none: 'Geen in de afgelopen zeven dagen. Open het menu van een back-up om te herstellen.',
  report: 'Rapport',
  stop: 'Stoppen',
  location: (place: string) => `Hersteld naar ${place}`,
  folders: 'Mappen',
  failures: 'Niet hersteld',
  issues: {
    renamed: 'De naam was bezet. Nieuwe naam:',
    missing_principal: 'Bestaat niet meer en krijgt geen toegang.',
    restricted: 'De rechten zijn beperkt tot die in de back-up.',
    closed: 'Voor iedereen gesloten wegens te veel rechtenregels.',
    content_unreadable: 'Niet hersteld. De inhoud ontbreekt in de back-up of is beschadigd.',
    failed: 'Niet hersteld:',
  },
  moreIssues: 'Overige meldingen staan niet in de lijst.',
};
