// Model-translated from ../en, and not reviewed by a native speaker.
export const errorsText = {
  withCause: (message: string, englishCause: string) => `${message} (${englishCause})`,
  failed: 'Het verzoek is mislukt.',
  invalid: 'Deze waarde is ongeldig.',
  invalidName:
    'Deze naam is niet toegestaan. Een naam mag niet leeg, erg lang of door Windows ' +
    'gereserveerd zijn, niet op een spatie of punt eindigen en deze tekens niet bevatten: ' +
    '/ \\ : * ? " < > |',
  invalidEmail: 'Dit is geen geldig e-mailadres.',
  wrongPassword: 'Het wachtwoord is onjuist.',
  wrongCode: 'De code is onjuist of al gebruikt.',
  fileTooLarge: (limit: string) => `Het bestand is groter dan de limiet van ${limit}.`,
  caseClash: (name: string) =>
    `‘${name}’ bestaat hier al, en hoofdletters maken een naam niet anders.`,
  contentUnchecked:
    'De inhoudsregels konden dit bestand niet controleren. Vraag degene die het heeft ' +
    'gedeeld om het te bevestigen.',
  contentCheckPending:
    'De inhoudsregels lezen de gescande pagina’s van dit bestand nog. Probeer het zo ' + 'opnieuw.',
  contentNotConfirmed:
    'De inhoudsregels konden dit bestand niet controleren. Wil je het toch delen, ' +
    'bevestig dat dan in het deelvenster in de webapp.',
  deleteAtSource:
    'Met de rechten van de bestandsserver kun je dit hier niet verwijderen of verplaatsen. ' +
    'Doe het op de bestandsserver, of vraag het aan de beheerder daarvan.',
  sourceInactive:
    'Deze toegang is gepauzeerd omdat degene die hem heeft ingesteld niet meer actief is. ' +
    'Vraag een beheerder om hem over te nemen.',
  codes: {
    PERMISSION_DENIED: 'Je hebt hier geen rechten voor. Vraag het de eigenaar of een beheerder.',
    KEY_UNAVAILABLE: 'De server kan zijn sleutel niet ophalen. Probeer het later opnieuw.',
    SCOPE_MISSING: 'Je login staat dit niet toe. Vraag het een beheerder.',
    AUTHZ_USER_SUSPENDED: 'Je account is geblokkeerd. Neem contact op met je beheerder.',
    OWNER_ONLY: 'Alleen de eigenaar of een beheerder kan dit doen.',
    LINK_NOT_ALLOWED: 'Je organisatie staat deze link niet toe.',
    LEGAL_HOLD_BLOCKED_DELETION:
      'Dit valt onder een juridische bewaarplicht en kan niet definitief worden verwijderd.',
    RETENTION_BLOCKED_DELETION: 'Het bewaarbeleid staat definitief verwijderen nog niet toe.',
    NAME_CONFLICT: 'Deze naam bestaat hier al. Kies een andere.',
    VERSION_CONFLICT: 'Het bestand is intussen gewijzigd. Los dit op onder Conflicten.',
    ALREADY_EXISTS: 'Dit bestaat al.',
    ALREADY_RUNNING:
      'Het item is vergrendeld of in gebruik door een andere bewerking. Probeer het later ' +
      'opnieuw.',
    CYCLE: 'Je kunt een map niet naar zichzelf verplaatsen of kopiëren.',
    EXPIRED: 'Dit is verlopen of geannuleerd.',
    PRECONDITION_FAILED: 'Dit is intussen gewijzigd. Vernieuw de pagina en probeer het opnieuw.',
    PAYLOAD_TOO_LARGE: 'De maximale grootte is overschreden.',
    CHECKSUM_MISMATCH:
      'Het bestand is tijdens de upload gewijzigd of beschadigd. Upload het opnieuw.',
    RATE_LIMITED: 'Te veel verzoeken. Wacht even en probeer het opnieuw.',
    BUDGET_EXCEEDED: 'Een budget is op. Wacht op de volgende periode of vraag het een beheerder.',
  },
};
