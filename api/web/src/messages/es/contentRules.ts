// Model-translated from ../en, and not reviewed by a native speaker.
export const contentRulesText = {
  title: 'Reglas de contenido',
  description:
    'Revisa el texto de los archivos antes de que salgan por un enlace externo o los abra ' +
    'un invitado. Las reglas también se aplican a lo ya compartido.',
  add: 'Añadir regla',
  edit: 'Editar regla',
  none: 'No hay reglas de contenido',
  noneHint:
    'Añade una para excluir de los enlaces los archivos con palabras o números ' +
    'confidenciales.',
  rule: 'Regla',
  nameHint: 'Los usuarios ven este nombre cuando la regla afecta a su enlace.',
  type: 'Buscar',
  types: {
    keyword: 'Una palabra o frase',
    dictionary: 'Una lista de palabras',
    regex: 'Un patrón',
  },
  pattern: { keyword: 'Palabra o frase', dictionary: 'Palabras', regex: 'Expresión regular' },
  patternHints: {
    keyword: 'Busca palabras completas.',
    dictionary: 'Una palabra o frase por línea. Basta con que coincida una.',
    regex: 'Por ejemplo, \\d{3}-\\d{2}-\\d{4}.',
  },
  action: 'Acción',
  actions: { warn: 'Avisar', block_external: 'Bloquear enlaces e invitados' },
  caseSensitive: 'Distinguir mayúsculas y minúsculas',
  unreadable: 'Aplicar también a archivos ilegibles',
  unreadableHint: 'Imágenes, documentos escaneados o cifrados y archivos legibles solo en parte.',
  off: 'Desactivada',
  turnOff: 'Desactivar',
  turnOn: 'Activar',
  showMatches: 'Ver coincidencias',
  deleteWarning: 'Los enlaces darán acceso a los archivos que solo esta regla bloquea.',
  linkWarning: (rules: string[]) =>
    'Se creó el enlace, pero el archivo coincide con una regla de contenido: ' +
    `${rules.join(', ')}. Comprueba que se puede compartir.`,
};
