// Model-translated from ../en, and not reviewed by a native speaker.
export const installedText = {
  title: 'Aus einer anderen App hochladen',
  confirm:
    'Erst nach Ihrer Bestätigung wird etwas hochgeladen. ' +
    'Brechen Sie ab, wenn Sie dies nicht selbst gesendet haben.',
  files: 'Dateien zum Hochladen',
  leaveOut: (name: string) => `„${name}“ weglassen`,
  destination: 'Ordner auswählen',
  waitsFor: (folder: string) =>
    `Das Hochladen nach „${folder}“ beginnt, sobald Sie wieder online sind.`,
  empty: 'Es sind keine Dateien angekommen',
  gone: 'Diese Dateien liegen hier nicht mehr bereit',
  tooMany: (count: number) => `Eine andere App kann höchstens ${count} Dateien auf einmal senden`,
  tooLarge: (size: string) => `Eine andere App kann höchstens ${size} auf einmal senden`,
  notStored: 'Dieses Gerät konnte die Dateien nicht speichern',
  chooseHint: 'Wählen Sie die Dateien stattdessen hier aus.',
  choose: 'Dateien auswählen',
  photo: 'Foto',
  note: 'Notiz',
  preparing: (name: string) => `„${name}“ wird vorbereitet…`,
  ready: (name: string) => `„${name}“ ist bereit zum Senden.`,
  send: 'Senden',
  cannotSend: (name: string) => `Dieser Browser kann „${name}“ nicht an eine andere App senden.`,
};
