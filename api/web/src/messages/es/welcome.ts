// Model-translated from ../en, and not reviewed by a native speaker.
export const welcomeText = {
  send: 'Enviar enlace de bienvenida',
  onCreate: 'Dejar que el usuario elija una contraseña',
  onCreateHint:
    'El usuario recibe un correo de bienvenida. Sin servidor de correo, obtienes un ' +
    'enlace para entregárselo.',
  explanation: (email: string) =>
    `Con este enlace, ${email} elige una contraseña. Funciona una vez, durante 7 días, y ` +
    'anula los enlaces anteriores.',
  passOn: 'Mostrar el enlace en vez de enviarlo',
  noMail: 'Este servidor no envía correo, así que debes entregar el enlace tú.',
  createLink: 'Crear enlace',
  queued: (email: string) => `Hay un correo de bienvenida para ${email} en cola.`,
  linkTitle: 'Enlace de bienvenida',
  linkFor: (email: string) => `Enlace para ${email}`,
  linkHint:
    'Quien lo tenga puede definir la contraseña, una vez, en 7 días. Solo se muestra ' + 'ahora.',
  guestLinkHint:
    'Este servidor no envía correo. Da este enlace solo al invitado: define su ' +
    'contraseña, una vez, en 7 días.',
  guestHasPassword:
    'Este servidor no envía correo. Entrega este enlace; el invitado inicia sesión con su ' +
    'contraseña.',
  askAdministrator: (email: string) =>
    `Este servidor no envía correo, y la cuenta de ${email} ya está en uso o contiene lo ` +
    'que otros compartieron. Pide a un administrador que le dé un enlace de bienvenida.',
  signInOff: (email: string) =>
    `${email} aún no puede iniciar sesión. El operador debe activar el ajuste ` +
    'identity.built_in.',
};

export const userImportText = {
  title: 'Importar usuarios',
  file: 'Archivo CSV o de Excel',
  fileHint:
    'Con la columna email y, opcionalmente, name, groups y admin_role. También sirven las ' +
    'exportaciones de Google Workspace y Microsoft 365. Hasta 20 000 filas.',
  welcome: 'Enlaces de bienvenida',
  noWelcome: 'Ahora no',
  byMail: 'Enviarlos por correo a los usuarios',
  byLink: 'Dármelos para entregarlos',
  check: 'Comprobar archivo',
  submit: 'Importar',
  download: 'Descargar resultado',
  checked: 'Aún no ha cambiado nada. Esto es lo que hará la importación.',
  imported: 'La importación ha terminado.',
  someFailed:
    'Las filas con errores se omiten. Puedes corregirlas e importar de nuevo el mismo ' +
    'archivo.',
  saveLinks:
    'Descarga el resultado ahora: contiene los enlaces de bienvenida, que no se volverán ' +
    'a mostrar.',
  deferred: (count: string) =>
    `Correos de bienvenida por encima del límite: ${count}. Importa el archivo de nuevo en ` +
    'una hora para enviarlos.',
  newGroups: (names: string) => `Grupos nuevos: ${names}`,
  groups: (names: string) => `Grupos: ${names}`,
  ignored: (names: string) => `Columnas ignoradas: ${names}`,
  encoding: 'Codificación',
  guessEncoding: 'Deducir',
  assumedEncoding: (name: string) =>
    `El archivo no es Unicode, por lo que se ha deducido su codificación: ${name}. Comprueba ` +
    'los nombres. Si alguno es incorrecto, elige otra codificación o guarda el archivo como ' +
    'UTF-8.',
  more: (count: string) => `Más filas en la descarga: ${count}`,
  rows: 'Filas del archivo',
  line: 'Línea',
  result: 'Resultado',
  results: {
    created: 'Nuevo',
    converted: 'El invitado pasa a usuario',
    updated: 'Modificado',
    unchanged: 'Sin cambios',
    merged: 'Combinado',
    skipped: 'Omitido',
    failed: 'Con error',
  },
  welcomes: {
    mail: 'Correo de bienvenida',
    link: 'Enlace de bienvenida',
    deferred: 'Correo de bienvenida no enviado',
  },
};

export const waitingText = {
  noLink: 'Aún no puede iniciar sesión',
  invited: 'Invitación enviada',
  undelivered: 'Falló el correo de bienvenida',
  delayed: (count: string) =>
    'El correo se está retrasando y puede que los usuarios invitados aún no tengan su ' +
    `enlace. Mensajes que esperan al servidor de correo: ${count}`,
  undeliveredTo: (names: string) =>
    `El correo de bienvenida no se entregó a: ${names}. Corrige la dirección y vuelve a ` +
    'enviarlo, o pasa un enlace.',
  withoutLink: (count: string, names: string) =>
    `Usuarios sin contraseña ni enlace de bienvenida (${count}): ${names}`,
  mailAll: 'Enviar enlaces de bienvenida',
  later:
    'Los usuarios nuevos no podrán iniciar sesión ni recuperar la contraseña hasta que les ' +
    'envíes un enlace de bienvenida.',
};
