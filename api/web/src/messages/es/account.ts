// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const accountText = {
  title: 'Cuenta',
  profile: 'Perfil',
  groups: 'Grupos',
  noGroups: 'Ninguno',
  storage: 'Almacenamiento',
  storageHint:
    'Tus archivos cuentan para tu cuota, incluidas sus versiones anteriores y la papelera.',
  shares: 'Uso por espacio',
  share: 'Espacio',
  files: 'Archivos',
  used: 'En uso',
  budgets: 'Presupuestos',
  password: 'Contraseña',
  currentPassword: 'Contraseña actual',
  newPassword: 'Nueva contraseña',
  newPasswordHint: 'Al menos 8 caracteres.',
  repeatPassword: 'Repite la nueva contraseña',
  mismatch: 'Las contraseñas nuevas no coinciden.',
  changePassword: 'Cambiar contraseña',
  passwordChanged: 'Se cambió tu contraseña.',
  noPassword: 'No tienes contraseña. Inicias sesión con un código que recibes por correo.',
  externalPassword: 'El proveedor de identidad de tu organización gestiona tu contraseña.',
  devices: 'Clientes de sincronización',
  devicesHint: 'Equipos que sincronizan tus espacios.',
  noDevices: 'No hay dispositivos',
  noDevicesHint: 'Ejecuta «scaidrive sync» en un equipo y aparecerá aquí.',
  device: 'Dispositivo',
  lastSeen: 'Último acceso',
  sync: 'Sincronización',
  upToDate: 'Al día',
  notSynced: 'Aún sin sincronizar',
  behind: (changes: number) => plural(changes, 'cambio pendiente', 'cambios pendientes'),
  rename: 'Renombrar',
  renameDevice: 'Renombrar dispositivo',
  removeDevice: (name: string) => `¿Quitar «${name}»?`,
  removeWarning:
    'El servidor olvidará su estado de sincronización y sus ajustes, y cerrará su sesión. El ' +
    'dispositivo conserva sus archivos.',
};
