// Model-translated from ../en, and not reviewed by a native speaker.
export const singleSignOnText = {
  title: 'Single Sign-on',
  description: 'Benutzer melden sich beim OpenID-Connect-Anbieter Ihrer Organisation an.',
  ofTenant: (name: string) => `Der OpenID-Connect-Anbieter von ${name}.`,
  provider: 'Identitätsanbieter',
  none:
    'Kein Anbieter eingerichtet. Registrieren Sie die Weiterleitungs-URIs unten bei Ihrem ' +
    'Anbieter und fügen Sie ihn dann hier hinzu.',
  active: 'Aktiv',
  needsDomain: 'E-Mail-Domain fehlt',
  add: 'Anbieter hinzufügen',
  edit: 'Anbieter bearbeiten',
  save: 'Testen und speichern',
  editWarning: 'Eine Änderung meldet alle ab, die über diesen Anbieter angemeldet sind.',
  remove: 'Anbieter entfernen',
  removeWarning:
    'Wer über diesen Anbieter angemeldet ist, wird abgemeldet. Konten und Dateien bleiben ' +
    'erhalten.',
  issuer: 'Aussteller-URL',
  issuerHint: 'Genau wie vom Anbieter angegeben, etwa https://login.example.com.',
  clientId: 'Client-ID',
  secret: 'Client-Secret',
  secretHint: 'Bei einem öffentlichen Client leer lassen.',
  keepSecretHint: 'Leer lassen, um das gespeicherte Secret zu behalten.',
  removeSecret: 'Gespeichertes Secret entfernen',
  groups: 'Gruppen des Anbieters',
  groupModes: {
    off: 'Ignorieren',
    existing: 'Vorhandenen Gruppen beitreten',
    create: 'Fehlende Gruppen erstellen',
  },
  assumeVerified: 'E-Mail-Adressen als bestätigt behandeln',
  assumeVerifiedHint: 'Nur für Anbieter, deren Benutzer ihre Adresse nicht selbst wählen können.',
  advanced: 'Erweitert',
  scope: 'Scopes',
  bearer: 'Benutzer erkennen per',
  bearers: { id_token: 'ID-Token', access_token: 'Zugriffstoken' },
  audience: 'Audience',
  port: 'Weiterleitungsport der Befehlszeile',
  pairs: {
    claims: 'Claim-Namen',
    required_claims: 'Erforderliche Claims',
    authorization_params: 'Autorisierungsparameter',
  },
  pairsHint: 'Ein name=value pro Zeile.',
  domains: 'E-Mail-Domains',
  domainsHint:
    'Für Adressen dieser Domains erfolgt die Anmeldung beim Anbieter. Ein ' +
    'Superadministrator weist die Domains zu.',
  noDomains: 'Keine Domain zugewiesen.',
  editDomains: 'Domains bearbeiten',
  editDomainsHint:
    'Eine pro Zeile. Prüfen Sie, ob sie der Organisation gehören. Wird eine entfernt, ' +
    'werden ihre Benutzer abgemeldet.',
  redirects: 'Weiterleitungs-URIs',
  web: 'Web-App',
  desktop: 'Befehlszeilen-Client',
};

export const signInPolicyText = {
  title: 'Anmelderichtlinie',
  require: 'Single Sign-on vorschreiben',
  requireHint:
    'Nur Administratoren können sich für Notfälle noch mit einem Passwort anmelden. ' +
    'App-Passwörter funktionieren weiter.',
  requireWarning: 'Passwortsitzungen enden jetzt, außer denen von Administratoren und Gästen.',
  unlinked: (count: number, emails: string) =>
    `Konten ohne Zugang, bis Sie sie unter „Benutzer“ verknüpfen (${count}): ${emails}`,
  signOut: 'Auch beim Identitätsanbieter abmelden',
  signOutHint: 'Sonst beendet das Abmelden nur die Sitzung hier.',
};
