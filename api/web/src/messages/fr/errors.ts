// Model-translated from ../en, and not reviewed by a native speaker.
export const errorsText = {
  withCause: (message: string, englishCause: string) => `${message} (${englishCause})`,
  failed: 'La requête a échoué.',
  invalid: 'Cette valeur n’est pas acceptée.',
  invalidName:
    'Ce nom n’est pas autorisé. Il ne peut pas être vide, très long ou réservé par ' +
    'Windows, finir par une espace ou un point, ni contenir / \\ : * ? " < > |',
  invalidEmail: 'Cette adresse e-mail n’est pas valide.',
  wrongPassword: 'Le mot de passe est incorrect.',
  wrongCode: 'Le code est incorrect ou a déjà servi.',
  fileTooLarge: (limit: string) => `Le fichier dépasse la limite de ${limit}.`,
  caseClash: (name: string) =>
    `«\u00a0${name}\u00a0» existe déjà ici, et les majuscules ne distinguent pas les noms.`,
  contentUnchecked:
    'Les règles de contenu n’ont pas pu vérifier ce fichier. Demandez à la personne qui ' +
    'l’a partagé de le confirmer.',
  contentCheckPending:
    'Les règles de contenu lisent encore les pages numérisées de ce fichier. Réessayez ' +
    'dans un instant.',
  contentNotConfirmed:
    'Les règles de contenu n’ont pas pu vérifier ce fichier. Pour le partager quand même, ' +
    'confirmez-le dans sa fenêtre de partage de l’application web.',
  deleteAtSource:
    'Les autorisations du serveur de fichiers ne vous permettent pas de supprimer ou de ' +
    'déplacer cet élément ici. Faites-le sur le serveur de fichiers, ou demandez à son ' +
    'administrateur.',
  sourceInactive:
    'Cet accès est suspendu, car la personne qui l’a créé n’est plus active. Demandez à ' +
    'un administrateur de le reprendre.',
  codes: {
    PERMISSION_DENIED:
      'Vous n’avez pas l’autorisation requise. Contactez le propriétaire ou un ' +
      'administrateur.',
    KEY_UNAVAILABLE: 'Le serveur n’obtient pas sa clé de chiffrement. Réessayez plus tard.',
    SCOPE_MISSING: 'Votre session ne le permet pas. Contactez un administrateur.',
    AUTHZ_USER_SUSPENDED: 'Votre compte est suspendu. Contactez votre administrateur.',
    OWNER_ONLY: 'Cette action est réservée au propriétaire ou à un administrateur.',
    LINK_NOT_ALLOWED: 'Votre organisation n’autorise pas ce lien.',
    LEGAL_HOLD_BLOCKED_DELETION:
      'Cet élément est sous conservation légale et ne peut pas être supprimé définitivement.',
    RETENTION_BLOCKED_DELETION: 'Une règle de rétention empêche encore sa suppression définitive.',
    NAME_CONFLICT: 'Ce nom existe déjà ici. Choisissez-en un autre.',
    VERSION_CONFLICT: 'Le fichier a été modifié entre-temps. Réglez cela dans Conflits.',
    ALREADY_EXISTS: 'Cet élément existe déjà.',
    ALREADY_RUNNING:
      'Cet élément est verrouillé ou utilisé par une autre opération. Réessayez plus tard.',
    CYCLE: 'Impossible de déplacer ou copier un dossier dans lui-même.',
    EXPIRED: 'Cet élément a expiré ou a été annulé.',
    PRECONDITION_FAILED: 'Cet élément a été modifié entre-temps. Actualisez la page et réessayez.',
    PAYLOAD_TOO_LARGE: 'La taille maximale est dépassée.',
    CHECKSUM_MISMATCH:
      'Le fichier a été modifié ou endommagé pendant l’import. Importez-le de nouveau.',
    RATE_LIMITED: 'Trop de requêtes. Réessayez dans un instant.',
    BUDGET_EXCEEDED:
      'Un budget est épuisé. Attendez sa remise à zéro ou contactez un administrateur.',
  },
};
