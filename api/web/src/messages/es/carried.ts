// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const carriedText = {
  title: 'Restricciones trasladadas',
  description:
    'Estos elementos recibieron las restricciones de otro, por lo que puede que algunos miembros no los vean.',
  selection: 'Selección',
  path: 'Ruta',
  reason: 'Motivo',
  from: 'Origen',
  since: 'Desde',
  hasOtherEntries: 'Puede tener otras entradas',
  cannotRelease:
    'Para liberar un elemento que no puedes seleccionar, pídeselo a un gestor de la carpeta de equipo.',
  selectGuesses: 'Seleccionar todas las suposiciones',
  noGuesses: 'No hay suposiciones que puedas liberar en bloque.',
  release: 'Liberar…',
  releaseSubmit: 'Liberar',
  releaseTitle: (count: number) => `¿Liberar ${plural(count, 'elemento', 'elementos')}?`,
  releaseHint:
    'Cada elemento recibe los permisos de su carpeta. Quien pueda leer esa carpeta podrá leer el elemento.',
  otherEntriesWarning: (count: number) =>
    `En ${plural(count, 'elemento', 'elementos')} puede haber también entradas de permiso de otro origen. También se eliminan.`,
  released: (count: number) =>
    `Restricciones quitadas de ${plural(count, 'elemento', 'elementos')}.`,
  reasons: {
    content: 'Mismo contenido',
    backup: 'Copia de seguridad, archivo temporal o copia en conflicto',
    path: 'Guardado en la misma ruta',
    temporary: 'Quedó de un guardado sin terminar',
    guess: 'Suposición de una versión anterior de ScaiDrive',
    unknown: 'Otro motivo',
  },
};
