// Model-translated from ../en, and not reviewed by a native speaker.
export const conflictsText = {
  empty: 'Aucun conflit',
  emptyHint:
    'Quand deux personnes modifient un fichier en même temps, comparez leurs versions ici.',
  cause: 'Cause',
  causes: {
    content: 'Modifié à deux endroits à la fois',
    name: 'Deux éléments ont reçu le même nom',
    edit_delete: 'Modifié, mais le fichier a été supprimé ou n’a pas pu être enregistré',
    delete_edit: 'Supprimé sur un appareil, mais modifié sur le serveur',
    move: 'Déplacé sous un nom déjà pris',
  },
  when: 'Date',
  state: 'État',
  open: 'Décision requise',
  copyKept: 'Copie conservée',
  deletedItem: 'Élément supprimé',
  current: 'Version actuelle',
  other: 'Modification en conflit',
  differences: 'Différences',
  noContent: 'Aucun contenu de ce côté.',
  inTrash: 'Le fichier est dans la corbeille.',
  folderInTrash: (folder: string, place: string) =>
    `Le dossier « ${folder} » est dans la corbeille avec ce fichier. Si vous gardez la ` +
    `modification, elle est enregistrée comme copie dans « ${place} ». Pour la garder ` +
    'dans son dossier, restaurez-le d’abord.',
  truncated: 'Seul le début de ces fichiers est comparé.',
  download: (side: string) => `Télécharger\u00a0: ${side}`,
  openHint: 'Le contenu non retenu reste dans l’historique des versions.',
  keepCurrent: 'Garder l’actuelle',
  useOther: 'Utiliser cette version',
  keepBoth: 'Garder les deux',
  resolved: 'Le conflit est résolu.',
  copiedTo: (place: string) => `La modification a été enregistrée comme copie dans « ${place} ».`,
  someone: 'Quelqu’un',
  copyHint: (name: string) =>
    `La modification en conflit a été enregistrée sous «\u00a0${name}\u00a0». Choisir une ` +
    'version ou fusionner place cette copie dans la corbeille.',
  merge: 'Fusionner…',
  mergeTitle: 'Fusionner les deux modifications',
  mergeClean:
    'Les modifications portent sur des lignes différentes. Vérifiez le résultat avant de ' +
    'l’enregistrer.',
  mergeChoose:
    'Certaines modifications se chevauchent. Choisissez quoi conserver à chacun de ces ' +
    'endroits.',
  mergedText: 'Texte fusionné',
  saveMerged: 'Enregistrer le texte fusionné',
  overlap: 'Ce passage a été modifié des deux côtés',
  bothInTurn: 'Les deux, l’un après l’autre',
  linesRemoved: 'Les lignes ont été supprimées.',
  unchangedLines: (count: number) => `${count} lignes inchangées`,
  noBase:
    'La version de départ des deux côtés n’est pas disponible, la fusion est donc ' +
    'impossible. Choisissez un côté ou conservez les deux.',
  changedAgain: 'Le fichier a encore changé. Comparez le texte fusionné à sa dernière version.',
};
