// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const credentialsText = {
  access: 'Accès',
  lastUsed: 'Dernier usage',
  expires: 'Expiration',
  expiresHint: 'Laissez vide pour un accès valable jusqu’à sa révocation.',
  expired: 'Expiré',
  levels: {
    'files:read': 'Lire les fichiers',
    'files:read files:write': 'Lire et modifier les fichiers',
    'files:read files:write tenant:admin': 'Fichiers et administration',
    'tenant:admin': 'Administration seule',
    'tenant:provision': 'Provisionnement SCIM seul',
  },
  actingForUsers: (access: string) => `${access}, pour les utilisateurs d’un groupe`,
  folder: {
    limit: 'Limiter à un dossier',
    hint: 'Il n’accède alors à rien en dehors de ce dossier.',
    only: (name: string) => `Uniquement «\u00a0${name}\u00a0»`,
    choose: 'Ouvrez le dossier d’équipe ou le dossier auquel il peut accéder.',
    gone: 'Son dossier est supprimé ou n’est plus accessible.',
  },
  accountAccess: 'Comme le compte de service',
  username: 'Nom d’utilisateur',
  shownOnce: 'Copiez cette valeur maintenant. Elle ne sera plus affichée.',
  revoke: 'Révoquer',
  revokeName: (name: string) => `Révoquer ${name}`,
  revokeTitle: (name: string) => `Révoquer «\u00a0${name}\u00a0»\u00a0?`,
  revokeWarning:
    'Les programmes qui l’utilisent perdront aussitôt l’accès. Cette action est ' + 'irréversible.',
  appPasswords: {
    title: 'Mots de passe d’application',
    titleOf: (name: string) => `Mots de passe d’application de ${name}`,
    description:
      'Pour les clients WebDAV, applications mobiles et scripts. Créez-en un par appareil.',
    add: 'Créer un mot de passe',
    secret: 'Mot de passe d’application',
    none: 'Aucun mot de passe d’application',
  },
  keys: {
    title: 'Clés d’API',
    titleOf: (name: string) => `Clés d’API de ${name}`,
    add: 'Créer une clé',
    secret: 'Clé d’API',
    none: 'Aucune clé d’API',
  },
  accounts: {
    title: 'Comptes de service',
    description:
      'Des comptes pour les programmes. Ajoutez-les aux dossiers d’équipe et groupes comme des ' +
      'utilisateurs.',
    account: 'Compte de service',
    add: 'Nouveau compte de service',
    edit: 'Modifier le compte de service',
    none: 'Aucun compte de service',
    noneHint: 'Ajoutez-en un par intégration, comme une sauvegarde ou le provisionnement SCIM.',
    keyCount: (count: number) => plural(count, 'clé', 'clés'),
    suspended: 'Suspendu',
    actForUsers: 'Agir pour des utilisateurs',
    actForUsersHint:
      'Il obtient des jetons pour les membres d’un groupe, jamais pour un administrateur.',
    issuer: 'Fournisseur d’identité (facultatif)',
    issuerHint: 'Son URL d’émetteur. Les jetons émis pour le sujet agissent au nom de ce compte.',
    subject: 'Sujet',
    deleteWarning:
      'Ses clés seront révoquées et ses appartenances supprimées. Ses fichiers sont ' +
      'conservés.',
  },
};
