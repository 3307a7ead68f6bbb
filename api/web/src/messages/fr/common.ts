// Model-translated from ../en, and not reviewed by a native speaker.
export const commonText = {
  product: 'ScaiDrive',
  cancel: 'Annuler',
  close: 'Fermer',
  save: 'Enregistrer',
  create: 'Créer',
  retry: 'Réessayer',
  undo: 'Annuler',
  dismiss: 'Masquer',
  loading: 'Chargement…',
  details: 'Détails',
  showMore: 'Afficher plus',
  more: 'Plus',
  menu: 'Menu',
  notifications: 'Notifications',
  justNow: 'à l’instant',
  you: 'Vous',
  unknownPerson: 'Autre personne',
  loadFailed: 'Chargement impossible',
  requestId: (id: string) => `Requête ${id}`,
  pageTitle: (title: string) => `${title} – ScaiDrive`,
  byteUnits: ['o', 'ko', 'Mo', 'Go', 'To', 'Po'],
  errors: {
    offline: 'Le serveur est injoignable. Vérifiez votre connexion.',
    signedOut: 'Votre session a expiré. Reconnectez-vous pour continuer.',
    unavailable: 'Le serveur est indisponible. Réessayez dans un instant.',
    notFound: 'Cet élément n’existe plus ou vous n’y avez pas accès.',
    trashed: 'Cet élément est dans la corbeille. Restaurez-le d’abord.',
    locked:
      'Cet élément ou une partie de son contenu est verrouillé. Un cadenas dans la liste ' +
      'indique par qui.',
    quotaReserved:
      'Vos envois en cours réservent l’espace. Patientez ou annulez-les dans votre compte.',
    quotaNames: {
      user: 'Votre quota est insuffisant.',
      share: 'Le quota de cet emplacement est insuffisant.',
      group: 'Le quota du groupe propriétaire de ce dossier d’équipe est insuffisant.',
      tenant: 'Le quota de votre organisation est insuffisant.',
      other: 'L’espace est insuffisant.',
    },
    quotaFree: (free: string, limit: string) => `Il reste ${free} sur ${limit}.`,
    quotaTooSmall: 'Demandez-en plus à un administrateur.',
    spaceNeeded: (size: string) => `Il faut ${size}.`,
    quotaOfOwner:
      'Le quota du propriétaire est plein. Demandez-lui de la place, ou à un administrateur.',
    quotaOfSponsor:
      'Le quota de la personne qui vous a invité est plein. Demandez-lui de libérer de la place.',
    quota: 'Libérez de la place ou demandez-en à un administrateur. Votre compte montre le détail.',
    unexpected: 'Une erreur est survenue. Actualisez la page et réessayez.',
  },
};
