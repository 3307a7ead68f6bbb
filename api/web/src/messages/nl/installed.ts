// Model-translated from ../en, and not reviewed by a native speaker.
export const installedText = {
  title: 'Uploaden vanuit een andere app',
  confirm:
    'Er wordt pas iets geüpload als je bevestigt. Annuleer als je dit niet zelf hebt verstuurd.',
  files: 'Bestanden om te uploaden',
  leaveOut: (name: string) => `‘${name}’ weglaten`,
  destination: 'Kies een map',
  waitsFor: (folder: string) => `Het uploaden naar ‘${folder}’ begint zodra je weer online bent.`,
  empty: 'Er zijn geen bestanden aangekomen',
  gone: 'Deze bestanden staan hier niet meer klaar',
  tooMany: (count: number) => `Een andere app kan hoogstens ${count} bestanden tegelijk versturen`,
  tooLarge: (size: string) => `Een andere app kan hoogstens ${size} tegelijk versturen`,
  notStored: 'Dit apparaat kon de bestanden niet opslaan',
  chooseHint: 'Kies de bestanden dan hier.',
  choose: 'Bestanden kiezen',
  photo: 'Foto',
  note: 'Notitie',
  preparing: (name: string) => `‘${name}’ wordt voorbereid…`,
  ready: (name: string) => `‘${name}’ is klaar om te versturen.`,
  send: 'Versturen',
  cannotSend: (name: string) => `Deze browser kan ‘${name}’ niet naar een andere app sturen.`,
};
