// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const shareSearchText = {
  search: 'Teamordner durchsuchen',
  placeholder: 'Name oder Eigentümer',
  orders: {
    name: 'Name, A bis Z',
    'name-desc': 'Name, Z bis A',
    owner: 'Eigentümer',
    largest: 'Größte zuerst',
    smallest: 'Kleinste zuerst',
    newest: 'Neueste zuerst',
    oldest: 'Älteste zuerst',
  },
};

export const overrideText = {
  listFiles: (count: number) => `${plural(count, 'Datei', 'Dateien')} anzeigen`,
  listFilesHint:
    'Das Auflisten von Dateien, für die Sie keine Berechtigung haben, wird protokolliert.',
  openLink: 'Als Administrator öffnen',
  addressHidden: 'Adresse verborgen: Das Öffnen wird protokolliert',
};

export const shareOwnerText = {
  owner: 'Eigentümer',
  you: 'Sie',
  groupHint: 'Alle Mitglieder der Gruppe verwalten ihn, und er zählt zum Kontingent der Gruppe.',
  ownHint: 'Das Kontingent einer Gruppe gilt nur, wenn die Gruppe Eigentümer ist.',
};
