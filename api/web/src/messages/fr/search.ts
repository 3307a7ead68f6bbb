// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const searchText = {
  title: (query: string) => `Résultats pour «\u00a0${query}\u00a0»`,
  results: 'Résultats',
  count: (count: number) => plural(count, 'résultat', 'résultats'),
  page: (number: number) => `page ${number}`,
  match: 'Mode',
  matches: { '': 'Mots et sens', words: 'Mots seuls' },
  type: 'Type',
  types: {
    '': 'Tous types',
    document: 'Documents',
    sheet: 'Feuilles de calcul',
    slides: 'Présentations',
    pdf: 'PDF',
    image: 'Images',
    media: 'Audio et vidéo',
  },
  ages: {
    '': 'Toutes dates',
    day: 'Activité depuis 24 heures',
    week: 'Activité depuis 7 jours',
    month: 'Activité depuis un mois',
    year: 'Activité depuis un an',
  },
  sizes: {
    '': 'Toutes tailles',
    small: 'Jusqu’à 1 Mo',
    medium: 'De 1 à 100 Mo',
    large: 'Plus de 100 Mo',
  },
  tag: (tag: string) => `Étiquette\u00a0: ${tag}`,
  everywhere: 'Partout',
  start: 'Rechercher par nom et contenu',
  syntax:
    'Mettez une expression entre "guillemets". Utilisez AND pour exiger des mots et NOT ' +
    'pour en exclure un.',
  corrected: (query: string) => `Résultats affichés pour «\u00a0${query}\u00a0».`,
  none: 'Aucun résultat',
  noneHint: 'Essayez d’autres mots ou retirez un filtre.',
  indexing: 'Les modifications récentes sont en cours d’indexation et peuvent manquer.',
  wordsOnly:
    'La recherche sémantique est momentanément indisponible. Ces résultats correspondent à ' +
    'vos mots.',
};
