// Model-translated from ../en, and not reviewed by a native speaker.
export const outsideText = {
  guests: 'Hay invitados que pueden abrirlo.',
  guestsUpload: 'Los invitados pueden subir archivos aquí.',
  openLink: 'Cualquiera con el enlace puede abrirlo.',
  restrictedLink: 'Se puede abrir con un enlace restringido.',
  comments: 'Los invitados pueden leer los comentarios nuevos.',
  versionsMove:
    'Esta es otra carpeta de equipo. Sus miembros verán también las versiones anteriores.',
  copiesInherit: 'Las copias no conservan restricciones.',
  titles: {
    upload: (subject: string, folder: string) => `¿Subir ${subject} a «${folder}»?`,
    move: (subject: string, folder: string) => `¿Mover ${subject} a «${folder}»?`,
    copy: (subject: string, folder: string) => `¿Copiar ${subject} a «${folder}»?`,
    moveBack: (subject: string) => `¿Devolver ${subject} a su sitio?`,
    restore: (subject: string) => `¿Restaurar ${subject}?`,
  },
  guestBadge: 'Invitados',
  restricted: 'Restringido a determinadas personas',
  restrictedBadge: 'Restringido',
  everyone: 'Todos',
  people: (names: string) => `Personas: ${names}`,
};
