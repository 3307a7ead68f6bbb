// Model-translated from ../en, and not reviewed by a native speaker.
const NEXTCLOUD_DESKTOP = [
  'Instala el cliente de escritorio de Nextcloud desde nextcloud.com/install.',
  'Elige «Iniciar sesión» y escribe la dirección del servidor.',
  'Inicia sesión en la ventana del navegador que se abre y concede el acceso.',
];

export const connectText = {
  title: 'Conectar dispositivo',
  description: 'Usa tus archivos desde un equipo, teléfono o tableta.',
  platform: 'Plataforma',
  platforms: { windows: 'Windows', macos: 'macOS', linux: 'Linux', phone: 'Teléfono o tableta' },
  notEncrypted:
    'Este servidor no usa HTTPS. Las contraseñas viajan sin cifrar y Windows no lo conecta ' +
    'como unidad de red.',
  serverAddress: 'Dirección del servidor',
  sync: 'Sincronizar una carpeta',
  syncHint: 'Tus archivos están en el equipo, disponibles sin conexión.',
  app: 'Usar la app',
  appHint: 'Explora, sube y guarda archivos para usarlos sin conexión.',
  download: 'Descargar la app de Nextcloud',
  downloadFor: (system: string) => `Descargar para ${system}`,
  version: (version: string, size: string) => `Versión ${version}, ${size}`,
  installSteps: [
    'Abre el archivo descargado para instalar la app.',
    'Inicia ScaiDrive y escribe la dirección del servidor.',
    'Inicia sesión en la ventana del navegador que se abre.',
  ],
  otherSystems: 'Otros sistemas:',
  askAdministrator:
    'Este servidor aún no tiene instalador para este sistema. Pídeselo a tu administrador.',
  askOperator:
    'Este servidor aún no tiene instalador para este sistema. Pídeselo al operador del servidor.',
  addInstaller:
    'Este servidor aún no tiene instalador para este sistema. Añade uno para ofrecerlo aquí a ' +
    'todos.',
  build: 'Comando para compilarlo',
  buildHint: 'Ejecuta esto en la carpeta del código fuente. El instalador queda en target/dist.',
  directory: 'Carpeta de instaladores',
  directoryHint: 'Copia el instalador en esta carpeta en cada nodo. No hace falta reiniciar.',
  nextcloudInstead: 'Usar la app de Nextcloud en su lugar',
  cameraUpload: 'Subir fotos automáticamente con la app de Nextcloud',
  install: 'Instalar la app',
  installed: 'La app está instalada en este dispositivo.',
  openOnPhone: 'Abre la dirección del servidor en el navegador de tu teléfono e inicia sesión.',
  installOnAndroid:
    'En Android, abre el menú del navegador y elige «Instalar aplicación» o «Añadir a pantalla ' +
    'de inicio».',
  installOnApple:
    'En un iPhone o iPad, toca Compartir en Safari y luego «Añadir a pantalla de inicio».',
  syncSteps: {
    windows: NEXTCLOUD_DESKTOP,
    macos: NEXTCLOUD_DESKTOP,
    linux: NEXTCLOUD_DESKTOP,
    phone: [
      'Instala la app de Nextcloud desde Google Play, F-Droid o App Store.',
      'Elige «Iniciar sesión» y escribe la dirección del servidor.',
      'Inicia sesión en la página que se abre y concede el acceso.',
    ],
  },
  drive: 'Abrir como unidad de red',
  driveHint: 'Los archivos permanecen en el servidor y se abren por WebDAV.',
  driveSteps: {
    windows: [
      'En el Explorador de archivos, haz clic derecho en «Este equipo» y elige «Conectar a ' +
        'unidad de red».',
      'Escribe la dirección WebDAV como carpeta.',
      'Inicia sesión con tu nombre de usuario y una contraseña de aplicación.',
    ],
    macos: [
      'En el Finder, elige Ir y luego «Conectarse al servidor».',
      'Escribe la dirección WebDAV.',
      'Inicia sesión como usuario registrado, con tu nombre de usuario y una contraseña de ' +
        'aplicación.',
    ],
    linux: [
      'En tu gestor de archivos, elige «Otras ubicaciones» o «Red».',
      'Escribe la dirección WebDAV. En Dolphin, añade «web» delante.',
      'Inicia sesión con tu nombre de usuario y una contraseña de aplicación.',
    ],
    phone: [
      'En una app compatible con WebDAV, añade un servidor.',
      'Escribe la dirección WebDAV.',
      'Inicia sesión con tu nombre de usuario y una contraseña de aplicación.',
    ],
  },
  webdavAddress: 'Dirección WebDAV',
  userName: 'Nombre de usuario',
  appPassword: 'Contraseña de aplicación',
  appPasswordHint: 'Solo se muestra ahora. Puedes revocarla en la página de tu cuenta.',
  createPassword: 'Crear contraseña de aplicación',
  passwordName: (platform: string) => `Unidad de red (${platform})`,
  cli: 'Sincronizar por línea de comandos',
  cliHint: 'El cliente scaidrive solo transfiere las partes modificadas de los archivos grandes.',
  commands: 'Comandos',
  commandsHint:
    'Reemplaza SHARE por el nombre de una carpeta de equipo. La sincronización se ' +
    'reanuda en cada inicio de sesión.',
};
