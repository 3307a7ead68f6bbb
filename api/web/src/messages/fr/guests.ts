// Model-translated from ../en, and not reviewed by a native speaker.
export const guestsText = {
  title: 'Invités',
  badge: 'Invité',
  description:
    'Des personnes extérieures à votre organisation. Elles ne voient que ce qui est partagé ' +
    'avec elles.',
  search: 'Rechercher des invités',
  none: 'Aucun invité',
  noneHint: 'Partager un élément avec une adresse e-mail externe crée un invité.',
  sharingOff:
    'Le partage externe est désactivé dans les paramètres. Aucun invité ne peut se ' +
    'connecter ni être invité.',
  sponsor: 'Responsable',
  grants: 'Éléments partagés',
  lastActive: 'Dernière activité',
  expires: 'Expire le',
  statuses: { active: 'Actif', suspended: 'Suspendu', expired: 'Expiré' },
  changeSponsor: 'Changer de responsable',
  sponsorTitle: (name: string) => `Responsable de ${name}`,
  sponsorHint:
    'Les fichiers et requêtes de l’invité comptent dans le quota et les budgets de cet ' +
    'utilisateur.',
  convert: 'Convertir en utilisateur',
  convertTitle: (name: string) => `Convertir ${name} en utilisateur\u00a0?`,
  convertHint:
    'L’utilisateur garde ce qui est partagé, reçoit ses propres fichiers et voit tout ce ' +
    'qui est ouvert à tous. Il est déconnecté, puis se connecte comme les autres ' +
    'utilisateurs. Cette action est irréversible.',
  converted: (name: string) =>
    `${name} figure dans Utilisateurs. Envoyez-lui de là un lien de bienvenue.`,
  remove: 'Retirer',
  removeTitle: (name: string) => `Retirer ${name}\u00a0?`,
  removeWarning:
    'L’invité perd aussitôt tout accès. Ses fichiers et commentaires restent. Pour empêcher ' +
    'une nouvelle invitation de cette adresse, suspendez-le plutôt.',
  limits: 'Limites des invités',
  idleDays: 'Expiration après (jours sans activité)',
  idleHint: 'Un invité expiré perd tout ce qui était partagé avec lui.',
  perSponsor: 'Nouveaux invités par utilisateur et par jour',
  perTenant: 'Nouveaux invités par jour au total',
  accountType: 'Type de compte',
};
