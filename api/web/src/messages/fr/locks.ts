// Model-translated from ../en, and not reviewed by a native speaker.
export const locksText = {
  openInEditor: 'Ouvrir dans l’éditeur',
  lock: 'Verrouiller…',
  lockSubmit: 'Verrouiller',
  lockTitle: (name: string) => `Verrouiller «\u00a0${name}\u00a0»`,
  lockHint: {
    file: 'Les autres pourront l’ouvrir, mais pas le modifier, le déplacer ni le supprimer.',
    folder: 'Les autres pourront ouvrir son contenu, sans rien y ajouter ni modifier.',
  },
  note: 'Note',
  noteHint: 'Facultative. Visible de toute personne ayant accès.',
  duration: 'Déverrouiller automatiquement après',
  hours: { 1: '1 heure', 8: '8 heures', 24: '1 jour', 168: '7 jours' },
  unlock: 'Déverrouiller',
  breakLock: 'Forcer le verrou…',
  breakSubmit: 'Forcer le verrou',
  breakTitle: (name: string) => `Forcer le verrou de «\u00a0${name}\u00a0»\u00a0?`,
  breakWarning: (holders: string) =>
    `Les éventuelles modifications en cours de ${holders} risquent de ne pas pouvoir être ` +
    'enregistrées.',
  heldBy: {
    manual: (name: string, until: string) => `Verrouillé par ${name} jusqu’au ${until}`,
    webdav: (name: string) => `Verrouillé par ${name}, qui l’a ouvert dans un programme`,
    editor: (name: string) => `Verrouillé par ${name}, qui l’a ouvert dans l’éditeur`,
  },
  hasOpen: (name: string) => `Ouvert par ${name}`,
  onFolder: (path: string) => `Le verrou porte sur le dossier ${path}.`,
  quoted: (note: string) => `«\u00a0${note}\u00a0»`,
};
