// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const scopeText = {
  type: 'Gilt für',
  types: {
    user: 'Benutzer',
    group: 'Gruppe',
    share: 'Teamordner',
    folder: 'Ordner',
    file: 'Datei',
    tenant: 'Alle Dateien',
  },
  hints: {
    user: 'Die Dateien des Benutzers und alles in seinem persönlichen Ordner und seinen Teamordnern.',
    group: 'Die Dateien in den Teamordnern der Gruppe und die ihrer Mitglieder.',
    share: 'Alles im Teamordner.',
    folder: 'Alles im Ordner und seinen Unterordnern.',
    file: 'Eine Datei.',
    tenant: 'Alle Dateien dieser Organisation.',
  },
  path: 'Pfad im Teamordner',
  deleted: 'Existiert nicht mehr',
  deletedGroup: 'Gelöschte Gruppe',
  pathExample: '/contracts/2026',
  wrongType: (path: string, type: string) =>
    `${path} ist ${type === 'file' ? 'keine Datei' : type === 'folder' ? 'kein Ordner' : type}.`,
  remove: (name: string) => `${name} entfernen`,
};

export const holdsText = {
  title: 'Legal Holds',
  description:
    'Niemand kann erfasste Dateien oder ihre Versionen endgültig löschen. Benutzer ' +
    'arbeiten normal weiter.',
  add: 'Neuer Legal Hold',
  edit: 'Legal Hold bearbeiten',
  none: 'Keine Legal Holds',
  noneHint: 'Sichern Sie damit Dateien für einen Rechtsstreit oder eine Untersuchung.',
  active: (date: string) => `Aktiv seit ${date}`,
  released: (date: string) => `Aufgehoben am ${date}`,
  addScope: 'Umfang erweitern',
  scopesOf: (name: string) => `Umfang von ${name}`,
  noScopes:
    'Dieser Legal Hold erfasst noch nichts. Fügen Sie Benutzer, Gruppen, Teamordner oder ' +
    'Ordner hinzu.',
  names: 'Dateinamen',
  allNames: 'Alle',
  except: (patterns: string) => `, außer ${patterns}`,
  include: 'Nur diese Dateinamen',
  exclude: 'Außer diesen Dateinamen',
  patternHint: 'Optional. Beispiel: *.pdf, contract-*',
  removeTitle: (name: string) => `„${name}“ aus dem Legal Hold entfernen?`,
  release: 'Aufheben',
  releaseTitle: (name: string) => `„${name}“ aufheben?`,
  releaseWarning:
    'Papierkorbinhalte und alte Versionen, die nur hierdurch erhalten blieben, werden ' +
    'endgültig gelöscht. Das lässt sich nicht rückgängig machen.',
  deleteWarning: 'Der Eintrag wird gelöscht. Sein Verlauf bleibt im Audit-Protokoll.',
  export: 'Exportieren',
  exportsOf: (name: string) => `Exporte von ${name}`,
  exported: 'Exportiert',
  contents: 'Inhalt',
  summary: (files: number, versions: number, size: string) =>
    `${plural(files, 'Datei', 'Dateien')}, ${plural(versions, 'Version', 'Versionen')}, ` +
    `${size}`,
  download: (part: number, parts: number) =>
    parts === 1 ? 'ZIP herunterladen' : `Teil ${part} von ${parts} herunterladen`,
  deleteExport: 'Export löschen',
};

export const retentionText = {
  title: 'Aufbewahrung',
  description:
    'Legen Sie Mindestfristen und Aktionen für alte Dateien fest. Ein Legal Hold hat immer ' +
    'Vorrang.',
  add: 'Neue Richtlinie',
  edit: 'Richtlinie bearbeiten',
  run: 'Ausführen',
  started: 'Die Richtlinien werden ausgeführt. Den Stand sehen Sie unter „Aufträge“.',
  none: 'Keine Aufbewahrungsrichtlinien',
  noneHint: 'Halten Sie damit Aufbewahrungsfristen ein oder räumen Sie alte Dateien auf.',
  policy: 'Richtlinie',
  trigger: 'Fristbeginn',
  triggers: { modification: 'Letzte Änderung', creation: 'Erstellung' },
  minimum: 'Aufbewahrung (Tage)',
  minimumHint: 'Bis dahin kein endgültiges Löschen.',
  days: 'Tage bis zur Aktion',
  noTerm: 'Geben Sie die Tage der Aufbewahrung, die Tage bis zur Aktion oder beides ein.',
  daysHint: 'Leer lassen, wenn nichts geschehen soll.',
  action: 'Aktion',
  actions: {
    delete: 'In den Papierkorb verschieben',
    archive: 'Schreibschutz setzen',
    quarantine: 'Vor Benutzern verbergen',
  },
  keeps: 'Frist',
  after: (action: string, days: number) => `Nach ${plural(days, 'Tag', 'Tagen')}: ${action}`,
  nothing: 'Keine',
  deleteWarning:
    'Die Dateien lassen sich dann wieder endgültig löschen. Frühere Aktionen bleiben ' +
    'bestehen.',
  confirmTitle: 'Diese Richtlinie betrifft vorhandene Dateien',
  confirmLabel: (due: number) => `Auf ${plural(due, 'Datei', 'Dateien')} anwenden`,
  effect: (action: string, due: number, files: number, size: string) =>
    `${action}: ${due.toLocaleString('de')} von ${plural(files, 'Datei', 'Dateien')} ` +
    `(${size}), sofort.`,
  spared: (held: number, kept: number) =>
    `Ausgenommen: ${plural(held, 'Datei', 'Dateien')} unter Legal Hold, ` +
    `${plural(kept, 'Datei', 'Dateien')} mit längerer Frist aus einer anderen Richtlinie.`,
  dueFiles: 'Betroffene Dateien',
  more: (count: number) => `und ${plural(count, 'weitere Datei', 'weitere Dateien')}`,
};
