// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const desktopText = {
  gone: 'ScaiDrive no está en ejecución',
  goneHint:
    'Tus archivos siguen en este equipo. Para sincronizarlos, abre ScaiDrive desde tus ' +
    'aplicaciones. Si ya está abierto, haz clic en su icono junto al reloj.',
  locked: 'Abre ScaiDrive desde su icono',
  lockedHint:
    'Para proteger tus archivos, esta página solo funciona si la abre ScaiDrive. Haz clic ' +
    'en su icono junto al reloj o ábrelo desde tus aplicaciones.',
  pause: 'Pausar',
  resume: 'Reanudar',
  webApp: 'Abrir la app web',
  back: 'Atrás',
  showInFolder: 'Ver en la carpeta',
  truncated: 'Esta carpeta tiene más elementos de los que se pueden mostrar aquí.',

  setup: {
    progress: 'Pasos de configuración',
    steps: ['Dirección', 'Acceso', 'Carpetas'],
    welcome: 'Te damos la bienvenida a ScaiDrive',
    welcomeHint: 'Ten tus archivos en este equipo, siempre al día.',
    waiting: 'Inicia sesión para continuar',
    choose: 'Elige qué sincronizar',
    chooseHint: 'Cada una será una carpeta en este equipo. Puedes cambiarlo después.',
    otherAccount: 'Usar otra cuenta',
  },

  signIn: {
    address: 'Dirección del servidor',
    addressExample: 'drive.example.com',
    addressHint: 'La dirección con la que abres ScaiDrive en el navegador.',
    more: 'Más opciones',
    emailHint: 'Solo hace falta si tu organización tiene su propia página de inicio de sesión.',
    withPassword: 'Iniciar sesión con contraseña o como invitado',
    unencrypted: 'Conectar sin cifrado. Confío en esta red.',
    certificate: 'Archivo de certificado',
    certificateHint: 'Usa solo un archivo que te haya dado tu administrador para este servidor.',
    certificateTooLarge: 'Este archivo es demasiado grande para ser un certificado.',
    proxy: 'Ajustes de proxy',
    submit: 'Continuar',
    waiting: 'Inicia sesión en la pestaña que se acaba de abrir y vuelve aquí.',
    open: 'Abrir la página de acceso',
    again: 'Iniciar sesión',
    expired: 'Tu sesión venció',
    hint:
      'Tus archivos siguen en este equipo. La sincronización continuará cuando inicies ' +
      'sesión.',
  },

  status: {
    label: 'Estado de sincronización',
    titles: {
      up_to_date: 'Tus archivos están al día',
      syncing: 'Sincronizando tus archivos',
      paused: 'Sincronización en pausa',
      offline: 'No se puede conectar con el servidor',
      needs_attention: 'Algo requiere tu atención',
    },
    hints: {
      up_to_date: 'Los cambios se sincronizan en cuanto los guardas.',
      syncing: 'Puedes seguir trabajando y cerrar esta página.',
      paused: 'Tus cambios se conservan y se sincronizarán al reanudar.',
      offline: 'Puedes seguir trabajando. Tus cambios se sincronizarán cuando vuelva la conexión.',
      needs_attention: 'Todo lo demás se sigue sincronizando.',
    },
    review: 'Revisar',
  },

  folders: {
    title: 'Carpetas',
    status: {
      up_to_date: 'Al día',
      syncing: 'Sincronizando',
      paused: 'En pausa',
      offline: 'Sin conexión',
      signed_out: 'Sesión cerrada',
      missing: 'No encontrada',
      other_process: 'Sincronizada por otro programa',
      failed: 'Sin sincronizar',
    },
    otherProcess:
      'Un comando scaidrive está sincronizando esta carpeta. Esta app continuará cuando ' +
      'termine.',
    partial: 'Sincronización selectiva',
    open: 'Abrir carpeta',
    pause: 'Pausar esta carpeta',
    resume: 'Reanudar esta carpeta',
    stop: 'Dejar de sincronizar',
    stopTitle: (name: string) => `¿Dejar de sincronizar «${name}»?`,
    stopHint:
      'Los archivos permanecen en este equipo y en el servidor, pero los cambios ya no ' +
      'pasarán de uno a otro.',
    progressOf: (name: string) => `Progreso de ${name}`,
    filesLeft: (count: number) => plural(count, 'archivo pendiente', 'archivos pendientes'),
    delayed: (count: number) =>
      `${plural(count, 'archivo se eliminará', 'archivos se eliminarán')} del servidor en un ` +
      'minuto, si no siguen más:',
    deleteNow: 'Eliminar ahora',
    speed: (size: string) => `${size}/s`,
    timeLeft: (time: string) => `aprox. ${time} más`,
  },

  add: {
    title: 'Añadir carpeta',
    submit: 'Sincronizar',
    location: 'Cambiar ubicación',
    locationOf: (name: string) => `Dónde guardar «${name}»`,
    free: (size: string) => `${size} libres`,
    merge: 'Esta carpeta ya tiene archivos. Se subirán.',
    mergeShared:
      'Esta carpeta ya tiene archivos. Se subirán y los verán los demás miembros de ' +
      'la carpeta de equipo.',
    empty: 'Nada que añadir',
    emptyHint: 'Aquí aparecen tus carpetas de equipo y los elementos que otros comparten contigo.',
    sharedBy: (name: string) => `Compartido por ${name}`,
    shared: 'Compartido contigo',
    singleFile: 'Solo se sincroniza este archivo. Tendrá su propia carpeta.',
  },

  selection: {
    open: 'Elegir carpetas',
    title: (name: string) => `Carpetas para sincronizar en «${name}»`,
    hint: 'Las carpetas sin marcar permanecen en el servidor y no se sincronizan.',
    removed:
      'Las carpetas desmarcadas se quitan de este equipo. Los archivos con cambios sin ' +
      'sincronizar permanecen aquí.',
    expand: (name: string) => `Carpetas en ${name}`,
    empty: 'Aquí no hay carpetas.',
    size: (selected: string, total: string) => `Selección: ${selected} de ${total}`,
    leftOut: (count: number) => plural(count, 'elemento excluido', 'elementos excluidos'),
    include: 'Resincronizar',
    only: (paths: string[]) => `Sincronizar solo ${paths.join(', ')}`,
  },

  chooser: {
    up: 'Subir un nivel',
    location: 'Ubicación',
    home: 'Inicio',
    computer: 'Equipo',
    places: 'Lugares',
    name: 'Nombre de carpeta',
    result: (path: string) => `Tus archivos estarán en ${path}`,
    badName: 'Escribe un nombre sin barras.',
    submit: 'Usar esta carpeta',
  },

  link: {
    title: 'Copiar un enlace',
    titleOf: (name: string) => `Enlace a «${name}»`,
    copy: 'Copiar enlace',
    copyOf: (name: string) => `Copiar un enlace a ${name}`,
    label: 'Enlace',
    filter: 'Buscar en esta carpeta',
    empty: 'Aquí no hay nada.',
    expires: (time: string) => `Válido hasta el ${time}.`,
    audience: 'Quién puede abrirlo',
    members: 'Quienes ya tienen acceso',
    membersHint: 'Deben iniciar sesión para abrirlo.',
    anyone: 'Cualquiera con el enlace',
    restricted:
      'Este enlace tiene restricciones porque el elemento ya tiene un enlace restringido. ' +
      'Cámbialo en la aplicación web.',
    anyoneHint: 'Podrá verlo y descargarlo. Puedes revocar el enlace en la app web.',
  },

  activity: {
    title: 'Actividad',
    recent: 'Actividad reciente',
    all: 'Ver todo',
    empty: 'Aún no hay actividad',
    emptyHint: 'Guarda un archivo en una carpeta sincronizada y aparecerá aquí.',
    kinds: {
      uploaded: 'Subido',
      downloaded: 'Descargado',
      moved: 'Movido o renombrado',
      deleted_locally: 'Eliminado de este equipo',
      deleted_on_server: 'Movido a la papelera',
    },
  },

  incomingMove: {
    one: (name: string, to: string) => `«${name}» se movió a «${to}». ¿Enviar allí tus cambios?`,
    several: (count: number, to: string) =>
      `Se movieron ${plural(count, 'elemento', 'elementos')} a «${to}». ¿Enviar allí tus cambios?`,
    hint: (from: string) =>
      `Otra persona hizo el traslado antes de que se enviaran tus cambios, y ahora llegarían a nuevos lectores. También puedes conservarlos en «${from}» como elementos nuevos. El traslado se mantiene en ambos casos.`,
    gaining: 'Verían tus cambios',
    owner: (to: string) => `«${to}» tiene otro propietario, que controlaría tus cambios.`,
    uncertain: 'Otras personas podrían ver tus cambios.',
    allow: 'Enviar mis cambios',
    undo: 'Conservarlos en la carpeta anterior',
  },
  moveQuestion: {
    one: (name: string, to: string) => `¿Mover «${name}» a «${to}»?`,
    several: (count: number, to: string) =>
      `¿Mover ${plural(count, 'elemento', 'elementos')} a «${to}»?`,
    hint: (from: string) =>
      `El traslado desde «${from}» solo se ha hecho en este equipo. ` +
      `Tus otros archivos se siguen sincronizando.`,
    gaining: 'Obtendrían acceso',
    endsLinks: 'El destino está restringido, así que se desactivarán los enlaces a lo que muevas.',
    losing: 'Perderían el acceso',
    people: (folder: string) => `Personas con acceso a «${folder}»`,
    more: (count: number) => `y ${plural(count, 'persona', 'personas')} más`,
    guests: 'Esto incluye a invitados de fuera de tu organización.',
    links: (folder: string) => `Personas con un enlace a «${folder}»`,
    owner: (to: string) => `«${to}» tiene otro propietario, que controlaría lo que muevas allí.`,
    uncertain: 'Otras personas pueden obtener o perder el acceso.',
    allow: 'Mover de todos modos',
    undo: 'Devolver a su sitio',
  },
  attention: {
    title: 'Requiere atención',
    empty: 'Nada requiere tu atención',
    emptyHint: 'Si un archivo no se puede sincronizar, aquí decides qué hacer.',

    missing: (name: string) => `No se encuentra «${name}»`,
    missingHint: (path: string) =>
      `Estaba en ${path}. Si está en un disco, conéctalo. Si la moviste o renombraste, ` +
      'indica dónde está. No se eliminó nada en el servidor.',
    locate: 'Buscar carpeta',
    locateTitle: (name: string) => `¿Dónde está ahora «${name}»?`,
    failed: (name: string) => `«${name}» no se sincroniza`,
    notices: 'Mensajes',
    retrying: 'Reintentando…',

    deletions: (count: number, name: string) =>
      count > 0
        ? `${plural(count, 'archivo desapareció', 'archivos desaparecieron')} de «${name}»`
        : `Desaparecieron carpetas de «${name}»`,
    deletionsHint:
      'Por si fue un accidente, no se eliminó nada en el servidor. Esto falta en este equipo:',
    diskMissing: 'Parece que hay un disco desconectado. Conéctalo para seguir sincronizando.',
    andMore: 'y más',
    restore: 'Restaurar archivos',
    restoring: 'Se están restaurando los archivos.',
    delete: 'Eliminar para todos',
    deleteTitle: (count: number) =>
      `¿Eliminar ${count > 0 ? plural(count, 'archivo', 'archivos') : 'estas carpetas'} para ` +
      'todos?',
    deleteHint:
      'Los elementos desaparecerán de todos los equipos que los sincronizan. Puedes ' +
      'restaurarlos desde la papelera de la app web.',

    conflicts: (count: number, name: string) =>
      `${plural(count, 'conflicto', 'conflictos')} en «${name}»`,
    conflictsHint:
      'Un archivo se modificó en dos lugares a la vez, así que el último cambio se guardó ' +
      'como copia. Revisa ambos y elige qué conservar.',
    keepOwn: { copy: 'Conservar la mía', original: 'Conservar la otra', both: 'Conservar ambas' },
    keep: {
      original: 'Conservar el original',
      copy: 'Conservar la copia',
      both: 'Conservar ambos',
    },

    skipped: (count: number, name: string) =>
      `${plural(count, 'elemento omitido', 'elementos omitidos')} en «${name}»`,
    skippedHint: 'No se sincronizan. Si ignoras uno, se queda donde está.',
    rename: 'Renombrar',
    renameTitle: (name: string) => `Renombrar «${name}»`,
    newName: 'Nuevo nombre',
    ignore: 'Ignorar',
  },

  settings: {
    title: 'Ajustes',
    general: 'General',
    startAtLogin: 'Abrir ScaiDrive al iniciar sesión en este equipo',
    inbox: 'Avisarme de elementos compartidos, menciones y solicitudes',
    version: (version: string) => `ScaiDrive ${version}`,
    quit: 'Salir de ScaiDrive',
    quitTitle: '¿Salir de ScaiDrive?',
    quitHint: 'Tus archivos no se sincronizarán hasta que vuelvas a abrir ScaiDrive.',
    signOutTitle: '¿Cerrar sesión?',
    signOutHint:
      'La sincronización se detiene hasta que vuelvas a iniciar sesión. Tus archivos ' +
      'permanecen en este equipo.',
    network: 'Red',
    networkHint:
      'Los límites se aplican al conjunto de carpetas. Déjalos vacíos para usar la velocidad ' +
      'máxima.',
    upload: 'Límite de subida (kB/s)',
    download: 'Límite de descarga (kB/s)',
    proxy: 'Proxy',
    proxyModes: {
      system: 'Usar el proxy de este equipo',
      none: 'Sin proxy',
      manual: 'Usar este proxy',
    },
    proxyAddress: 'Dirección del proxy',
    proxyExample: 'http://proxy.example.com:3128',
  },
};
