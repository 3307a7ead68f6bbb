// Model-translated from ../en, and not reviewed by a native speaker.
export const offboardingText = {
  action: 'Dar de baja',
  again: 'Repetir',
  title: (name: string) => `Dar de baja a ${name}`,
  hint:
    'El usuario perderá todas sus sesiones y credenciales. El sucesor recibirá sus ' +
    'carpetas de equipo, archivos y carpetas privadas. No se puede deshacer. ' +
    'Los archivos sincronizados seguirán en sus dispositivos si no los borras.',
  successor: 'Sucesor',
  revokeLinks: 'Revocar sus enlaces externos',
  revokeLinksHint: 'Si no, los enlaces seguirán funcionando, también para quien se va.',
  wipe: 'Borrar sus dispositivos',
  wipeHint:
    'Los archivos sincronizados se eliminan cuando cada dispositivo se conecte, aunque ' +
    'haya cerrado sesión. Borra antes los clientes de Nextcloud en Dispositivos: después,' +
    ' el de escritorio ya no se puede borrar.' +
    ' No se borran los dispositivos que usan un token intercambiado ni los que iniciaron' +
    ' sesión después de crearse una copia de seguridad restaurada.' +
    ' Los navegadores también borran las subidas sin enviar.',
  wipesOrdered: (count: string) => `Dispositivos que se borrarán: ${count}`,
  wipeFailed: 'No se pudo ordenar un borrado. Ordénalo en Dispositivos.',
  offboarded: 'De baja',
  preview: {
    sessions: 'Sesiones',
    devices: 'Dispositivos',
    app_passwords: 'Contraseñas de aplicación',
    locks: 'Bloqueos',
    folders: 'Carpetas',
    files: 'Archivos',
    links: 'Enlaces',
  },
  size: 'Tamaño',
  shares: (names: string) => `Carpetas de equipo por traspasar: ${names}.`,
  otherShares: (names: string) =>
    `El sucesor no es miembro de ${names} y tendrá acceso a lo que el usuario posee allí.`,
  overQuota: (size: string) => `El sucesor superará su cuota en ${size}.`,
  incomplete: 'Puede haber más carpetas de equipo o bloqueos que en esta vista previa.',
  running: 'El acceso finalizó. El traspaso continúa aunque cierres esta ventana.',
  done: (name: string) => `El acceso finalizó y ${name} quedó a cargo.`,
  stopped: 'El acceso finalizó, pero el traspaso se interrumpió. Repítelo para continuar.',
  counts: {
    shares: 'Carpetas de equipo',
    folders: 'Carpetas',
    files: 'Archivos',
    conflicts: 'Conflictos abiertos',
    links: 'Enlaces',
    disabled_links: 'Enlaces desactivados para revisión',
    revoked_links: 'Enlaces revocados',
    locks: 'Bloqueos liberados',
    skipped: 'Sin traspasar',
  },
  reason: 'Motivo',
  reasons: {
    no_access: 'Da acceso al sucesor y repite el proceso',
    mirrored_permissions: 'Da acceso al sucesor en el origen del conector y repite el proceso',
    limit_reached: 'Demasiadas entradas de permiso o enlaces',
  },
};

export const belongingsText = {
  title: 'Creado por el usuario',
  action: 'Resultado',
  keep: 'Conservar',
  keepName: (name: string) => `Conservar ${name}`,
  keepHint:
    'Lo que conserves seguirá funcionando para el sucesor. Quien se va puede conocer aún su ' +
    'secreto.',
  keepKind: (name: string, count: string) => `Conservar todo: ${name} (${count})`,
  passwordsEnd: (count: string) =>
    `Otros usuarios que perderán su contraseña: ${count}. Conserva esas contraseñas o ` +
    'restablécelas después.',
  planned: {
    end: 'Finalizará',
    pause: 'Se pausará',
    hand_over: 'Pasará al sucesor',
    review: 'Autor desconocido: revísalo',
  },
  taken: {
    end: 'Finalizado',
    pause: 'En pausa',
    hand_over: 'Traspasado',
    review: 'Autor desconocido: revísalo',
  },
  kinds: {
    device: 'Dispositivo',
    guest: 'Invitado',
    invitation: 'Invitación',
    password: 'Contraseña asignada a otro usuario',
    account: 'Cuenta',
    service_account: 'Cuenta de servicio',
    external_identity: 'Identidad externa',
    api_key: 'Clave de API',
    join_token: 'Token de unión',
    webhook: 'Webhook',
    sink: 'Reenvío de auditoría',
    connector: 'Conector',
    embedding_provider: 'Proveedor de embeddings',
    identity_provider: 'Proveedor de identidad',
    directory_sync: 'Sincronización de directorio',
    link: 'Enlace externo',
    setup_link: 'Enlace de configuración',
    app_password: 'Contraseña de aplicación',
    guest_access: 'Acceso dado a un invitado',
    tenant_deletion: 'Eliminación programada de una organización',
    retention_policy: 'Política de conservación',
    cors_origins: 'Acceso desde otros sitios web',
    mail_server: 'Servidor de correo',
    backup_schedule: 'Programación de copias',
  },
};

export const leaversText = {
  title: 'Bajas',
  description:
    'Las claves, los enlaces y las integraciones se pausan cuando su autor deja de estar ' +
    'activo. Asúmelos o finalízalos.',
  none: 'No hay nada que decidir',
  awaiting: 'Pendientes de baja',
  source: (name: string) => `Creado por ${name}`,
  noSource: 'Su autor es desconocido o está de baja',
  working: 'Aún funciona',
  pausedBadge: 'En pausa hasta que se asuma',
  adopt: 'Asumir',
  willPause: 'Esta persona configuró lo siguiente, que se pausará:',
  adoptFirst: 'Asumirlo para que siga funcionando',
  adoptAll: 'Asumir todo',
  adoptTitle: (name: string) => `¿Asumir «${name}»?`,
  adoptWarning:
    'Lo que asumas funciona bajo tu responsabilidad. Su autor puede conocer aún su ' +
    'secreto o recibir sus datos.',
  end: 'Finalizar',
  endAll: 'Finalizar todo',
  endTitle: (name: string) => `¿Finalizar «${name}»?`,
  endWarning:
    'Las claves, contraseñas, enlaces e invitaciones se revocan definitivamente. Las ' +
    'integraciones se desactivan.',
  pausedProblem: 'Hay credenciales o integraciones en pausa porque su autor ya no está activo.',
  workingProblem: 'Hay credenciales o integraciones que funcionan sin un autor conocido y activo.',
  awaitingProblem: 'Hay usuarios suspendidos o eliminados pendientes de baja.',
};
