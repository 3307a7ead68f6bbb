// Model-translated from ../en, and not reviewed by a native speaker.
export const errorsText = {
  withCause: (message: string, englishCause: string) => `${message} (${englishCause})`,
  failed: 'Die Anfrage ist fehlgeschlagen.',
  invalid: 'Dieser Wert ist ungültig.',
  invalidName:
    'Dieser Name ist nicht erlaubt. Er darf nicht leer, sehr lang oder von Windows ' +
    'reserviert sein, nicht auf ein Leerzeichen oder einen Punkt enden und keines dieser ' +
    'Zeichen enthalten: / \\ : * ? " < > |',
  invalidEmail: 'Diese E-Mail-Adresse ist ungültig.',
  wrongPassword: 'Das Passwort ist falsch.',
  wrongCode: 'Der Code ist falsch oder wurde schon verwendet.',
  fileTooLarge: (limit: string) => `Die Datei ist größer als die erlaubten ${limit}.`,
  caseClash: (name: string) =>
    `„${name}“ existiert hier bereits. Groß- und Kleinschreibung unterscheidet Namen nicht.`,
  contentUnchecked:
    'Die Inhaltsregeln konnten diese Datei nicht prüfen. Bitten Sie die Person, die sie ' +
    'geteilt hat, um eine Bestätigung.',
  contentCheckPending:
    'Die Inhaltsregeln lesen noch die gescannten Seiten dieser Datei. Versuchen Sie es ' +
    'gleich erneut.',
  contentNotConfirmed:
    'Die Inhaltsregeln konnten diese Datei nicht prüfen. Um sie trotzdem zu teilen, ' +
    'bestätigen Sie das in ihrem Dialog zum Teilen in der Web-App.',
  deleteAtSource:
    'Die Berechtigungen vom Dateiserver erlauben Ihnen nicht, dies hier zu löschen oder zu ' +
    'verschieben. Tun Sie es auf dem Dateiserver, oder fragen Sie dessen Administrator.',
  sourceInactive:
    'Dieser Zugang ist pausiert, weil die Person, die ihn eingerichtet hat, nicht mehr ' +
    'aktiv ist. Bitten Sie einen Administrator, ihn zu übernehmen.',
  codes: {
    PERMISSION_DENIED:
      'Dafür fehlt Ihnen die Berechtigung. Fragen Sie den Eigentümer oder einen ' +
      'Administrator.',
    KEY_UNAVAILABLE: 'Der Server erhält seinen Schlüssel nicht. Versuchen Sie es später erneut.',
    SCOPE_MISSING: 'Ihre Anmeldung erlaubt das nicht. Fragen Sie einen Administrator.',
    AUTHZ_USER_SUSPENDED: 'Ihr Konto ist deaktiviert. Wenden Sie sich an Ihren Administrator.',
    OWNER_ONLY: 'Das kann nur der Eigentümer oder ein Administrator.',
    LINK_NOT_ALLOWED: 'Ihre Organisation erlaubt diesen Link nicht.',
    LEGAL_HOLD_BLOCKED_DELETION: 'Ein Legal Hold verhindert das endgültige Löschen.',
    RETENTION_BLOCKED_DELETION:
      'Eine Aufbewahrungsrichtlinie erlaubt das endgültige Löschen noch nicht.',
    NAME_CONFLICT: 'Dieser Name existiert hier bereits. Wählen Sie einen anderen.',
    VERSION_CONFLICT: 'Die Datei wurde inzwischen geändert. Lösen Sie das unter „Konflikte“.',
    ALREADY_EXISTS: 'Der Eintrag existiert bereits.',
    ALREADY_RUNNING:
      'Das Element ist gesperrt oder wird von einem anderen Vorgang verwendet. Versuchen Sie ' +
      'es später erneut.',
    CYCLE: 'Ein Ordner lässt sich nicht in sich selbst verschieben oder kopieren.',
    EXPIRED: 'Der Vorgang ist abgelaufen oder wurde abgebrochen.',
    PRECONDITION_FAILED:
      'Inzwischen gab es eine Änderung. Laden Sie die Seite neu und versuchen Sie es erneut.',
    PAYLOAD_TOO_LARGE: 'Die maximale Größe ist überschritten.',
    CHECKSUM_MISMATCH:
      'Die Datei wurde beim Upload geändert oder beschädigt. Laden Sie sie erneut hoch.',
    RATE_LIMITED: 'Zu viele Anfragen. Versuchen Sie es gleich noch einmal.',
    BUDGET_EXCEEDED:
      'Ein Budget ist aufgebraucht. Warten Sie auf den nächsten Zeitraum oder fragen Sie ' +
      'einen Administrator.',
  },
};
