// Model-translated from ../en, and not reviewed by a native speaker.
export const errorsText = {
  withCause: (message: string, englishCause: string) => `${message} (${englishCause})`,
  failed: 'La solicitud falló.',
  invalid: 'Este valor no se admite.',
  invalidName:
    'Este nombre no se permite. No puede estar vacío, ser muy largo, estar reservado por ' +
    'Windows, terminar en espacio o punto ni contener / \\ : * ? " < > |',
  invalidEmail: 'Esta dirección de correo no es válida.',
  wrongPassword: 'La contraseña es incorrecta.',
  wrongCode: 'El código es incorrecto o ya se usó.',
  fileTooLarge: (limit: string) => `El archivo supera el límite de ${limit}.`,
  caseClash: (name: string) =>
    `«${name}» ya existe aquí, y las mayúsculas no distinguen los nombres.`,
  contentUnchecked:
    'Las reglas de contenido no pudieron comprobar este archivo. Pide a quien lo ' +
    'compartió que lo confirme.',
  contentCheckPending:
    'Las reglas de contenido aún están leyendo las páginas escaneadas de este archivo. ' +
    'Inténtalo de nuevo en breve.',
  contentNotConfirmed:
    'Las reglas de contenido no pudieron comprobar este archivo. Para compartirlo de ' +
    'todos modos, confírmalo en su diálogo de compartir de la aplicación web.',
  deleteAtSource:
    'Los permisos del servidor de archivos no te permiten eliminar ni mover esto aquí. Hazlo ' +
    'en el servidor de archivos o pídeselo a su administrador.',
  sourceInactive:
    'Este acceso está en pausa porque quien lo creó ya no está activo. Pide a un ' +
    'administrador que lo asuma.',
  codes: {
    PERMISSION_DENIED:
      'No tienes permiso para hacer esto. Consulta al propietario o a un administrador.',
    KEY_UNAVAILABLE: 'El servidor no puede obtener su clave de cifrado. Inténtalo más tarde.',
    SCOPE_MISSING: 'Tu sesión no lo permite. Consulta a un administrador.',
    AUTHZ_USER_SUSPENDED: 'Tu cuenta está suspendida. Consulta a tu administrador.',
    OWNER_ONLY: 'Solo puede hacerlo el propietario o un administrador.',
    LINK_NOT_ALLOWED: 'Tu organización no permite este enlace.',
    LEGAL_HOLD_BLOCKED_DELETION:
      'Está bajo retención legal y no se puede eliminar definitivamente.',
    RETENTION_BLOCKED_DELETION:
      'Una política de conservación aún impide su eliminación definitiva.',
    NAME_CONFLICT: 'Este nombre ya existe aquí. Elige otro.',
    VERSION_CONFLICT: 'El archivo cambió mientras tanto. Resuélvelo en Conflictos.',
    ALREADY_EXISTS: 'Ya existe.',
    ALREADY_RUNNING: 'El elemento está bloqueado o lo usa otra operación. Reinténtalo más tarde.',
    CYCLE: 'No se puede mover ni copiar una carpeta dentro de sí misma.',
    EXPIRED: 'Venció o se canceló.',
    PRECONDITION_FAILED: 'Hubo cambios mientras tanto. Recarga la página y reinténtalo.',
    PAYLOAD_TOO_LARGE: 'Supera el límite de tamaño.',
    CHECKSUM_MISMATCH: 'El archivo cambió o se dañó durante la subida. Vuelve a subirlo.',
    RATE_LIMITED: 'Demasiadas solicitudes. Espera un momento y reinténtalo.',
    BUDGET_EXCEEDED:
      'Se agotó un presupuesto. Espera a que se reinicie o consulta a un administrador.',
  },
};
