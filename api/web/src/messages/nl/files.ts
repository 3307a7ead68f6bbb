// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const filesText = {
  name: 'Naam',
  modified: 'Gewijzigd',
  modifiedBy: 'Gewijzigd door',
  lastActivity: 'Laatste activiteit',
  size: 'Grootte',
  location: 'Locatie',
  owner: 'Eigenaar',
  folder: 'Map',
  folders: 'Mappen',
  favorite: 'Favoriet',
  readOnly: 'Alleen-lezen',
  items: (count: number) => plural(count, 'item', 'items'),
  subject: (count: number, name: string) =>
    count === 1 ? `‘${name}’` : plural(count, 'item', 'items'),
  breadcrumbs: 'Kruimelpad',
  parentFolders: 'Bovenliggende mappen',
  toolbar: 'Werkbalk',
  sortBy: 'Sorteren op',
  showGrid: 'Rasterweergave',
  showList: 'Lijstweergave',
  select: (name: string) => `${name} selecteren`,
  selectAll: 'Alles selecteren',
  selected: (count: number) => `${count.toLocaleString('nl')} geselecteerd`,
  clearSelection: 'Selectie wissen',
  actions: 'Acties',
  actionsFor: (name: string) => `Acties voor ${name}`,
  moreActions: 'Meer acties',
  open: 'Openen',
  preview: 'Voorbeeld',
  showInFolder: 'Tonen in map',
  download: 'Downloaden',
  downloadFolder: 'Deze map als ZIP downloaden',
  share: 'Delen',
  shareFolder: 'Map delen',
  addFavorite: 'Toevoegen aan favorieten',
  removeFavorite: 'Verwijderen uit favorieten',
  rename: 'Hernoemen',
  moveTo: 'Verplaatsen',
  copyTo: 'Kopiëren',
  paste: 'Plakken',
  details: 'Details',
  activity: 'Activiteit',
  versions: 'Versies',
  delete: 'Verwijderen',
  deleteKey: 'Del',
  newFolder: 'Nieuwe map',
  upload: 'Uploaden',
  sendCopy: 'Kopie versturen',
  uploadFiles: 'Bestanden uploaden',
  uploadFolder: 'Map uploaden',
  dropHint: (folder: string) => `Laat los om te uploaden naar ‘${folder}’`,
  pickerTitle: {
    move: (subject: string) => `${subject} verplaatsen`,
    copy: (subject: string) => `${subject} kopiëren`,
  },
  pickerSubmit: { move: 'Hierheen verplaatsen', copy: 'Hierheen kopiëren' },
  back: 'Terug',
  allShares: 'Alle locaties',
  noSubfolders: 'Geen submappen',
  cannotAddHere: 'Je mag hier geen items toevoegen.',
  source: {
    title: { delete: 'Op beide plekken verwijderen?', move: 'Uit een gekoppelde map verplaatsen?' },
    places: {
      smb: (name: string) => `op de bestandsserver (${name})`,
      sharepoint: (name: string) => `in SharePoint (${name})`,
    },
    join: (places: string[]) => places.join(' en '),
    warning: {
      delete: (subject: string, places: string) =>
        `Hiermee verwijder je ${subject} ook ${places}, voor iedereen die daar werkt.`,
      move: (subject: string, places: string) =>
        `Met deze verplaatsing verwijder je ${subject} ${places}, voor iedereen die daar werkt.`,
    },
    hint: {
      delete:
        'ScaiDrive bewaart een kopie in de prullenbak. Grote verwijderingen wachten op een ' +
        'beheerder.',
      move: 'Kies Kopiëren om de originelen daar te houden.',
    },
    submit: { delete: 'Op beide plekken verwijderen', move: 'Toch verplaatsen' },
    contents: (places: string) =>
      `Bestanden die hierdoor uit een gekoppelde map verdwijnen, worden ook ${places} ` +
      'verwijderd.',
  },
  onClipboard: {
    move: (subject: string) =>
      `Open een map en druk op Ctrl+V om ${subject} daarheen te verplaatsen.`,
    copy: (subject: string) => `Open een map en druk op Ctrl+V om ${subject} daarheen te kopiëren.`,
  },
  working: (subject: string) => `Bezig met ${subject}…`,
  trashed: (subject: string) => `${subject} naar de prullenbak verplaatst.`,
  restored: (subject: string) => `${subject} hersteld.`,
  purged: (subject: string) => `${subject} definitief verwijderd.`,
  moved: (subject: string, folder: string) => `${subject} verplaatst naar ‘${folder}’.`,
  copied: (subject: string, folder: string) => `${subject} gekopieerd naar ‘${folder}’.`,
  renamed: (name: string) => `Hernoemd naar ‘${name}’.`,
  nothingToUndo: 'Er is niets om ongedaan te maken.',
  downloadFailed: 'De download is niet gestart. Probeer het opnieuw.',
  showInTrash: 'Tonen in prullenbak',
  linkNotKept: (reason: string) => `Een link staat nog uit. ${reason}`,
  containsUndeletable: 'De map bevat items die je niet mag verwijderen.',
  failed: (name: string, others: number, reason: string) =>
    `Dat is niet gelukt voor ‘${name}’` +
    (others ? ` en nog ${plural(others, 'item', 'items')}` : '') +
    `. ${reason}`,
  emptyFolder: 'Deze map is leeg',
  emptyFolderHint: 'Sleep bestanden of mappen hierheen om ze te uploaden.',
  uploadOnly: 'Je kunt hier bestanden uploaden',
  uploadOnlyHint:
    'Sleep bestanden hierheen. Je ziet de inhoud van deze map niet, ook niet je eigen ' +
    'uploads.',
  emptyReadOnlyHint: 'Bestanden verschijnen hier zodra iemand ze toevoegt.',
  emptyRecent: 'Geen recente bestanden',
  favoritesHint: 'Bestanden en mappen die je een ster hebt gegeven',
  emptyFavorites: 'Geen favoriete bestanden of mappen',
  emptyFavoritesHint:
    'Kies ‘Toevoegen aan favorieten’ in het menu van een item om het bij de hand te houden.',
  sharedHint: 'Losse bestanden en mappen die anderen met je delen',
  emptyShared: 'Er zijn geen bestanden of mappen met je gedeeld',
  emptySharedHint: 'Teammappen waarvan je lid bent, staan onder Teammappen.',
  goToShares: 'Naar Teammappen',
};
