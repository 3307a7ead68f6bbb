// Model-translated from ../en, and not reviewed by a native speaker.
export const changesText = {
  progress: (done: string, total: string) => `Terminé\u00a0: ${done} sur ${total}`,
  stopped: (items: string) => `Arrêté. Sans modification\u00a0: ${items}.`,
  unknown: (subject: string) =>
    `Le serveur n’a pas répondu. Vérifiez le résultat pour ${subject} dans la liste.`,
  changedSince: 'Il a été modifié entre-temps et reste donc tel quel.',
  itemOrFolderTrashed: 'Il est dans la corbeille, ou le dossier de destination s’y trouve.',
  nameWasTaken: (subject: string) =>
    `Un nom était pris, il y en a donc un nouveau\u00a0: ${subject}.`,
  notChanged: (items: string) => `Sans modification\u00a0: ${items}`,
  more: (items: string) => `Hors de la liste\u00a0: ${items}`,
  unnamed: 'Un élément de la corbeille',
  undone: (action: string) => `Annulé\u00a0: ${action}`,
  undoneFor: (subject: string) => `Annulé pour ${subject}.`,
  keptUntil: (date: string) => `Conservé jusqu’au ${date}`,
  find: 'Chercher un nom ou un chemin',
  noMatch: 'Rien n’a été trouvé dans la corbeille',
  wholeTrash: 'Afficher toute la corbeille',
  inTrash: (name: string) => `«\u00a0${name}\u00a0» dans la corbeille`,
  purgeWithFolder: 'Ceci ne peut être supprimé définitivement qu’avec son dossier.',
  nothingToPurge: 'La corbeille ne contient rien que vous puissiez supprimer définitivement.',
  undoRestore: 'Annuler cette restauration\u00a0?',
  undoCount: (items: string) => `Retour à l’état d’avant la restauration\u00a0: ${items}.`,
  kept: (items: string) =>
    `Conservé à cause de changements ultérieurs ou de droits manquants\u00a0: ${items}.`,
  earliest: (time: string) => `La date la plus ancienne qui peut être restaurée est ${time}.`,
};
