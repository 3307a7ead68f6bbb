// Model-translated from ../en, and not reviewed by a native speaker.
export const accountLinksText = {
  linkOne: 'Aan provider koppelen',
  linkOneTitle: (name: string) => `${name} aan een identiteitsprovider koppelen`,
  linkAll: 'Alle aan provider koppelen',
  linkAllTitle: 'Alle accounts aan een identiteitsprovider koppelen',
  submit: 'Koppelen',
  provider: 'Identiteitsprovider',
  subject: 'Gebruikers-ID bij de provider (optioneel)',
  subjectHint:
    'Laat leeg om de volgende login met het geverifieerde e-mailadres van dit account te ' +
    'koppelen.',
  notLinked: 'Dit account is niet gekoppeld.',
  linkedTo: (subject: string, issuer: string) => `Gekoppeld aan ${subject} bij ${issuer}.`,
  pendingAt: (issuer: string) => `Wacht maximaal 14 dagen op een login bij ${issuer}.`,
  cancelPending: 'Koppelverzoek annuleren',
  passwords:
    'Bestanden en rechten blijven behouden. Na het koppelen houden alleen beheerders hun ' +
    'wachtwoord.',
  counts: (linked: string, pending: string, unlinked: string) =>
    `${linked} gekoppeld, ${pending} in afwachting van een login, ${unlinked} niet ` + 'gekoppeld.',
  allHint:
    'Elk account wordt gekoppeld bij de volgende login met het geverifieerde e-mailadres. ' +
    'Koppel partner- en superbeheerders een voor een.',
  relink: 'Ook accounts die al aan deze provider zijn gekoppeld',
  relinkHint: 'Gebruik dit als de gebruikers bij de provider opnieuw zijn aangemaakt.',
  allDone: (count: string) => `Accounts die op een login wachten: ${count}`,
};
