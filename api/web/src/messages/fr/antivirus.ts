// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const antivirusText = {
  title: 'Antivirus',
  description:
    'Les fichiers sont analysés après chaque import. Un fichier infecté reste visible, mais ' +
    'ne peut être ni ouvert, ni téléchargé, ni synchronisé.',
  states: {
    off: 'Désactivé',
    on: 'Activé',
    down: 'Antivirus en panne',
  },
  hints: {
    off: 'Les fichiers ne sont pas analysés.',
    on: 'Les nombres comptent des versions de fichiers.',
    down:
      'Aucun antivirus ne fonctionne\u00a0: les nouveaux fichiers ne sont pas analysés. ' +
      'L’exploitant du serveur doit y remédier.',
  },
  howToEnable:
    'Pour l’activer, installez ClamAV comme l’indique le manuel, puis exécutez ceci sur un ' +
    'nœud\u00a0:',
  askOperator: 'Demandez à l’exploitant du serveur de l’activer.',
  outdated:
    'Les signatures sont périmées\u00a0: l’antivirus peut manquer de nouveaux logiciels ' +
    'malveillants. L’exploitant du serveur doit les mettre à jour.',
  blocked: 'Bloqué',
  released: 'Débloqué',
  blockedCount: 'Infectées',
  releasedCount: 'Débloquées',
  waitingCount: 'En attente',
  policy: 'Fichiers non analysés',
  policyHint:
    'Ce sont les fichiers que l’antivirus ne peut pas lire, et les nouveaux fichiers pendant ' +
    'sa panne.',
  policies: {
    allow: 'Les autoriser',
    refuse: 'Les bloquer',
  },
  policyHints: {
    allow: 'Ils sont marqués comme non analysés et peuvent être ouverts.',
    refuse:
      'Ils ne peuvent être ni ouverts, ni téléchargés, ni synchronisés. Pendant une panne de ' +
      'l’antivirus, cela vaut pour tous les nouveaux fichiers.',
  },
  files: 'Fichiers infectés',
  filesHint: 'Supprimez une version, ou débloquez-la s’il s’agit d’une fausse alerte.',
  unscannedFiles: 'Fichiers qui n’ont pas pu être analysés',
  unscannedHint:
    'Si ces fichiers sont bloqués, vous pouvez en débloquer un auquel vous faites confiance.',
  releaseUnscanned:
    'L’antivirus n’a pas pu analyser ce fichier. Celui-ci et tout fichier de même contenu ' +
    'pourront être téléchargés, même si ces fichiers sont bloqués.',
  noFiles: 'Aucun fichier infecté n’a été trouvé.',
  file: 'Fichier',
  finding: 'Détection',
  uploadedBy: 'Importé par',
  foundAt: 'Trouvé',
  version: (version: number) => `Version ${version}`,
  oldVersion: (version: number) => `Ancienne version ${version}`,
  trashed: 'Dans la corbeille',
  release: 'Débloquer',
  releaseTitle: (name: string) => `Débloquer « ${name} »\u00a0?`,
  releaseWarning: (signature: string) =>
    `L’antivirus a trouvé « ${signature} ». Ce fichier, et tout fichier au même contenu, ` +
    'pourra être téléchargé et sera synchronisé sur les appareils. Ne le débloquez que s’il ' +
    'est certain qu’il est inoffensif.',
  blockAgain: 'Bloquer à nouveau',
  deleteTitle: (version: number, name: string) =>
    `Supprimer la version ${version} de « ${name} »\u00a0?`,
  deleteWarnings: {
    old: 'Cette version est supprimée définitivement. Les autres versions restent.',
    current:
      'Cette version est supprimée définitivement et remplacée par la dernière version ' +
      'antérieure non infectée. S’il n’y en a pas, tout le fichier est supprimé définitivement.',
    trashed:
      'Le fichier est dans la corbeille. Il est supprimé définitivement, avec toutes ses versions.',
  },
  overview: {
    infected: (count: number) =>
      `${plural(count, 'version infectée est bloquée', 'versions infectées sont bloquées')}.`,
    down: 'Un antivirus ne fonctionne pas.',
    outdated: 'Les signatures de l’antivirus sont périmées.',
    setup: 'Analysez les fichiers avec l’antivirus ClamAV.',
  },
};
