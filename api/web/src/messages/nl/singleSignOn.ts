// Model-translated from ../en, and not reviewed by a native speaker.
export const singleSignOnText = {
  title: 'Single sign-on',
  description: 'Laat gebruikers inloggen bij de OpenID Connect-provider van je organisatie.',
  ofTenant: (name: string) => `De OpenID Connect-provider van ${name}.`,
  provider: 'Identiteitsprovider',
  none:
    'Er is geen provider ingesteld. Registreer de redirect-URI’s hieronder bij je provider ' +
    'en voeg die dan hier toe.',
  active: 'In gebruik',
  needsDomain: 'E-maildomein nodig',
  add: 'Provider toevoegen',
  edit: 'Provider bewerken',
  save: 'Testen en opslaan',
  editWarning: 'Bij een wijziging wordt iedereen uitgelogd die via deze provider is ingelogd.',
  remove: 'Provider verwijderen',
  removeWarning:
    'Iedereen die via deze provider is ingelogd, wordt uitgelogd. Accounts en bestanden ' +
    'blijven bestaan.',
  issuer: 'Issuer-URL',
  issuerHint: 'Precies zoals de provider die opgeeft, bijvoorbeeld https://login.example.com.',
  clientId: 'Client-ID',
  secret: 'Clientgeheim',
  secretHint: 'Laat leeg voor een openbare client.',
  keepSecretHint: 'Laat leeg om het opgeslagen geheim te houden.',
  removeSecret: 'Opgeslagen geheim verwijderen',
  groups: 'Groepen van de provider',
  groupModes: {
    off: 'Negeren',
    existing: 'Aan bestaande groepen toevoegen',
    create: 'Ontbrekende groepen maken',
  },
  assumeVerified: 'E-mailadressen als geverifieerd beschouwen',
  assumeVerifiedHint: 'Alleen voor een provider waar gebruikers hun adres niet zelf kunnen kiezen.',
  advanced: 'Geavanceerd',
  scope: 'Scopes',
  bearer: 'Gebruikers herkennen aan',
  bearers: { id_token: 'ID-token', access_token: 'Toegangstoken' },
  audience: 'Audience',
  port: 'Redirectpoort van de opdrachtregel',
  pairs: {
    claims: 'Claimnamen',
    required_claims: 'Vereiste claims',
    authorization_params: 'Autorisatieparameters',
  },
  pairsHint: 'Eén name=value per regel.',
  domains: 'E-maildomeinen',
  domainsHint:
    'Adressen in deze domeinen loggen in bij de provider. Een superbeheerder wijst de ' +
    'domeinen toe.',
  noDomains: 'Er is geen domein toegewezen.',
  editDomains: 'Domeinen bewerken',
  editDomainsHint:
    'Eén per regel. Controleer of ze van de organisatie zijn. Verwijder je er een, dan ' +
    'worden de gebruikers ervan uitgelogd.',
  redirects: 'Redirect-URI’s',
  web: 'Webapp',
  desktop: 'Opdrachtregelclient',
};

export const signInPolicyText = {
  title: 'Inlogbeleid',
  require: 'Single sign-on verplichten',
  requireHint:
    'Alleen beheerders kunnen voor noodgevallen nog met een wachtwoord inloggen. ' +
    'App-wachtwoorden blijven werken.',
  requireWarning: 'Wachtwoordsessies eindigen nu, behalve die van beheerders en gasten.',
  unlinked: (count: number, emails: string) =>
    `Accounts zonder toegang totdat je ze koppelt onder Gebruikers (${count}): ${emails}`,
  signOut: 'Ook uitloggen bij de identiteitsprovider',
  signOutHint: 'Anders beëindigt uitloggen alleen de sessie hier.',
};
