// Model-translated from ../en, and not reviewed by a native speaker.
export const accountLinksText = {
  linkOne: 'Lier au fournisseur',
  linkOneTitle: (name: string) => `Lier ${name} à un fournisseur d’identité`,
  linkAll: 'Tout lier au fournisseur',
  linkAllTitle: 'Lier tous les comptes à un fournisseur d’identité',
  submit: 'Lier',
  provider: 'Fournisseur d’identité',
  subject: 'ID utilisateur chez le fournisseur (facultatif)',
  subjectHint:
    'Laissez vide pour lier ce compte à la prochaine connexion avec son adresse e-mail ' +
    'vérifiée.',
  notLinked: 'Ce compte n’est pas lié.',
  linkedTo: (subject: string, issuer: string) => `Lié à ${subject} sur ${issuer}.`,
  pendingAt: (issuer: string) => `Jusqu’à 14 jours d’attente d’une connexion sur ${issuer}.`,
  cancelPending: 'Annuler la liaison en attente',
  passwords:
    'Les fichiers et autorisations sont conservés. Après la liaison, seuls les ' +
    'administrateurs gardent leur mot de passe.',
  counts: (linked: string, pending: string, unlinked: string) =>
    `Liés\u00a0: ${linked}, en attente de connexion\u00a0: ${pending}, non liés\u00a0: ` +
    `${unlinked}.`,
  allHint:
    'Chaque compte sera lié à la prochaine connexion avec son adresse e-mail vérifiée. ' +
    'Liez les administrateurs de partenaire et les super-administrateurs un par un.',
  relink: 'Inclure les comptes déjà liés à ce fournisseur',
  relinkHint: 'Utile si les utilisateurs ont été recréés chez le fournisseur.',
  allDone: (count: string) => `Comptes en attente de connexion\u00a0: ${count}`,
};
