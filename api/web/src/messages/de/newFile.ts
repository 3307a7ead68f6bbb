// Model-translated from ../en, and not reviewed by a native speaker.
export const newFileText = {
  menu: 'Neue Datei',
  text: 'Neue Textdatei',
  markdown: 'Neue Markdown-Datei',
  needsOffice: 'Dokumente und Tabellen benötigen einen Office-Server.',
  readManual: 'Die Einrichtung steht im Handbuch unter „Office editing“.',
  askAdmin: 'Fragen Sie einen Administrator.',
  untitled: 'Unbenannt',
};
