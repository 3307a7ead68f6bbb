// Model-translated from ../en, and not reviewed by a native speaker.
export const singleSignOnText = {
  title: 'Authentification unique',
  description: 'Permettez la connexion via le fournisseur OpenID Connect de votre organisation.',
  ofTenant: (name: string) => `Le fournisseur OpenID Connect de ${name}.`,
  provider: 'Fournisseur d’identité',
  none:
    'Aucun fournisseur configuré. Déclarez les URI de redirection ci-dessous auprès du ' +
    'vôtre, puis ajoutez-le ici.',
  active: 'Utilisé',
  needsDomain: 'Domaine e-mail requis',
  add: 'Nouveau fournisseur',
  edit: 'Modifier le fournisseur',
  save: 'Tester et enregistrer',
  editWarning: 'Toute modification ferme les sessions ouvertes avec ce fournisseur.',
  remove: 'Retirer le fournisseur',
  removeWarning:
    'Toutes les sessions ouvertes avec ce fournisseur seront fermées. Les comptes et ' +
    'fichiers sont conservés.',
  issuer: 'URL de l’émetteur',
  issuerHint: 'Exactement celle du fournisseur, comme https://login.example.com.',
  clientId: 'ID client',
  secret: 'Secret client',
  secretHint: 'Laissez vide pour un client public.',
  keepSecretHint: 'Laissez vide pour garder le secret enregistré.',
  removeSecret: 'Retirer le secret enregistré',
  groups: 'Groupes du fournisseur',
  groupModes: {
    off: 'Ignorer',
    existing: 'Rejoindre les groupes existants',
    create: 'Créer les groupes manquants',
  },
  assumeVerified: 'Considérer les adresses e-mail comme vérifiées',
  assumeVerifiedHint:
    'Seulement si les utilisateurs du fournisseur ne peuvent pas choisir leur adresse.',
  advanced: 'Avancé',
  scope: 'Portées',
  bearer: 'Identifier les utilisateurs par',
  bearers: { id_token: 'Jeton d’identité', access_token: 'Jeton d’accès' },
  audience: 'Audience',
  port: 'Port de redirection en ligne de commande',
  pairs: {
    claims: 'Noms des claims',
    required_claims: 'Claims requis',
    authorization_params: 'Paramètres d’autorisation',
  },
  pairsHint: 'Une paire nom=valeur par ligne.',
  domains: 'Domaines e-mail',
  domainsHint:
    'Les adresses de ces domaines se connectent via le fournisseur. Un ' +
    'super-administrateur attribue les domaines.',
  noDomains: 'Aucun domaine attribué.',
  editDomains: 'Modifier les domaines',
  editDomainsHint:
    'Un par ligne. Vérifiez qu’ils appartiennent à l’organisation. En retirer un ' +
    'déconnecte ses utilisateurs.',
  redirects: 'URI de redirection',
  web: 'Application web',
  desktop: 'Client en ligne de commande',
};

export const signInPolicyText = {
  title: 'Règles de connexion',
  require: 'Exiger l’authentification unique',
  requireHint:
    'Seuls les administrateurs peuvent encore se connecter par mot de passe, en cas ' +
    'd’urgence. Les mots de passe d’application restent valables.',
  requireWarning:
    'Les sessions par mot de passe prennent fin, sauf celles des administrateurs et des ' +
    'invités.',
  unlinked: (count: number, emails: string) =>
    `Comptes sans accès tant que vous ne les liez pas dans Utilisateurs (${count})\u00a0: ${emails}`,
  signOut: 'Déconnecter aussi du fournisseur d’identité',
  signOutHint: 'Sinon, la déconnexion ne ferme que la session ici.',
};
