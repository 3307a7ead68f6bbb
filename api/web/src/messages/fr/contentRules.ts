// Model-translated from ../en, and not reviewed by a native speaker.
export const contentRulesText = {
  title: 'Règles de contenu',
  description:
    'Vérifiez le texte des fichiers avant leur diffusion par un lien externe ou leur ' +
    'ouverture par un invité. Les règles s’appliquent aussi à ce qui est déjà partagé.',
  add: 'Nouvelle règle',
  edit: 'Modifier la règle',
  none: 'Aucune règle de contenu',
  noneHint:
    'Ajoutez-en une pour exclure des liens les fichiers contenant des mots ou numéros ' +
    'confidentiels.',
  rule: 'Règle',
  nameHint: 'Les utilisateurs voient ce nom quand la règle touche leur lien.',
  type: 'Rechercher',
  types: {
    keyword: 'Un mot ou une expression',
    dictionary: 'Une liste de mots',
    regex: 'Un motif',
  },
  pattern: { keyword: 'Mot ou expression', dictionary: 'Mots', regex: 'Expression régulière' },
  patternHints: {
    keyword: 'Recherche des mots entiers.',
    dictionary: 'Un mot ou une expression par ligne. Une correspondance suffit.',
    regex: 'Par exemple, \\d{3}-\\d{2}-\\d{4}.',
  },
  action: 'Action',
  actions: { warn: 'Avertir', block_external: 'Bloquer liens et invités' },
  caseSensitive: 'Respecter la casse',
  unreadable: 'Appliquer aussi aux fichiers illisibles',
  unreadableHint: 'Images, scans, documents chiffrés et fichiers partiellement lisibles.',
  off: 'Désactivée',
  turnOff: 'Désactiver',
  turnOn: 'Activer',
  showMatches: 'Voir les détections',
  deleteWarning: 'Les fichiers bloqués par cette seule règle seront accessibles par lien.',
  linkWarning: (rules: string[]) =>
    'Le lien a été créé, mais le fichier déclenche une règle de contenu\u00a0: ' +
    `${rules.join(', ')}. Vérifiez qu’il peut être partagé.`,
};
