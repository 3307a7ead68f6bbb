// Model-translated from ../en, and not reviewed by a native speaker.
export const installedText = {
  title: 'Importer depuis une autre application',
  confirm:
    'Rien n’est importé avant votre confirmation. Annulez si cet envoi ne vient pas de vous.',
  files: 'Fichiers à importer',
  leaveOut: (name: string) => `Exclure «\u00a0${name}\u00a0»`,
  destination: 'Choisir un dossier',
  waitsFor: (folder: string) =>
    `L’importation vers «\u00a0${folder}\u00a0» commencera au retour de la connexion.`,
  empty: 'Aucun fichier n’est arrivé',
  gone: 'Ces fichiers ne sont plus en attente ici',
  tooMany: (count: number) =>
    `Une autre application peut envoyer au plus ${count} fichiers à la fois`,
  tooLarge: (size: string) => `Une autre application peut envoyer au plus ${size} à la fois`,
  notStored: 'Cet appareil n’a pas pu enregistrer les fichiers',
  chooseHint: 'Choisissez plutôt les fichiers ici.',
  choose: 'Choisir des fichiers',
  photo: 'Photo',
  note: 'Note',
  preparing: (name: string) => `Préparation de «\u00a0${name}\u00a0»…`,
  ready: (name: string) => `«\u00a0${name}\u00a0» est prêt à être envoyé.`,
  send: 'Envoyer',
  cannotSend: (name: string) =>
    `Ce navigateur ne peut pas envoyer «\u00a0${name}\u00a0» à une autre application.`,
};
