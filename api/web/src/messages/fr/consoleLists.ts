// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const shareSearchText = {
  search: 'Rechercher des dossiers d’équipe',
  placeholder: 'Nom ou propriétaire',
  orders: {
    name: 'Nom, de A à Z',
    'name-desc': 'Nom, de Z à A',
    owner: 'Propriétaire',
    largest: 'Les plus grands d’abord',
    smallest: 'Les plus petits d’abord',
    newest: 'Les plus récents d’abord',
    oldest: 'Les plus anciens d’abord',
  },
};

export const overrideText = {
  listFiles: (count: number) => `Afficher ${plural(count, 'fichier', 'fichiers')}`,
  listFilesHint:
    'L’affichage de fichiers pour lesquels vous n’avez pas d’autorisation est inscrit au journal d’audit.',
  openLink: 'Ouvrir en tant qu’administrateur',
  addressHidden: 'Adresse masquée\u00a0: son ouverture est inscrite au journal d’audit',
};

export const shareOwnerText = {
  owner: 'Propriétaire',
  you: 'Vous',
  groupHint: 'Tous les membres du groupe le gèrent, et il compte dans le quota du groupe.',
  ownHint: 'Le quota d’un groupe ne s’applique que si le groupe est propriétaire.',
};
