// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const filesText = {
  name: 'Name',
  modified: 'Geändert',
  modifiedBy: 'Geändert von',
  lastActivity: 'Letzte Aktivität',
  size: 'Größe',
  location: 'Speicherort',
  owner: 'Eigentümer',
  folder: 'Ordner',
  folders: 'Ordner',
  favorite: 'Favorit',
  readOnly: 'Nur Lesen',
  items: (count: number) => plural(count, 'Element', 'Elemente'),
  subject: (count: number, name: string) =>
    count === 1 ? `„${name}“` : plural(count, 'Element', 'Elemente'),
  breadcrumbs: 'Navigationspfad',
  parentFolders: 'Übergeordnete Ordner',
  toolbar: 'Symbolleiste',
  sortBy: 'Sortieren nach',
  showGrid: 'Rasteransicht',
  showList: 'Listenansicht',
  select: (name: string) => `${name} auswählen`,
  selectAll: 'Alle auswählen',
  selected: (count: number) => `${count.toLocaleString('de')} ausgewählt`,
  clearSelection: 'Auswahl aufheben',
  actions: 'Aktionen',
  actionsFor: (name: string) => `Aktionen für ${name}`,
  moreActions: 'Weitere Aktionen',
  open: 'Öffnen',
  preview: 'Vorschau',
  showInFolder: 'Im Ordner anzeigen',
  download: 'Herunterladen',
  downloadFolder: 'Ordner als ZIP herunterladen',
  share: 'Teilen',
  shareFolder: 'Ordner teilen',
  addFavorite: 'Zu Favoriten hinzufügen',
  removeFavorite: 'Aus Favoriten entfernen',
  rename: 'Umbenennen',
  moveTo: 'Verschieben',
  copyTo: 'Kopieren',
  paste: 'Einfügen',
  details: 'Details',
  activity: 'Aktivität',
  versions: 'Versionen',
  delete: 'Löschen',
  deleteKey: 'Entf',
  newFolder: 'Neuer Ordner',
  upload: 'Hochladen',
  sendCopy: 'Kopie senden',
  uploadFiles: 'Dateien hochladen',
  uploadFolder: 'Ordner hochladen',
  dropHint: (folder: string) => `Zum Hochladen in „${folder}“ ablegen`,
  pickerTitle: {
    move: (subject: string) => `${subject} verschieben`,
    copy: (subject: string) => `${subject} kopieren`,
  },
  pickerSubmit: { move: 'Hierher verschieben', copy: 'Hierher kopieren' },
  back: 'Zurück',
  allShares: 'Alle Speicherorte',
  noSubfolders: 'Keine Unterordner',
  cannotAddHere: 'Sie dürfen hier keine Elemente hinzufügen.',
  source: {
    title: { delete: 'An beiden Orten löschen?', move: 'Aus verbundenem Ordner verschieben?' },
    places: {
      smb: (name: string) => `auf dem Dateiserver (${name})`,
      sharepoint: (name: string) => `in SharePoint (${name})`,
    },
    join: (places: string[]) => places.join(' und '),
    warning: {
      delete: (subject: string, places: string) =>
        `Damit löschen Sie ${subject} auch ${places}, für alle, die dort arbeiten.`,
      move: (subject: string, places: string) =>
        `Durch das Verschieben löschen Sie ${subject} ${places}, für alle, die dort arbeiten.`,
    },
    hint: {
      delete:
        'ScaiDrive behält eine Kopie im Papierkorb. Umfangreiche Löschungen muss ein ' +
        'Administrator bestätigen.',
      move: 'Kopieren Sie stattdessen, um die Originale dort zu behalten.',
    },
    submit: { delete: 'An beiden Orten löschen', move: 'Trotzdem verschieben' },
    contents: (places: string) =>
      'Dateien, die dadurch aus einem verbundenen Ordner entfernt werden, werden auch ' +
      `${places} gelöscht.`,
  },
  onClipboard: {
    move: (subject: string) =>
      `Öffnen Sie einen Ordner und drücken Sie Strg+V, um ${subject} dorthin zu verschieben.`,
    copy: (subject: string) =>
      `Öffnen Sie einen Ordner und drücken Sie Strg+V, um ${subject} dorthin zu kopieren.`,
  },
  working: (subject: string) => `In Arbeit: ${subject}…`,
  trashed: (subject: string) => `${subject} in den Papierkorb verschoben.`,
  restored: (subject: string) => `${subject} wiederhergestellt.`,
  purged: (subject: string) => `${subject} endgültig gelöscht.`,
  moved: (subject: string, folder: string) => `${subject} nach „${folder}“ verschoben.`,
  copied: (subject: string, folder: string) => `${subject} nach „${folder}“ kopiert.`,
  renamed: (name: string) => `In „${name}“ umbenannt.`,
  nothingToUndo: 'Es gibt nichts rückgängig zu machen.',
  downloadFailed: 'Der Download wurde nicht gestartet. Versuchen Sie es erneut.',
  showInTrash: 'Im Papierkorb anzeigen',
  linkNotKept: (reason: string) => `Ein Link ist noch deaktiviert. ${reason}`,
  containsUndeletable: 'Der Ordner enthält Elemente, die Sie nicht löschen dürfen.',
  failed: (name: string, others: number, reason: string) =>
    `Fehlgeschlagen für „${name}“` +
    (others ? ` und ${plural(others, 'weiteres Element', 'weitere Elemente')}` : '') +
    `. ${reason}`,
  emptyFolder: 'Dieser Ordner ist leer',
  emptyFolderHint: 'Ziehen Sie Dateien oder Ordner zum Hochladen hierher.',
  uploadOnly: 'Hier können Sie Dateien hochladen',
  uploadOnlyHint:
    'Legen Sie Dateien hier ab. Sie sehen den Inhalt dieses Ordners nicht, auch nicht Ihre ' +
    'eigenen Uploads.',
  emptyReadOnlyHint: 'Dateien erscheinen hier, sobald jemand sie hinzufügt.',
  emptyRecent: 'Keine aktuellen Dateien',
  favoritesHint: 'Von Ihnen markierte Dateien und Ordner',
  emptyFavorites: 'Keine Favoriten',
  emptyFavoritesHint:
    'Wählen Sie im Menü eines Elements „Zu Favoriten hinzufügen“, um es griffbereit zu ' + 'haben.',
  sharedHint: 'Einzelne Dateien und Ordner, die andere mit Ihnen teilen',
  emptyShared: 'Keine mit Ihnen geteilten Dateien oder Ordner',
  emptySharedHint: 'Teamordner, in denen Sie Mitglied sind, finden Sie unter „Teamordner“.',
  goToShares: 'Zu den Teamordnern',
};
