// Model-translated from ../en, and not reviewed by a native speaker.
export const linkActionsText = {
  copy: 'Copiar enlace',
  request: 'Solicitar archivos',
  copied: 'Enlace copiado.',
  notCopied: 'El navegador no permitió copiar. Selecciona el enlace y cópialo.',
  change: 'Cambiar acceso',
  audience: 'Quién puede abrir el enlace',
  peopleWithAccess: 'Personas con acceso',
  anyone: 'Cualquiera con el enlace',
  settings: 'Ajustes del enlace',
  all: (count: number) => `Todos los enlaces (${count})`,
  turnedOff: 'El enlace abierto a cualquiera ya no funciona.',
  linkTo: (name: string) => `Enlace a «${name}»`,
  requestIn: (name: string) => `Solicitar archivos para «${name}»`,
  audiences: {
    DOWNLOAD: 'Cualquiera con el enlace puede ver y descargar.',
    VIEW: 'Cualquiera con el enlace puede ver.',
    UPLOAD: 'Cualquiera con el enlace puede añadir archivos, sin ver el contenido de la carpeta.',
  },
  internal: 'Solo pueden abrirlo quienes ya tienen acceso.',
  omitsRestricted:
    'Se omiten los elementos restringidos de esta carpeta y los que el creador del ' +
    'enlace no puede compartir.',
  needsPassword: 'Se necesita la contraseña.',
  needsEmail: 'Hay que confirmar una dirección de correo.',
  expires: (time: string) => `Caduca el ${time}.`,
  visitor: (name?: string | null) => (name ? `Visitante «${name}»` : 'Un visitante'),
  visitorHint: (visitor: string) => `${visitor}: escrito en la página de un enlace, sin verificar`,
  sentBy: 'Enviado por',
  ownFileLinks: 'Los miembros pueden crear enlaces a sus propios archivos',
  ownFileLinksHint:
    'Solo a archivos que añadieron y aún pueden cambiar. Al desactivarlo, esos enlaces ' +
    'dejan de funcionar.',
};
