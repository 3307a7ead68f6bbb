// Model-translated from ../en, and not reviewed by a native speaker.
export const newFileText = {
  menu: 'Nieuw bestand',
  text: 'Nieuw tekstbestand',
  markdown: 'Nieuw Markdown-bestand',
  needsOffice: 'Voor documenten en spreadsheets is een officeserver nodig.',
  readManual: 'Lees ‘Office editing’ in de handleiding om er een te koppelen.',
  askAdmin: 'Vraag het een beheerder.',
  untitled: 'Naamloos',
};
