// Model-translated from ../en, and not reviewed by a native speaker.
export const checklistText = {
  companyTitle: 'Stel je bedrijf in',
  userTitle: 'Welkom',
  progress: (done: number, total: number) => `${done} van ${total} klaar`,
  done: 'Klaar',
  hide: 'Verbergen',
  hidden: 'De checklist blijft in het accountmenu staan.',
  unchecked: 'Deze stap kon niet worden gecontroleerd.',
  useDirectory: 'Directory gebruiken',
  signInHint: 'Je logt voortaan in met dit adres. Je wachtwoord blijft hetzelfde.',
  steps: {
    profile: {
      title: 'Je naam en adres invullen',
      hint: 'Welkomstmails dragen je naam, en antwoorden gaan naar jouw adres.',
      action: 'Gegevens invullen',
    },
    company: {
      title: 'Geef je bedrijf een naam',
      hint: 'De naam, het logo en de kleur staan in de app en in e-mails.',
      action: 'Naam invoeren',
    },
    mail: {
      title: 'Stel e-mail in en stuur een test',
      hint: 'Nodig voor uitnodigingen en de inlogcodes van gasten.',
      action: 'E-mail instellen',
    },
    people: {
      title: 'Voeg je collega’s toe',
      hint: 'Op adres, uit een CSV-bestand of uit LDAP.',
      action: 'Personen toevoegen',
    },
    teamFolder: {
      title: 'Maak een teammap',
      hint: 'De leden werken aan dezelfde bestanden.',
      action: 'Map maken',
    },
    backup: {
      title: 'Plan een back-up',
      hint: 'Bewaar een kopie op een andere schijf of in S3.',
      action: 'Doel kiezen',
    },
    app: {
      title: 'Installeer de app',
      hint: 'Gebruik je bestanden op je computer of telefoon.',
      action: 'Naar de app',
    },
    file: {
      title: 'Voeg je eerste bestand toe',
      hint: 'Kies bestanden of sleep ze naar een map.',
      action: 'Bestanden uploaden',
    },
    secondFactor: {
      title: 'Beveilig je account',
      hint: 'Tweestapsverificatie voegt een code toe aan je wachtwoord.',
      action: 'Inschakelen',
    },
  },
};
