// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const overviewText = {
  title: 'Resumen',
  description: 'Lo que requiere tu atención y lo que aún puedes configurar.',
  back: 'Volver a archivos',
  more: 'Más',
  groups: {
    people: 'Personas y acceso',
    content: 'Contenido',
    compliance: 'Cumplimiento',
    system: 'Sistema',
    platform: 'Plataforma',
  },
  attention: 'Requiere atención',
  allWell: 'Nada requiere atención.',
  setup: 'Aún sin configurar',
  setupHint: 'Estos pasos son opcionales.',
  unchecked: 'No se pudo comprobar.',

  clusterDegraded: 'El clúster está degradado.',
  clusterUnavailable: 'El clúster no está disponible.',
  problems: {
    content: 'Puede haber archivos ilegibles.',
    backups: 'Las copias de seguridad requieren atención.',
    key: 'El acceso a la clave de cifrado requiere atención.',
    clock: 'Puede que un reloj esté desajustado.',
    background: 'Fallan tareas en segundo plano.',
    integration: 'Una integración está fallando.',
  },
  lowSpace: (free: string) => `Los discos están casi llenos: quedan ${free}.`,
  quotas: (count: number) =>
    `${plural(count, 'cuota agotada', 'cuotas agotadas')} o a punto de agotarse.`,
  budgets: (count: number) =>
    `${plural(count, 'presupuesto agotado', 'presupuestos agotados')} o a punto de ` + 'agotarse.',
  searchStalled: 'La indexación se detuvo.',
  unreadable: (count: number) =>
    `No se puede buscar en todo el texto de ${plural(count, 'archivo', 'archivos')}.`,
  connectorFailed: (name: string) => `El conector «${name}» falló.`,
  connectorPartial: (name: string) => `El conector «${name}» no sincroniza algunos archivos.`,
  connectorStale: (name: string) =>
    `El conector «${name}» está en pausa. Los permisos importados pueden estar desactualizados.`,
  deletionsHeld: (name: string) => `El conector «${name}» espera que confirmes eliminaciones.`,
  directoryFailed: 'La última sincronización del directorio falló.',
  relinksHeld: 'Hay entradas del directorio con ID nuevos que debes volver a vincular.',
  removalsHeld: 'La sincronización del directorio espera que confirmes bajas.',
  webhookFailing: (name: string) => `El webhook «${name}» no entrega sus eventos.`,
  jobsFailed: (count: number) => `${plural(count, 'tarea fallida', 'tareas fallidas')}.`,
  tenantsDeleted: (count: number) =>
    `${plural(count, 'organización se eliminará', 'organizaciones se eliminarán')} definitivamente.`,
  deletionBlocked: (name: string) => `La eliminación de «${name}» está bloqueada.`,
  tenantsSuspended: (count: number) =>
    `${plural(count, 'organización suspendida', 'organizaciones suspendidas')}.`,

  addSignOn: 'Permite iniciar sesión con tu proveedor de identidad.',
  requireSecondFactor: 'Exige un segundo factor al iniciar sesión con contraseña.',
  addProvider: 'Añade un proveedor de embeddings para buscar por significado.',
  installOcr: 'Instala Tesseract en los nodos para buscar en documentos escaneados.',
  addTenants: 'Añade cada organización que alojes.',
  addNodes: 'Usa al menos tres nodos para tolerar la caída de uno.',
};
