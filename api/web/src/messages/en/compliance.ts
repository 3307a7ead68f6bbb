import { plural } from './plural';

export const scopeText = {
  type: 'Applies to',
  types: {
    user: 'User',
    group: 'Group',
    share: 'Team folder',
    folder: 'Folder',
    file: 'File',
    tenant: 'All files',
  },
  hints: {
    user: 'The files that the user owns, and everything in the user’s personal and team folders.',
    group: 'The files in the group’s team folders, and those of its members.',
    share: 'Everything in the team folder.',
    folder: 'Everything in the folder and its subfolders.',
    file: 'One file.',
    tenant: 'Every file of this organization.',
  },
  path: 'Path in the team folder',
  deleted: 'No longer exists',
  deletedGroup: 'Deleted group',
  pathExample: '/contracts/2026',
  wrongType: (path: string, type: string) => `${path} is not a ${type}.`,
  remove: (name: string) => `Remove ${name}`,
};

export const holdsText = {
  title: 'Legal holds',
  description: 'Nobody can permanently delete held files or their versions. Users keep working.',
  add: 'Add hold',
  edit: 'Edit hold',
  none: 'No legal holds',
  noneHint: 'Add one to preserve files for a lawsuit or an investigation.',
  active: (date: string) => `Active since ${date}`,
  released: (date: string) => `Released on ${date}`,
  addScope: 'Add scope',
  scopesOf: (name: string) => `Scopes of ${name}`,
  noScopes: 'This hold covers nothing yet. Add a user, group, team folder or folder.',
  names: 'File names',
  allNames: 'All',
  except: (patterns: string) => `, except ${patterns}`,
  include: 'Only these file names',
  exclude: 'Except these file names',
  patternHint: 'Optional. For example: *.pdf, contract-*',
  removeTitle: (name: string) => `Remove “${name}” from the hold?`,
  release: 'Release',
  releaseTitle: (name: string) => `Release “${name}”?`,
  releaseWarning:
    'Trash and old versions that only this has kept will be permanently deleted. ' +
    'This cannot be undone.',
  deleteWarning: 'The record is deleted. The audit log keeps its history.',
  export: 'Export',
  exportsOf: (name: string) => `Exports of ${name}`,
  exported: 'Exported',
  contents: 'Contents',
  summary: (files: number, versions: number, size: string) =>
    `${plural(files, 'file')}, ${plural(versions, 'version')}, ${size}`,
  download: (part: number, parts: number) =>
    parts === 1 ? 'Download ZIP' : `Download part ${part} of ${parts}`,
  deleteExport: 'Delete export',
};

export const retentionText = {
  title: 'Retention',
  description: 'Keep files for a minimum time, and act on old ones. A legal hold always wins.',
  add: 'Add policy',
  edit: 'Edit policy',
  run: 'Run now',
  started: 'The policies are running. Follow them under Jobs.',
  none: 'No retention policies',
  noneHint: 'Add one to keep records for a required time, or to clean up old files.',
  policy: 'Policy',
  trigger: 'Count days from',
  triggers: { modification: 'The last change', creation: 'Creation' },
  minimum: 'Days to keep',
  minimumHint: 'No permanent deletion until then.',
  days: 'Days until the action',
  noTerm: 'Enter the days to keep, the days until the action, or both.',
  daysHint: 'Leave empty for no action.',
  action: 'Action',
  actions: {
    delete: 'Move to the trash',
    archive: 'Make read-only',
    quarantine: 'Hide from users',
  },
  keeps: 'Keeps',
  after: (action: string, days: number) => `${action} after ${plural(days, 'day')}`,
  nothing: 'None',
  deleteWarning: 'Its files can be permanently deleted again. Past actions are not undone.',
  confirmTitle: 'This policy acts on existing files',
  confirmLabel: (due: number) => `Apply to ${plural(due, 'file')}`,
  effect: (action: string, due: number, files: number, size: string) =>
    `${action}: ${due.toLocaleString('en')} of ${plural(files, 'file')} (${size}), right away.`,
  spared: (held: number, kept: number) =>
    `Spared: ${plural(held, 'file')} under a legal hold, ${plural(kept, 'file')} that another ` +
    'policy keeps longer.',
  dueFiles: 'Affected files',
  more: (count: number) => `and ${plural(count, 'more file')}`,
};
