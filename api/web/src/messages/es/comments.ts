// Model-translated from ../en, and not reviewed by a native speaker.
export const commentsText = {
  title: 'Comentarios',
  empty: 'Aún no hay comentarios',
  emptyHint: 'Quien puede abrir este archivo ve sus comentarios, salvo los visitantes de enlaces.',
  add: 'Añadir un comentario',
  placeholder: 'Escriba @ para mencionar a alguien',
  submit: 'Comentar',
  reply: 'Responder',
  replyLabel: 'Su respuesta',
  edit: 'Editar',
  editLabel: 'Editar su comentario',
  edited: 'editado',
  delete: 'Eliminar',
  deleteTitle: '¿Eliminar este comentario?',
  deleteWarning: 'No se puede deshacer. Las respuestas se conservan.',
  deleted: 'Este comentario se ha eliminado.',
  resolve: 'Resolver',
  reopen: 'Reabrir',
  resolvedBy: (name: string) => `Resuelto por ${name}`,
  showResolved: (count: number) => `Mostrar resueltos (${count})`,
  hideResolved: 'Ocultar resueltos',
  actionsFor: (name: string) => `Acciones para el comentario de ${name}`,
  copyLink: 'Copiar enlace',
  linkCopied: 'Se ha copiado el enlace.',
  suggestions: 'Personas que mencionar',
  notNotifiedByGuest: (names: string) =>
    `Sin mencionar: ${names}. La persona no puede ver este hilo, o ` +
    'no aparece en el archivo ni en sus comentarios.',
  missing: 'El comentario al que lleva este enlace se ha eliminado.',
  tooLong: 'El comentario es demasiado largo. Divídalo en varios.',
  someone: 'Alguien',
  notNotified: (names: string) =>
    `Sin mencionar: ${names}. La persona no puede ver este hilo, o no es el nombre ` +
    'completo de una sola persona. Escribe @ y elige a alguien.',
};
