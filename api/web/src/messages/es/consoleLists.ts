// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const shareSearchText = {
  search: 'Buscar carpetas de equipo',
  placeholder: 'Nombre o propietario',
  orders: {
    name: 'Nombre, de la A a la Z',
    'name-desc': 'Nombre, de la Z a la A',
    owner: 'Propietario',
    largest: 'Más grandes primero',
    smallest: 'Más pequeños primero',
    newest: 'Más recientes primero',
    oldest: 'Más antiguos primero',
  },
};

export const overrideText = {
  listFiles: (count: number) => `Mostrar ${plural(count, 'archivo', 'archivos')}`,
  listFilesHint:
    'Listar archivos para los que no tienes permiso queda en el registro de auditoría.',
  openLink: 'Abrir como administrador',
  addressHidden: 'Dirección oculta: abrirla queda en el registro de auditoría',
};

export const shareOwnerText = {
  owner: 'Propietario',
  you: 'Tú',
  groupHint: 'Todos los miembros del grupo la gestionan, y cuenta para la cuota del grupo.',
  ownHint: 'La cuota de un grupo solo se aplica si el grupo es el propietario.',
};
