// Model-translated from ../en, and not reviewed by a native speaker.
export const accountLinksText = {
  linkOne: 'Mit Anbieter verknüpfen',
  linkOneTitle: (name: string) => `${name} mit einem Identitätsanbieter verknüpfen`,
  linkAll: 'Alle mit Anbieter verknüpfen',
  linkAllTitle: 'Alle Konten mit einem Identitätsanbieter verknüpfen',
  submit: 'Verknüpfen',
  provider: 'Identitätsanbieter',
  subject: 'Benutzer-ID beim Anbieter (optional)',
  subjectHint:
    'Leer lassen, um die nächste Anmeldung mit der bestätigten E-Mail-Adresse dieses ' +
    'Kontos zu verknüpfen.',
  notLinked: 'Dieses Konto ist nicht verknüpft.',
  linkedTo: (subject: string, issuer: string) => `Verknüpft mit ${subject} bei ${issuer}.`,
  pendingAt: (issuer: string) => `Wartet bis zu 14 Tage auf eine Anmeldung bei ${issuer}.`,
  cancelPending: 'Verknüpfung abbrechen',
  passwords:
    'Dateien und Berechtigungen bleiben erhalten. Nach der Verknüpfung behalten nur ' +
    'Administratoren ihr Passwort.',
  counts: (linked: string, pending: string, unlinked: string) =>
    `${linked} verknüpft, ${pending} mit ausstehender Anmeldung, ${unlinked} nicht ` + 'verknüpft.',
  allHint:
    'Jedes Konto wird bei der nächsten Anmeldung mit seiner bestätigten E-Mail-Adresse ' +
    'verknüpft. Verknüpfen Sie Partner- und Superadministratoren einzeln.',
  relink: 'Bereits mit diesem Anbieter verknüpfte Konten einbeziehen',
  relinkHint: 'Für den Fall, dass die Benutzer beim Anbieter neu angelegt wurden.',
  allDone: (count: string) => `Konten mit ausstehender Anmeldung: ${count}`,
};
