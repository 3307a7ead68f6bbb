// Model-translated from ../en, and not reviewed by a native speaker.
export const devicesText = {
  title: 'Apparaten',
  titleOf: (name: string) => `Apparaten van ${name}`,
  hint: 'Overal waar je bent ingelogd. Raak je een apparaat kwijt, trek het dan hier in of wis het.',
  none: 'Er is geen apparaat ingelogd.',
  kinds: {
    session: 'Sessie',
    app_password: 'App-wachtwoord',
    token: 'Toegangstoken',
  },
  statuses: {
    active: 'Actief',
    revoked: 'Ingetrokken',
    wipe_pending: 'Wacht op wissen',
    wiped: 'Gewist',
  },
  current: 'Dit apparaat',
  partlyWiped: 'Deels gewist',
  revoke: 'Intrekken',
  revokeTitle: (name: string) => `‘${name}’ intrekken?`,
  revokeWarning:
    'Het apparaat verliest direct de toegang. Het houdt zijn bestanden en kan opnieuw inloggen.',
  revokeBrowser:
    'De browser verliest direct de toegang en wist zijn offline bestanden zodra hij de app ' +
    'weer met verbinding opent.',
  revokeCurrent: 'Dit is de browser die je nu gebruikt. Je wordt uitgelogd.',
  wipe: 'Wissen',
  wipeTitle: (name: string) => `‘${name}’ wissen?`,
  wipeWarning:
    'Het apparaat verliest direct de toegang en verwijdert zijn gesynchroniseerde bestanden ' +
    'bij de volgende verbinding. Op de server wordt niets verwijderd.',
  wipeBrowser: 'Wissen verwijdert ook uploads die de browser nog niet heeft verzonden.',
  keepsUnsent:
    'Bestanden die de server niet heeft, blijven op het apparaat en staan in het rapport.',
  deletesAll:
    'Een Nextcloud-client verwijdert ook wijzigingen die nog niet zijn geüpload. Andere ' +
    'programma’s negeren het wissen.',
  cannotWipe: 'Kan niet worden gewist',
  wipeFirst:
    'Een Nextcloud-desktopclient kun je daarna niet meer wissen. Wil je de bestanden ' +
    'verwijderen, wis hem dan eerst onder Apparaten.',
  missedWipe:
    'De Nextcloud-desktopclient is uitgelogd en houdt zijn bestanden. Het wissen bereikt alleen ' +
    'andere apparaten met dit app-wachtwoord.',
  androidWipe: 'De Android-app van Nextcloud wist pas als iemand de app opent.',
  otherPasswords: (names: string) =>
    `Deze app-wachtwoorden blijven werken: ${names}. ` +
    'Trek de wachtwoorden in die op dit apparaat zijn gemaakt of opgeslagen.',
  acceptLoss: 'Ik accepteer dat niet-verzonden wijzigingen verloren gaan',
  report: 'Wisrapport',
  reportTitle: (name: string) => `Wissen van ‘${name}’`,
  removed: 'Verwijderde bestanden',
  kept: 'Bewaarde bestanden',
  incomplete:
    'Een gesynchroniseerde map kon niet worden onderzocht, dus er kunnen meer bestanden op ' +
    'het apparaat staan.',
};
