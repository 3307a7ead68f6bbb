// Model-translated from ../en, and not reviewed by a native speaker.
export const devicesText = {
  title: 'Dispositivos',
  titleOf: (name: string) => `Dispositivos de ${name}`,
  hint:
    'Todos los lugares donde has iniciado sesión. Si pierdes un dispositivo, revócalo o ' +
    'bórralo aquí.',
  none: 'Ningún dispositivo tiene sesión iniciada.',
  kinds: {
    session: 'Sesión',
    app_password: 'Contraseña de aplicación',
    token: 'Token de acceso',
  },
  statuses: {
    active: 'Activo',
    revoked: 'Revocado',
    wipe_pending: 'Borrado pendiente',
    wiped: 'Borrado',
  },
  current: 'Este dispositivo',
  partlyWiped: 'Borrado en parte',
  revoke: 'Revocar',
  revokeTitle: (name: string) => `¿Revocar «${name}»?`,
  revokeWarning:
    'El dispositivo perderá el acceso de inmediato. Conserva sus archivos y puede volver a ' +
    'iniciar sesión.',
  revokeBrowser:
    'El navegador pierde el acceso de inmediato y borra sus archivos sin conexión la próxima ' +
    'vez que abra la app con conexión.',
  revokeCurrent: 'Es el navegador que estás usando. Se cerrará tu sesión.',
  wipe: 'Borrar',
  wipeTitle: (name: string) => `¿Borrar «${name}»?`,
  wipeWarning:
    'El dispositivo perderá el acceso de inmediato y eliminará sus archivos sincronizados ' +
    'cuando vuelva a conectarse. En el servidor no se elimina nada.',
  wipeBrowser: 'El borrado también elimina las subidas que el navegador no haya enviado.',
  keepsUnsent:
    'Los archivos que el servidor no tiene se quedan en el dispositivo y aparecen en el informe.',
  deletesAll:
    'Un cliente de Nextcloud también elimina los cambios que no ha subido. Otros programas ' +
    'ignoran el borrado.',
  cannotWipe: 'No se puede borrar',
  wipeFirst:
    'Un cliente de escritorio de Nextcloud no se puede borrar después. Para eliminar sus ' +
    'archivos, bórralo antes en Dispositivos.',
  missedWipe:
    'El cliente de escritorio de Nextcloud ha cerrado sesión y conserva sus archivos. El ' +
    'borrado solo llega a otros dispositivos con esta contraseña de aplicación.',
  androidWipe: 'La app de Nextcloud para Android solo borra los archivos cuando alguien la abre.',
  otherPasswords: (names: string) =>
    `Estas contraseñas de aplicación siguen funcionando: ${names}. ` +
    'Revoca las que se crearon o guardaron en este dispositivo.',
  acceptLoss: 'Acepto que se pierdan los cambios sin enviar',
  report: 'Informe de borrado',
  reportTitle: (name: string) => `Borrado de «${name}»`,
  removed: 'Archivos eliminados',
  kept: 'Archivos conservados',
  incomplete:
    'No se pudo examinar una carpeta sincronizada, así que pueden quedar más archivos en el ' +
    'dispositivo.',
};
