// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const effectsText = {
  dayCount: (days: number) => plural(days, 'día', 'días'),
  replacesQuota: (name: string, old: string, limit: string) =>
    `«${name}» ya tiene una cuota de ${old}. Se sustituirá por ${limit}.`,
  staysExempt: 'La cuota sigue exenta, así que no limita nada.',
  overLimit: (name: string, used: string, limit: string) =>
    `«${name}» ya ocupa ${used}, así que un límite de ${limit} rechazará nuevas subidas.`,
  overSoftLimit: (name: string, used: string, limit: string) =>
    `«${name}» ya ocupa ${used}, más de ${limit}, así que el periodo de gracia empieza ` + 'ahora.',
  overGrace: (name: string, used: string, limit: string) =>
    `«${name}» ya almacena ${used}. Un límite de ${limit} no deja margen de gracia, así ` +
    'que las nuevas subidas se rechazan de inmediato.',
  uploadsRefused: 'Subidas rechazadas',
  groupFolders: 'Carpetas de equipo de un grupo',
  groupOwns: (names: string) =>
    `Limita en conjunto las carpetas de equipo que pertenecen al grupo: ${names}. No limita ` +
    'lo que sus miembros guardan en otros sitios.',
  groupOwnsNothing: (name: string) =>
    `«${name}» no es propietario de ninguna carpeta de equipo, así que esta cuota no limita ` +
    'nada. Haz al grupo propietario de una, o define cuotas para sus usuarios.',
  limitsFolders: (names: string) => `Carpetas de equipo del grupo: ${names}`,
  limitsNothing: 'No limita nada: el grupo no tiene carpetas de equipo',
  overDefault: (limit: string, names: string) =>
    `Estos usuarios ya ocupan más de ${limit} y no podrán subir nada más: ${names}`,
  defaultApplies: (name: string, used: string, limit: string) =>
    `Se aplicará la cuota predeterminada de ${limit}. «${name}» ya almacena ${used} y no ` +
    'podrá subir nada más.',
  noDefault: (limit: string) =>
    `Los usuarios sin cuota propia dejarán de estar limitados a ${limit}.`,
  replacesBudget: (name: string, old: string, limit: string) =>
    `«${name}» ya tiene un presupuesto de ${old}. Se sustituirá por ${limit}.`,
  budgetSpent: (used: string, time: string) =>
    `El uso de este periodo ya es de ${used}, así que se rechazarán más solicitudes hasta ` +
    `el ${time}.`,
  trashExpires: (age: string, size: string) =>
    `Los elementos que lleven más de ${age} en la papelera se eliminarán definitivamente. ` +
    `La papelera contiene ${size} en total.`,
  versionsExpire: (age: string, size: string) =>
    `Las versiones sustituidas hace más de ${age} se eliminarán definitivamente. Las ` +
    `versiones antiguas ocupan ${size} en total.`,
  versionsTrimmed: (count: string, size: string) =>
    `La próxima vez que se guarde un archivo, solo quedarán sus ${count} versiones más ` +
    `recientes. Las versiones antiguas ocupan ${size} en total.`,
  linksStop: (count: string, names: string) =>
    `Enlaces que dejarán de funcionar ahora (${count}): ${names}`,
  linksShortened: (count: string, names: string) =>
    `Enlaces que caducarán antes (${count}): ${names}`,
  linksBy: (count: string, name: string) => `${count} de ${name}`,
  guestsLockedOut: (count: string, names: string) =>
    `Invitados que ya no podrán iniciar sesión (${count}): ${names}`,
  guestsExpire: (count: string, names: string) =>
    `Invitados que caducan ahora y pierden todo lo compartido con ellos (${count}): ` + `${names}`,
  eventsExpire: (date: string, count: string) =>
    `Los eventos anteriores al ${date} se eliminarán definitivamente: ${count}.`,
  fewerBackups: (changes: string) =>
    'La próxima copia eliminará definitivamente las copias guardadas que estos valores más ' +
    `bajos ya no conservan: ${changes}`,
  shorterMinimum: (age: string, old: string) =>
    `Los archivos de la política podrán eliminarse definitivamente tras ${age} en lugar de ` +
    `${old}.`,
  countsFromCreation: (age: string) =>
    'Las modificaciones ya no prolongan la protección. Los archivos creados hace más de ' +
    `${age} la pierden ahora.`,
  uncovered: (names: string) => `La política dejará de proteger: ${names}`,
  membersLoseAccess: (count: string) =>
    `Miembros que perderán el acceso que tienen mediante él: ${count}`,
  youInherit: (names: string) => `Pasarás a ser propietario de sus carpetas de equipo: ${names}`,
  limitKept: (limit: string) =>
    `Cada una conserva el límite del grupo de ${limit}, salvo que el suyo sea menor.`,
  foldersOrphaned: (names: string) =>
    `Se quedarán sin propietario: ${names}. Para traspasarlas, da de baja primero al ` + 'usuario.',
  linksEnd: (count: string) => `Enlaces externos que terminan: ${count}`,
  guestsOrphaned: (count: string, names: string) =>
    `Invitados que caducan en 7 días si no reciben otro responsable (${count}): ${names}`,
  addressDropped: (address: string) =>
    'También se quita «Dirección en los enlaces». Los enlaces externos y de bienvenida ' +
    `empezarán por la dirección del nodo en lugar de ${address}, y puede que otros no ` +
    'lleguen a ella.',
  exportLost: (time: string) =>
    `La exportación del ${time} ya no podrá descargarse. Una nueva contendrá los archivos ` +
    'tal como estén entonces.',
};
