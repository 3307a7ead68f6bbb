// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const shareSearchText = {
  search: 'Teammappen zoeken',
  placeholder: 'Naam of eigenaar',
  orders: {
    name: 'Naam, A tot Z',
    'name-desc': 'Naam, Z tot A',
    owner: 'Eigenaar',
    largest: 'Grootste eerst',
    smallest: 'Kleinste eerst',
    newest: 'Nieuwste eerst',
    oldest: 'Oudste eerst',
  },
};

export const overrideText = {
  listFiles: (count: number) => `${plural(count, 'bestand', 'bestanden')} tonen`,
  listFilesHint: 'Het tonen van bestanden waarvoor je geen rechten hebt, komt in het auditlogboek.',
  openLink: 'Openen als beheerder',
  addressHidden: 'Adres verborgen: het openen komt in het auditlogboek',
};

export const shareOwnerText = {
  owner: 'Eigenaar',
  you: 'Jij',
  groupHint:
    'Alle leden van de groep beheren de map, en die telt mee voor het quotum van de groep.',
  ownHint: 'Het quotum van een groep geldt alleen als de groep eigenaar is.',
};
