// Model-translated from ../en, and not reviewed by a native speaker.
export const retainedText = {
  purged: (person: string) => `Supprimé définitivement par ${person}`,
  moved: (person: string) => `Déplacé vers un autre dossier d’équipe par ${person}`,
  version: (number: number, person: string) => `Version ${number}, supprimée par ${person}`,
  somebody: 'un autre utilisateur',
  restore: (name: string) => `Restaurer ${name}`,
  hint: 'Vous pouvez aussi restaurer ce que d’autres ont supprimé définitivement ou déplacé.',
  purgeWarning: (subject: string) => `Vous allez supprimer ${subject}, toutes versions comprises.`,
  adminsCanRestore:
    'Vous ne pourrez pas annuler cette action. Le propriétaire et les gestionnaires du ' +
    'dossier d’équipe le peuvent en principe, tant que la corbeille est conservée.',
  emptyWarning: 'Cela inclut les copies de secours de ce que d’autres ont supprimé ou déplacé.',
  adminsCanRestoreIn: (places: string) =>
    `Vous ne pourrez pas annuler cette action. Dans ${places}, le propriétaire et les ` +
    'gestionnaires le peuvent en principe, tant que la corbeille est conservée.',
  ofOthers: (items: string) => `D’autres personnes y ont mis ${items}.`,
};
