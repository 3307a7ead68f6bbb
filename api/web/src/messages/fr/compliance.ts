// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const scopeText = {
  type: 'S’applique à',
  types: {
    user: 'Utilisateur',
    group: 'Groupe',
    share: 'Dossier d’équipe',
    folder: 'Dossier',
    file: 'Fichier',
    tenant: 'Tous les fichiers',
  },
  hints: {
    user: 'Les fichiers de l’utilisateur et tout le contenu de ses dossiers personnel et d’équipe.',
    group: 'Les fichiers des dossiers d’équipe du groupe et ceux de ses membres.',
    share: 'Tout le contenu du dossier d’équipe.',
    folder: 'Tout le contenu du dossier et de ses sous-dossiers.',
    file: 'Un seul fichier.',
    tenant: 'Tous les fichiers de cette organisation.',
  },
  path: 'Chemin dans le dossier d’équipe',
  deleted: 'N’existe plus',
  deletedGroup: 'Groupe supprimé',
  pathExample: '/contracts/2026',
  wrongType: (path: string, type: string) =>
    `${path} n’est pas un ${{ file: 'fichier', folder: 'dossier' }[type] ?? type}.`,
  remove: (name: string) => `Retirer ${name}`,
};

export const holdsText = {
  title: 'Conservation légale',
  description:
    'Personne ne peut supprimer définitivement les fichiers conservés ni leurs versions. ' +
    'Les utilisateurs continuent de travailler.',
  add: 'Ajouter',
  edit: 'Modifier la conservation',
  none: 'Aucune conservation légale',
  noneHint: 'Ajoutez-en une pour préserver des fichiers en vue d’un litige ou d’une enquête.',
  active: (date: string) => `Active depuis le ${date}`,
  released: (date: string) => `Levée le ${date}`,
  addScope: 'Ajouter un périmètre',
  scopesOf: (name: string) => `Périmètres de ${name}`,
  noScopes:
    'Cette conservation ne couvre encore rien. Ajoutez un utilisateur, un groupe, un ' +
    'dossier d’équipe ou un dossier.',
  names: 'Noms de fichier',
  allNames: 'Tous',
  except: (patterns: string) => `, sauf ${patterns}`,
  include: 'Seulement ces noms de fichier',
  exclude: 'Sauf ces noms de fichier',
  patternHint: 'Facultatif. Par exemple\u00a0: *.pdf, contract-*',
  removeTitle: (name: string) => `Retirer «\u00a0${name}\u00a0» de la conservation\u00a0?`,
  release: 'Lever',
  releaseTitle: (name: string) => `Lever «\u00a0${name}\u00a0»\u00a0?`,
  releaseWarning:
    'Les éléments de la corbeille et les anciennes versions conservés à ce seul titre ' +
    'seront supprimés définitivement. Cette action est irréversible.',
  deleteWarning: 'La fiche sera supprimée. Le journal d’audit garde son historique.',
  export: 'Exporter',
  exportsOf: (name: string) => `Exports de ${name}`,
  exported: 'Exporté',
  contents: 'Contenu',
  summary: (files: number, versions: number, size: string) =>
    `${plural(files, 'fichier', 'fichiers')}, ${plural(versions, 'version', 'versions')}, ` +
    `${size}`,
  download: (part: number, parts: number) =>
    parts === 1 ? 'Télécharger le ZIP' : `Télécharger la partie ${part} sur ${parts}`,
  deleteExport: 'Supprimer l’export',
};

export const retentionText = {
  title: 'Rétention',
  description:
    'Gardez les fichiers pour une durée minimale et traitez les plus anciens. La ' +
    'conservation légale prime toujours.',
  add: 'Nouvelle règle',
  edit: 'Modifier la règle',
  run: 'Exécuter',
  started: 'Les règles s’exécutent. Suivez-les dans Tâches.',
  none: 'Aucune règle de rétention',
  noneHint:
    'Ajoutez-en une pour garder des documents le temps requis ou nettoyer les anciens ' +
    'fichiers.',
  policy: 'Règle',
  trigger: 'Compter les jours depuis',
  triggers: { modification: 'La dernière modification', creation: 'La création' },
  minimum: 'Jours de rétention',
  minimumHint: 'Aucune suppression définitive d’ici là.',
  days: 'Jours avant l’action',
  noTerm: 'Indiquez les jours de conservation, les jours avant l’action, ou les deux.',
  daysHint: 'Laissez vide pour ne rien faire.',
  action: 'Action',
  actions: {
    delete: 'Mettre à la corbeille',
    archive: 'Passer en lecture seule',
    quarantine: 'Masquer aux utilisateurs',
  },
  keeps: 'Durée',
  after: (action: string, days: number) => `${action} après ${plural(days, 'jour', 'jours')}`,
  nothing: 'Aucune',
  deleteWarning:
    'Ses fichiers pourront de nouveau être supprimés définitivement. Les actions passées ' +
    'ne sont pas annulées.',
  confirmTitle: 'Cette règle agit sur des fichiers existants',
  confirmLabel: (due: number) => `Appliquer à ${plural(due, 'fichier', 'fichiers')}`,
  effect: (action: string, due: number, files: number, size: string) =>
    `${action}\u00a0: ${due.toLocaleString('fr')} sur ` +
    `${plural(files, 'fichier', 'fichiers')} (${size}), immédiatement.`,
  spared: (held: number, kept: number) =>
    `Exceptions\u00a0: ${plural(held, 'fichier', 'fichiers')} sous conservation légale, ` +
    `${plural(kept, 'fichier', 'fichiers')} qu’une autre règle garde plus longtemps.`,
  dueFiles: 'Fichiers concernés',
  more: (count: number) => `et ${plural(count, 'autre fichier', 'autres fichiers')}`,
};
