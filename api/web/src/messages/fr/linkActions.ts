// Model-translated from ../en, and not reviewed by a native speaker.
export const linkActionsText = {
  copy: 'Copier le lien',
  request: 'Demander des fichiers',
  copied: 'Lien copié.',
  notCopied: 'Le navigateur n’a pas autorisé la copie. Sélectionnez le lien et copiez-le.',
  change: 'Modifier l’accès',
  audience: 'Qui peut ouvrir le lien',
  peopleWithAccess: 'Personnes ayant accès',
  anyone: 'Toute personne ayant le lien',
  settings: 'Paramètres du lien',
  all: (count: number) => `Tous les liens (${count})`,
  turnedOff: 'Le lien ouvert à tous ne fonctionne plus.',
  linkTo: (name: string) => `Lien vers «\u00a0${name}\u00a0»`,
  requestIn: (name: string) => `Demander des fichiers pour «\u00a0${name}\u00a0»`,
  audiences: {
    DOWNLOAD: 'Toute personne ayant le lien peut consulter et télécharger.',
    VIEW: 'Toute personne ayant le lien peut consulter.',
    UPLOAD:
      'Toute personne ayant le lien peut ajouter des fichiers, sans voir le contenu du ' +
      'dossier.',
  },
  internal: 'Seules les personnes qui ont déjà accès peuvent l’ouvrir.',
  omitsRestricted:
    'Les éléments restreints de ce dossier sont exclus, ainsi que ceux que le ' +
    'créateur du lien ne peut pas partager.',
  needsPassword: 'Le mot de passe est nécessaire.',
  needsEmail: 'Une adresse e-mail doit être confirmée.',
  expires: (time: string) => `Il expire le ${time}.`,
  visitor: (name?: string | null) => (name ? `Visiteur «\u00a0${name}\u00a0»` : 'Un visiteur'),
  visitorHint: (visitor: string) =>
    `${visitor}\u00a0: nom saisi sur la page d’un lien, non vérifié`,
  sentBy: 'Envoyé par',
  ownFileLinks: 'Les membres peuvent créer des liens vers leurs propres fichiers',
  ownFileLinksHint:
    'Seulement vers les fichiers qu’ils ont ajoutés et peuvent encore modifier. Désactiver ' +
    'cette option arrête ces liens.',
};
