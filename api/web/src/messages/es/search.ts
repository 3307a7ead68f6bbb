// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const searchText = {
  title: (query: string) => `Resultados de «${query}»`,
  results: 'Resultados',
  count: (count: number) => plural(count, 'resultado', 'resultados'),
  page: (number: number) => `página ${number}`,
  match: 'Modo',
  matches: { '': 'Palabras y significado', words: 'Solo palabras' },
  type: 'Tipo',
  types: {
    '': 'Cualquier tipo',
    document: 'Documentos',
    sheet: 'Hojas de cálculo',
    slides: 'Presentaciones',
    pdf: 'PDF',
    image: 'Imágenes',
    media: 'Audio y video',
  },
  ages: {
    '': 'Cualquier fecha',
    day: 'Actividad: últimas 24 horas',
    week: 'Actividad: última semana',
    month: 'Actividad: último mes',
    year: 'Actividad: último año',
  },
  sizes: {
    '': 'Cualquier tamaño',
    small: 'Hasta 1 MB',
    medium: 'De 1 a 100 MB',
    large: 'Más de 100 MB',
  },
  tag: (tag: string) => `Etiqueta: ${tag}`,
  everywhere: 'En todas partes',
  start: 'Busca por nombre y contenido',
  syntax: 'Pon una frase entre "comillas". Usa AND para exigir palabras y NOT para excluir una.',
  corrected: (query: string) => `Se muestran resultados de «${query}».`,
  none: 'No se encontró nada',
  noneHint: 'Prueba otras palabras o quita un filtro.',
  indexing: 'Los cambios recientes aún se están indexando y pueden no aparecer.',
  wordsOnly:
    'La búsqueda por significado no está disponible ahora. Estos resultados coinciden con ' +
    'tus palabras.',
};
