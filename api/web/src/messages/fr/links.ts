// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const linksText = {
  title: 'Liens',
  description: 'Les liens permettent d’accéder sans compte à un fichier ou un dossier.',
  empty: 'Aucun lien',
  emptyHint:
    'Sélectionnez un élément, puis Partager et «\u00a0Toute personne ayant le lien\u00a0».',
  emptyFilteredHint: 'Aucun lien n’a cet état.',
  turnedOff: 'Votre organisation a désactivé les liens externes.',
  notAllowed:
    'Pour un lien ouvert à tous, adressez-vous à une personne qui gère le dossier d’équipe.',
  create: 'Créer un lien',
  created: 'Lien créé',
  regenerated: 'Nouvelle adresse',
  edit: 'Modifier le lien',
  link: 'Lien',
  shortLink: 'Lien court',
  copy: 'Copier le lien',
  copyFor: (name: string) => `Copier le lien vers ${name}`,
  showAddress: 'Voir l’adresse',
  passwordReminder: 'Envoyez le mot de passe séparément.',
  deletedItem: 'Élément supprimé',
  hiddenItem: 'Élément inaccessible',
  addressHidden: 'Adresse masquée\u00a0: vous ne pouvez pas lire tout le contenu partagé',
  type: 'Accès des visiteurs',
  types: {
    DOWNLOAD: 'Consulter et télécharger',
    VIEW: 'Consulter seulement',
    UPLOAD: 'Importer seulement',
  },
  typeHints: {
    DOWNLOAD: 'Les visiteurs peuvent parcourir, prévisualiser et télécharger.',
    VIEW:
      'Les visiteurs n’ont pas de bouton de téléchargement et ne voient qu’un aperçu des ' +
      'documents et des photos. Cela n’empêche ni les captures d’écran, ni l’enregistrement ' +
      'du texte, de l’audio, de la vidéo et des images sans copie d’aperçu.',
    UPLOAD:
      'Une zone de dépôt\u00a0: les visiteurs ajoutent des fichiers sans voir le contenu du ' +
      'dossier.',
  },
  statuses: { active: 'Actif', disabled: 'Désactivé', expired: 'Expiré', revoked: 'Révoqué' },
  use: 'Usage',
  expires: 'Expiration',
  finishingHint:
    'La limite est atteinte et aucun nouveau visiteur n’est admis. Les visiteurs déjà ' +
    'comptés peuvent encore ouvrir ce que le lien contenait alors, pendant 8 heures au ' +
    'plus.',
  unchecked: {
    title: (subject: string) => `Partager ${subject} sans vérification\u00a0?`,
    scannedHint:
      'Les règles de contenu ne peuvent pas lire ses pages numérisées. Assurez-vous que des ' +
      'personnes externes peuvent le voir.',
    unreadableHint:
      'Les règles de contenu ne peuvent pas le lire en entier. Assurez-vous que des ' +
      'personnes externes peuvent le voir.',
    share: 'Partager quand même',
    cancelled: 'Le fichier n’a pas été partagé.',
    listHint:
      'Les règles de contenu n’ont pas pu vérifier ces fichiers. Si une règle peut bloquer, ' +
      'les invités et les visiteurs des liens ne les reçoivent qu’après votre confirmation.',
    pending: (path: string) => `${path} (lecture en cours)`,
    incomplete:
      'Tous les fichiers ne sont pas encore vérifiés. Vous recevrez une notification si ' +
      'l’un d’eux est retenu.',
  },
  createdBy: 'Créé par',
  views: (count: number) => plural(count, 'vue', 'vues'),
  downloads: (count: number) => plural(count, 'téléchargement', 'téléchargements'),
  uploads: (count: number) => plural(count, 'import', 'imports'),
  countOf: (count: string, limit: string) => `${count} sur ${limit}`,
  hasPassword: 'Mot de passe',
  hasEmail: 'Code par e-mail',
  hasNetworks: 'Restriction IP',

  password: 'Mot de passe',
  newPassword: 'Nouveau mot de passe',
  passwordRequired: 'Votre organisation en exige un.',
  passwordKept: 'Laissez vide pour garder l’actuel.',
  removePassword: 'Retirer le mot de passe',
  expiresOn: 'Expire après le',
  lifetime: (days: number) => `Au plus ${plural(days, 'jour', 'jours')} après sa création.`,
  page: 'Page',
  customName: 'Titre',
  customNameHint: 'Remplace le nom de l’élément à l’affichage.',
  requestTitleHint: 'Que demandez-vous ? Par exemple : Reçus de mai.',
  question: 'Question',
  questionHint:
    'Facultatif. Les visiteurs doivent y répondre. La réponse figure à côté de leurs fichiers.',
  customMessage: 'Message aux visiteurs',
  allowPreview: 'Autoriser les aperçus',
  showDownloadButton: 'Afficher le bouton Télécharger',
  limits: 'Limites',
  maxViews: 'Vues max.',
  maxDownloads: 'Téléchargements max.',
  maxViewsHint: 'Compte les visiteurs : chacun compte une fois en 8 heures.',
  maxDownloadsHint:
    'Compte par visiteur : un téléchargement par fichier ou archive ZIP. ' +
    'Retélécharger le même fichier dans les 8 heures ne compte généralement pas.',
  maxFiles: 'Fichiers max.',
  maxFileSize: 'Taille max. par fichier',
  extensions: 'Extensions autorisées',
  extensionsHint: 'Par exemple\u00a0: pdf, docx. Vide pour tout autoriser.',
  restrictions: 'Qui peut l’ouvrir',
  networks: 'Adresses IP autorisées',
  networksHint: 'Adresses ou plages, comme 203.0.113.0/24. Vide pour tout autoriser.',
  emails: 'Adresses e-mail autorisées',
  emailsHint:
    'Des adresses, ou @example.com pour un domaine. Les visiteurs confirment la leur par ' +
    'un code.',
  requireEmail: 'Demander une adresse e-mail à chaque visiteur',
  needsMail: 'Un administrateur doit d’abord configurer les e-mails sur le serveur.',
  notifications: 'Notifications',
  notifyAccess: 'À l’ouverture du lien',
  notifyDownload: 'Au téléchargement d’un fichier',
  notifyUpload: 'À l’import d’un fichier',
  notifyAddress: 'Envoyer à',
  notifyAddressHint: 'Par défaut, le créateur du lien.',

  disable: 'Désactiver',
  enable: 'Activer',
  regenerate: 'Remplacer l’adresse',
  regenerateWarning:
    'L’adresse actuelle cessera aussitôt de fonctionner. Les paramètres et le journal sont ' +
    'conservés.',
  revoke: 'Révoquer',
  revokeTitle: 'Révoquer le lien',
  revokeWarning: 'La révocation est définitive. Pour suspendre le lien, désactivez-le.',
  log: 'Journal d’accès',
  logOf: (name: string) => `Journal d’accès de «\u00a0${name}\u00a0»`,
  logEmpty: 'Aucune visite',
  logEmptyHint: 'Tous les accès figurent ici, même refusés.',
  time: 'Date',
  visitor: 'Visiteur',
  otherBrowser: 'Autre navigateur',
  action: 'Action',
  result: 'Résultat',
  times: (count: number) => ` ×${count}`,
  actions: {
    open: 'Ouverture',
    authenticate: 'Déverrouillage',
    request_code: 'Demande de code',
    list: 'Navigation',
    preview: 'Aperçu',
    download: 'Téléchargement',
    upload: 'Import',
  },
  results: {
    ok: 'Autorisé',
    throttled: 'Trop de tentatives',
    ip_not_allowed: 'Adresse IP non autorisée',
    email_not_allowed: 'Adresse e-mail non autorisée',
    email_required: 'Adresse e-mail requise',
    infected: 'Fichier infecté',
    not_checked: 'Fichier non vérifié par les règles de contenu',
    not_scanned: 'Fichier non analysé',
    creator_denied: 'Le créateur n’a plus accès',
  },
};
