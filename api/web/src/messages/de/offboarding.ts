// Model-translated from ../en, and not reviewed by a native speaker.
export const offboardingText = {
  action: 'Offboarding starten',
  again: 'Wiederholen',
  title: (name: string) => `Offboarding von ${name}`,
  hint:
    'Der Benutzer wird überall abgemeldet und verliert alle Zugangsdaten. Der Nachfolger ' +
    'übernimmt seine Teamordner, Dateien und privaten Ordner. Das lässt sich nicht ' +
    'rückgängig machen. ' +
    'Synchronisierte Dateien bleiben ohne Fernlöschung auf seinen Geräten.',
  successor: 'Nachfolger',
  revokeLinks: 'Externe Links des Benutzers widerrufen',
  revokeLinksHint: 'Sonst funktionieren die Links weiter, auch für den ausscheidenden Benutzer.',
  wipe: 'Geräte aus der Ferne löschen',
  wipeHint:
    'Synchronisierte Dateien werden bei der nächsten Verbindung entfernt, auch auf ' +
    'abgemeldeten Geräten. Nextcloud-Clients löschen Sie vorher unter „Geräte“, denn danach' +
    ' ist deren Desktop-Client nicht mehr erreichbar.' +
    ' Nicht erfasst werden Geräte mit einem eingetauschten Token und solche, die sich erst' +
    ' nach dem Stand einer wiederhergestellten Sicherung angemeldet haben.' +
    ' Browser löschen auch noch nicht gesendete Uploads.',
  wipesOrdered: (count: string) => `Geräte, die gelöscht werden: ${count}`,
  wipeFailed: 'Eine Löschung ließ sich nicht anordnen. Ordnen Sie sie unter „Geräte“ an.',
  offboarded: 'Ausgeschieden',
  preview: {
    sessions: 'Sitzungen',
    devices: 'Geräte',
    app_passwords: 'App-Passwörter',
    locks: 'Sperren',
    folders: 'Ordner',
    files: 'Dateien',
    links: 'Links',
  },
  size: 'Größe',
  shares: (names: string) => `Zu übergebende Teamordner: ${names}.`,
  otherShares: (names: string) =>
    `Der Nachfolger ist kein Mitglied von ${names} und erhält Zugriff auf das, was dem ` +
    'Benutzer dort gehört.',
  overQuota: (size: string) => `Der Nachfolger wird sein Kontingent um ${size} überschreiten.`,
  incomplete: 'Es kann mehr Teamordner oder Sperren geben, als diese Vorschau zeigt.',
  running: 'Der Zugriff ist beendet. Die Übergabe läuft weiter, wenn Sie diesen Dialog schließen.',
  done: (name: string) => `Der Zugriff ist beendet, und ${name} hat übernommen.`,
  stopped:
    'Der Zugriff ist beendet, aber die Übergabe wurde unterbrochen. Wiederholen Sie sie, ' +
    'um fortzufahren.',
  counts: {
    shares: 'Teamordner',
    folders: 'Ordner',
    files: 'Dateien',
    conflicts: 'Offene Konflikte',
    links: 'Links',
    disabled_links: 'Zur Prüfung deaktivierte Links',
    revoked_links: 'Widerrufene Links',
    locks: 'Aufgehobene Sperren',
    skipped: 'Nicht übergeben',
  },
  reason: 'Grund',
  reasons: {
    no_access: 'Dem Nachfolger Zugriff geben, dann wiederholen',
    mirrored_permissions:
      'Dem Nachfolger in der Quelle des Konnektors Zugriff geben, dann wiederholen',
    limit_reached: 'Zu viele Berechtigungseinträge oder Links',
  },
};

export const belongingsText = {
  title: 'Vom Benutzer eingerichtet',
  action: 'Ergebnis',
  keep: 'Behalten',
  keepName: (name: string) => `Behalten: ${name}`,
  keepHint:
    'Was Sie behalten, funktioniert für den Nachfolger weiter. Der ausscheidende Benutzer ' +
    'kennt womöglich noch das Geheimnis.',
  keepKind: (name: string, count: string) => `Alle behalten: ${name} (${count})`,
  passwordsEnd: (count: string) =>
    `Andere Benutzer, die ihr Passwort verlieren: ${count}. Behalten Sie diese ` +
    'Passwörter, oder setzen Sie sie danach zurück.',
  planned: {
    end: 'Wird beendet',
    pause: 'Wird pausiert',
    hand_over: 'Geht an den Nachfolger',
    review: 'Ersteller unbekannt: bitte prüfen',
  },
  taken: {
    end: 'Beendet',
    pause: 'Pausiert',
    hand_over: 'Übergeben',
    review: 'Ersteller unbekannt: bitte prüfen',
  },
  kinds: {
    device: 'Gerät',
    guest: 'Gast',
    invitation: 'Einladung',
    password: 'Für einen anderen Benutzer gesetztes Passwort',
    account: 'Konto',
    service_account: 'Dienstkonto',
    external_identity: 'Externe Identität',
    api_key: 'API-Schlüssel',
    join_token: 'Beitrittstoken',
    webhook: 'Webhook',
    sink: 'Audit-Weiterleitung',
    connector: 'Konnektor',
    embedding_provider: 'Embedding-Anbieter',
    identity_provider: 'Identitätsanbieter',
    directory_sync: 'Verzeichnisabgleich',
    link: 'Externer Link',
    setup_link: 'Einrichtungslink',
    app_password: 'App-Passwort',
    guest_access: 'Einem Gast erteilter Zugriff',
    tenant_deletion: 'Geplante Löschung eines Mandanten',
    retention_policy: 'Aufbewahrungsrichtlinie',
    cors_origins: 'Zugriff von anderen Websites',
    mail_server: 'Mailserver',
    backup_schedule: 'Sicherungszeitplan',
  },
};

export const leaversText = {
  title: 'Offboarding',
  description:
    'Schlüssel, Links und Integrationen pausieren, wenn ihr Ersteller nicht mehr aktiv ' +
    'ist. Übernehmen oder beenden Sie sie.',
  none: 'Keine Entscheidung nötig',
  awaiting: 'Offboarding ausstehend',
  source: (name: string) => `Eingerichtet von ${name}`,
  noSource: 'Der Ersteller ist unbekannt oder ausgeschieden',
  working: 'Noch aktiv',
  pausedBadge: 'Bis zur Übernahme pausiert',
  adopt: 'Übernehmen',
  willPause: 'Diese Person hat Folgendes eingerichtet, das pausiert wird:',
  adoptFirst: 'Übernehmen, damit es weiterläuft',
  adoptAll: 'Alle übernehmen',
  adoptTitle: (name: string) => `„${name}“ übernehmen?`,
  adoptWarning:
    'Was Sie übernehmen, läuft unter Ihrer Verantwortung. Der Ersteller kennt womöglich ' +
    'noch das Geheimnis oder erhält die Daten.',
  end: 'Beenden',
  endAll: 'Alle beenden',
  endTitle: (name: string) => `„${name}“ beenden?`,
  endWarning:
    'Schlüssel, Passwörter, Links und Einladungen werden endgültig widerrufen. ' +
    'Integrationen werden deaktiviert.',
  pausedProblem:
    'Zugangsdaten oder Integrationen sind pausiert, weil ihr Ersteller nicht mehr aktiv ' + 'ist.',
  workingProblem:
    'Zugangsdaten oder Integrationen funktionieren ohne bekannten, aktiven Ersteller.',
  awaitingProblem: 'Für deaktivierte oder gelöschte Benutzer steht das Offboarding aus.',
};
