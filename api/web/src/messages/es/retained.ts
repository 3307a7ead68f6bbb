// Model-translated from ../en, and not reviewed by a native speaker.
export const retainedText = {
  purged: (person: string) => `Eliminado definitivamente por ${person}`,
  moved: (person: string) => `Movido a otra carpeta de equipo por ${person}`,
  version: (number: number, person: string) => `Versión ${number}, eliminada por ${person}`,
  somebody: 'otro usuario',
  restore: (name: string) => `Restaurar ${name}`,
  hint: 'También puedes restaurar lo que otros eliminaron definitivamente o movieron.',
  purgeWarning: (subject: string) => `Vas a eliminar ${subject} con todas sus versiones.`,
  adminsCanRestore:
    'No podrás deshacerlo. El propietario y los gestores de la carpeta de ' +
    'equipo normalmente sí, mientras se conserve la papelera.',
  emptyWarning: 'Esto incluye las copias de recuperación de lo que otros eliminaron o movieron.',
  adminsCanRestoreIn: (places: string) =>
    `No podrás deshacerlo. En ${places}, el propietario y los gestores normalmente sí, ` +
    'mientras se conserve la papelera.',
  ofOthers: (items: string) => `Esto incluye ${items} que eliminaron otras personas.`,
};
