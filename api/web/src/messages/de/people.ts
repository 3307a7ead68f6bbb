// Model-translated from ../en, and not reviewed by a native speaker.
export const peopleText = {
  advanced: 'Erweitert',
  askToShare: (name: string) => `${name} bitten zu teilen`,
  askSubject: (name: string) => `Bitte „${name}“ teilen`,
  askBody: (name: string) => `Könnten Sie „${name}“ mit den folgenden Personen teilen?`,
  withoutAccess: 'Mitglieder ohne Zugriff',
  giveAccess: 'Zugriff geben',
  guestAccount: 'Eine Adresse ohne Konto erhält ein Gastkonto.',
  guestsSee:
    'Gäste sehen die aktuellen Dateien mit Tags und Attributen sowie alle künftigen ' +
    'Versionen, Kommentare und Löschungen.',
  includeHistory: 'Frühere Versionen, Kommentare und gelöschte Elemente einschließen',
  seesHistory: 'Sieht frühere Versionen, Kommentare und gelöschte Elemente',
  showHistory: 'Früheren Verlauf einschließen',
  hideHistory: 'Früheren Verlauf verbergen',
  noEffect: (role: string, name: string) =>
    `Die Rolle „${role}“ wirkt nicht: ${name} hat auf anderem Weg mehr Zugriff, etwa über den` +
    ' Teamordner oder eine Gruppe.',
  effective: (access: string) => `Effektiver Zugriff: ${access}`,
  hasDenials: 'Hier gelten auch Verweigern-Einträge. Siehe „Erweitert“.',
  otherLinks: 'Links anderer Personen und Links auf übergeordnete Ordner zählen mit.',
  onlyFor: (list: string) => `Er funktioniert nur für ${list}.`,
  hasLimit: 'Er ist nur begrenzt oft nutzbar.',
  folderLink: (name: string) => `Der Link auf „${name}“ öffnet auch dieses Element.`,
  newLinkIsOpen:
    'Dies ist ein neuer Link. Er hat weder das Passwort noch die Beschränkungen des früheren.',
  lowerOwnTitle: 'Eigene Rolle herabstufen?',
  lowerOwn: 'Meine Rolle herabstufen',
  lowerOwnHint:
    'Sie können dann den Zugriff hier nicht mehr verwalten und Ihre Rolle in dieser Liste ' +
    'nicht wieder anheben.',
};

export const restrictionText = {
  folder: 'Diesen Ordner einschränken',
  file: 'Diese Datei einschränken',
  submit: 'Einschränken',
  remove: 'Einschränkung aufheben',
  toRole: (role: string) => `Auf „${role}“ einschränken`,
  effect: (names: string) =>
    `Das Einschränken beendet den Zugriff über übergeordnete Ordner für ${names}.`,
  done: (name: string) => `„${name}“ wurde eingeschränkt.`,
  question: 'Wer behält den Zugriff?',
  onlyAdded: 'Nur Sie und hier hinzugefügte Personen',
  onlyAddedHint: 'Eigentümer und Verwalter des Teamordners können das weiterhin ändern.',
  everyone: 'Alle, die jetzt Zugriff haben',
  everyoneHint: 'Danach können Sie hier Personen entfernen oder Rollen herabstufen.',
  restrictedFolder: 'Eingeschränkter Ordner',
  restrictedFile: 'Eingeschränkte Datei',
  takeAccess: 'Zugriff übernehmen',
  removesDenials:
    'Die Einträge, die Ihnen das Lesen verweigern, werden entfernt, auch für andere ' +
    'Betroffene.',
  links:
    'Links auf dieses Element funktionieren weiter. ' +
    'Ein Link auf einen übergeordneten Ordner lässt es aus.',
  endsLinks:
    'Das Einschränken deaktiviert die Links auf dieses Element und darin, sofern Sie sie ' +
    'nicht behalten. Ein Link auf einen übergeordneten Ordner lässt es aus.',
  lowerHint:
    'Andere Personen und Gruppen behalten ihre Rollen. Wer später zum Teamordner hinzugefügt ' +
    'wird, erhält hier keinen Zugriff.',
  isRestricted:
    'Eingeschränkt: Rollen im Teamordner und in übergeordneten Ordnern geben hier keinen ' +
    'Zugriff.',
  ownersLimited:
    'Eigentümer können hier die Berechtigungen ihrer Elemente nicht ändern, außer wer die ' +
    'Einschränkung gesetzt hat.',
  ownersManage:
    'Mitglieder können hier weiterhin ändern, wer Zugriff auf ihre eigenen Elemente hat.',
  limitOwners: 'Dieses Recht entziehen',
  noEntriesHint:
    'Niemand hat Zugriff. Fügen Sie einen Eintrag hinzu oder heben Sie die Einschränkung ' + 'auf.',
};
