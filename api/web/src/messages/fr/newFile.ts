// Model-translated from ../en, and not reviewed by a native speaker.
export const newFileText = {
  menu: 'Nouveau fichier',
  text: 'Nouveau fichier texte',
  markdown: 'Nouveau fichier Markdown',
  needsOffice: 'Les documents et les classeurs nécessitent un serveur bureautique.',
  readManual: 'Pour en connecter un, lisez «\u00a0Office editing\u00a0» dans le manuel.',
  askAdmin: 'Demandez à un administrateur.',
  untitled: 'Sans titre',
};
