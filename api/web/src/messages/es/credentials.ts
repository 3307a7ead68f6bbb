// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const credentialsText = {
  access: 'Acceso',
  lastUsed: 'Último uso',
  expires: 'Vence',
  expiresHint: 'Déjalo vacío para conservarla hasta que la revoques.',
  expired: 'Vencida',
  levels: {
    'files:read': 'Leer archivos',
    'files:read files:write': 'Leer y modificar archivos',
    'files:read files:write tenant:admin': 'Archivos y administración',
    'tenant:admin': 'Solo administración',
    'tenant:provision': 'Solo aprovisionamiento SCIM',
  },
  actingForUsers: (access: string) => `${access}, para los usuarios de un grupo`,
  folder: {
    limit: 'Limitar a una carpeta',
    hint: 'No tendrá acceso a nada fuera de esa carpeta.',
    only: (name: string) => `Solo «${name}»`,
    choose: 'Abre la carpeta de equipo o la carpeta a la que puede acceder.',
    gone: 'Su carpeta se eliminó o ya no es accesible.',
  },
  accountAccess: 'Igual que la cuenta de servicio',
  username: 'Nombre de usuario',
  shownOnce: 'Cópiala ahora. No se volverá a mostrar.',
  revoke: 'Revocar',
  revokeName: (name: string) => `Revocar ${name}`,
  revokeTitle: (name: string) => `¿Revocar «${name}»?`,
  revokeWarning: 'Los programas que la usan perderán el acceso de inmediato. No se puede deshacer.',
  appPasswords: {
    title: 'Contraseñas de aplicación',
    titleOf: (name: string) => `Contraseñas de aplicación de ${name}`,
    description: 'Para clientes WebDAV, apps móviles y scripts. Crea una por dispositivo.',
    add: 'Crear contraseña',
    secret: 'Contraseña de aplicación',
    none: 'No hay contraseñas de aplicación',
  },
  keys: {
    title: 'Claves de API',
    titleOf: (name: string) => `Claves de API de ${name}`,
    add: 'Crear clave',
    secret: 'Clave de API',
    none: 'No hay claves de API',
  },
  accounts: {
    title: 'Cuentas de servicio',
    description:
      'Cuentas para programas. Añádelas a carpetas de equipo y grupos como si fueran usuarios.',
    account: 'Cuenta de servicio',
    add: 'Añadir cuenta de servicio',
    edit: 'Editar cuenta de servicio',
    none: 'No hay cuentas de servicio',
    noneHint:
      'Añade una por integración, como las copias de seguridad o el aprovisionamiento SCIM.',
    keyCount: (count: number) => plural(count, 'clave', 'claves'),
    suspended: 'Suspendida',
    actForUsers: 'Actuar en nombre de usuarios',
    actForUsersHint:
      'Obtiene tokens para los usuarios de un grupo, pero nunca para un administrador.',
    issuer: 'Proveedor de identidad (opcional)',
    issuerHint: 'Su URL de emisor. Los tokens que emita para el sujeto actúan como esta cuenta.',
    subject: 'Sujeto',
    deleteWarning:
      'Se revocarán sus claves y saldrá de sus grupos y carpetas de equipo. Sus ' +
      'archivos se conservan.',
  },
};
