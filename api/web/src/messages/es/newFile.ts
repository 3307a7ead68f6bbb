// Model-translated from ../en, and not reviewed by a native speaker.
export const newFileText = {
  menu: 'Nuevo archivo',
  text: 'Nuevo archivo de texto',
  markdown: 'Nuevo archivo Markdown',
  needsOffice: 'Los documentos y las hojas de cálculo necesitan un servidor ofimático.',
  readManual: 'Para conectar uno, lee «Office editing» en el manual.',
  askAdmin: 'Pregunta a un administrador.',
  untitled: 'Sin título',
};
