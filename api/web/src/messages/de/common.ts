// Model-translated from ../en, and not reviewed by a native speaker.
export const commonText = {
  product: 'ScaiDrive',
  cancel: 'Abbrechen',
  close: 'Schließen',
  save: 'Speichern',
  create: 'Erstellen',
  retry: 'Wiederholen',
  undo: 'Rückgängig',
  dismiss: 'Ausblenden',
  loading: 'Wird geladen…',
  details: 'Details',
  showMore: 'Mehr anzeigen',
  more: 'Mehr',
  menu: 'Menü',
  notifications: 'Benachrichtigungen',
  justNow: 'gerade eben',
  you: 'Sie',
  unknownPerson: 'Andere Person',
  loadFailed: 'Laden fehlgeschlagen',
  requestId: (id: string) => `Anfrage ${id}`,
  pageTitle: (title: string) => `${title} – ScaiDrive`,
  byteUnits: ['B', 'kB', 'MB', 'GB', 'TB', 'PB'],
  errors: {
    offline: 'Der Server ist nicht erreichbar. Prüfen Sie Ihre Verbindung.',
    signedOut: 'Ihre Anmeldung ist abgelaufen. Melden Sie sich erneut an.',
    unavailable: 'Der Server ist gerade nicht verfügbar. Versuchen Sie es gleich noch einmal.',
    notFound: 'Das Element existiert nicht mehr, oder Sie haben keinen Zugriff.',
    trashed: 'Das Element liegt im Papierkorb. Stellen Sie es zuerst wieder her.',
    locked: 'Das Element oder etwas darin ist gesperrt. Ein Schloss in der Liste zeigt, von wem.',
    quotaReserved:
      'Offene Uploads belegen den Platz. Warten Sie, oder brechen Sie sie in Ihrem Konto ab.',
    quotaTooSmall: 'Der Speicher reicht nicht aus. Bitten Sie einen Administrator um mehr.',
    spaceNeeded: (size: string) => `Benötigter Platz: ${size}.`,
    quotaOfOwner:
      'Das Kontingent des Eigentümers ist voll. Bitten Sie ihn oder einen Administrator um Platz.',
    quotaOfSponsor:
      'Das Kontingent der Person, die Sie eingeladen hat, ist voll. Bitten Sie sie um Platz.',
    quota:
      'Der Speicher reicht nicht aus. Leeren Sie den Papierkorb oder bitten Sie einen ' +
      'Administrator um mehr. ' +
      'Ihre Dateien in reinen Upload-Ordnern zählen mit: Der Ordnereigentümer kann sie löschen.',
    unexpected: 'Etwas ist schiefgelaufen. Laden Sie die Seite neu und versuchen Sie es erneut.',
  },
};
