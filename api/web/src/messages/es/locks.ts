// Model-translated from ../en, and not reviewed by a native speaker.
export const locksText = {
  openInEditor: 'Abrir en el editor',
  lock: 'Bloquear…',
  lockSubmit: 'Bloquear',
  lockTitle: (name: string) => `Bloquear «${name}»`,
  lockHint: {
    file: 'Los demás podrán abrirlo, pero solo tú podrás modificarlo, moverlo o eliminarlo.',
    folder: 'Los demás podrán abrir su contenido, pero solo tú podrás modificarlo o añadir más.',
  },
  note: 'Nota',
  noteHint: 'Opcional. La ven todos los que tienen acceso.',
  duration: 'Desbloquear automáticamente tras',
  hours: { 1: '1 hora', 8: '8 horas', 24: '1 día', 168: '7 días' },
  unlock: 'Desbloquear',
  breakLock: 'Forzar desbloqueo…',
  breakSubmit: 'Forzar desbloqueo',
  breakTitle: (name: string) => `¿Forzar el desbloqueo de «${name}»?`,
  breakWarning: (holders: string) =>
    `Si hay cambios en curso de ${holders}, es posible que no se puedan guardar.`,
  heldBy: {
    manual: (name: string, until: string) => `Bloqueado por ${name} hasta el ${until}`,
    webdav: (name: string) => `Bloqueado por ${name}, que lo tiene abierto en un programa`,
    editor: (name: string) => `Bloqueado por ${name}, que lo tiene abierto en el editor`,
  },
  hasOpen: (name: string) => `${name} lo tiene abierto`,
  onFolder: (path: string) => `El bloqueo está en la carpeta ${path}.`,
  quoted: (note: string) => `«${note}»`,
};
