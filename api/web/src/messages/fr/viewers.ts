// Model-translated from ../en, and not reviewed by a native speaker.
export const pdfText = {
  pages: 'Pages',
  pageNumber: 'Numéro de page',
  ofPages: (count: number) => `sur ${count}`,
  zoomIn: 'Zoom avant',
  zoomOut: 'Zoom arrière',
  fitWidth: 'Ajuster à la largeur',
  find: 'Rechercher dans le document',
  previousMatch: 'Résultat précédent',
  nextMatch: 'Résultat suivant',
  match: (number: number, count: number) => `${number} sur ${count}`,
  searching: 'Recherche…',
  noMatches: 'Aucun résultat',
  internalLink: 'Lien interne au document',
  note: 'Note',
  print: 'Imprimer',
  preparing: (done: number, count: number) => `Préparation des pages\u00a0: ${done} sur ${count}`,
  tooLongToPrint: (count: number) => `Téléchargez le fichier pour imprimer plus de ${count} pages.`,
  printFailed: 'Une page n’a pas pu être préparée. Téléchargez le fichier pour l’imprimer.',
  locked: 'Ce PDF nécessite un mot de passe',
  lockedHint: 'Le mot de passe n’est pas envoyé au serveur.',
  password: 'Mot de passe du document',
  wrongPassword: 'Mot de passe incorrect. Réessayez.',
};

export const viewerText = {
  unplayable: 'Ce navigateur ne peut pas lire cette vidéo',
  soundOnly: 'Lire uniquement le son',
  missingTool:
    'Le serveur n’a pas le programme qui convertit ce format. Téléchargez le fichier ou ' +
    'demandez à un administrateur d’installer le programme.',
  brokenLink: 'L’élément lié n’existe pas ou vous n’y avez pas accès.',
  footnotes: 'Notes de bas de page',
  gone: {
    trashed: 'Ce fichier a été placé dans la corbeille.',
    unavailable: 'Ce fichier a été supprimé, ou vous n’y avez plus accès.',
  },
  openTrash: 'Ouvrir la corbeille',
};

export const editorText = {
  edit: 'Modifier',
  text: 'Texte du fichier',
  unsaved: 'Non enregistré',
  saving: 'Enregistrement…',
  saved: 'Enregistré',
  notSaved: (reason: string) => `L’enregistrement du fichier a échoué. ${reason}`,
  unencodable: (character: string, encoding: string) =>
    `L’éditeur ne peut pas écrire «\u00a0${character}\u00a0» dans l’encodage ${encoding}.`,
  saveAsUtf8: 'Enregistrer en UTF-8',
  restoreAndSave: 'Restaurer et enregistrer',
  downloadText: 'Télécharger votre texte',
  conflict:
    'Le fichier a changé pendant votre modification. Votre texte est conservé dans Conflits.',
  compare: 'Comparer les deux versions',
  leaveTitle: 'Enregistrer les modifications\u00a0?',
  leaveWarning: (name: string) =>
    `Vos modifications de «\u00a0${name}\u00a0» ne sont pas enregistrées.`,
  keepEditing: 'Continuer',
  discard: 'Abandonner',
  checkEncoding:
    'L’encodage est une estimation. Si le texte semble incorrect, choisissez-en un autre ' +
    'avant d’écrire.',
  cannotEdit: 'Ce fichier ne peut pas être modifié ici',
  problems: {
    readOnly: 'Vous pouvez le lire, mais pas le modifier.',
    tooLarge: (size: string) => `Il dépasse ${size}. Téléchargez-le pour le modifier.`,
    binary: 'Il contient des données qui ne sont pas du texte. Téléchargez-le pour le modifier.',
    invalid: (encoding: string) =>
      `Certains octets ne sont pas valides dans l’encodage ${encoding} et seraient modifiés à` +
      ' l’enregistrement.',
    unsupported: (encoding: string) =>
      `L’éditeur ne peut pas écrire l’encodage ${encoding}. Téléchargez le fichier pour le ` +
      'modifier.',
    mixedLineEndings:
      'Il mélange plusieurs types de fin de ligne, qui seraient modifiés à l’enregistrement. ' +
      'Téléchargez-le pour le modifier.',
  },
  formatting: 'Mise en forme',
  heading: 'Titre',
  bold: 'Gras',
  italic: 'Italique',
  bullets: 'Liste à puces',
  numbers: 'Liste numérotée',
  quote: 'Citation',
  code: 'Code',
  link: 'Lien',
  outdated: 'Plus à jour',
  inConflict: 'En conflit',
  newer: 'Une version plus récente de ce fichier a été enregistrée.',
  newerBy: (name: string) => `${name} a enregistré une version plus récente de ce fichier.`,
  loadNewer: 'Charger la nouvelle version',
  rival: 'Une autre modification est en conflit avec cette version.',
  rivalBy: (name: string) => `Une modification de ${name} est en conflit avec cette version.`,
  yourText: 'Votre texte',
  lockedHint: 'Vous ne pourrez pas enregistrer avant la fin du verrouillage.',
  openHint: 'Si vous enregistrez tous les deux, il faudra fusionner les modifications.',
};
