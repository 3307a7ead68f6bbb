// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const carriedText = {
  title: 'Restrictions reprises',
  description:
    'Ces éléments ont reçu les restrictions d’un autre élément. Certains membres ne les voient donc peut-être pas.',
  selection: 'Sélection',
  path: 'Chemin',
  reason: 'Raison',
  from: 'Origine',
  since: 'Depuis',
  hasOtherEntries: 'Autres entrées possibles',
  cannotRelease:
    'Pour un élément que vous ne pouvez pas sélectionner, adressez-vous à un gestionnaire du dossier d’équipe.',
  selectGuesses: 'Sélectionner toutes les suppositions',
  noGuesses: 'Il n’y a aucune supposition que vous puissiez lever en bloc.',
  release: 'Lever…',
  releaseSubmit: 'Lever',
  releaseTitle: (count: number) =>
    `Lever les restrictions de ${plural(count, 'élément', 'éléments')}\u00a0?`,
  releaseHint:
    'Chaque élément reçoit les autorisations de son dossier. Toute personne qui peut lire ce dossier pourra lire l’élément.',
  otherEntriesWarning: (count: number) =>
    `Pour ${plural(count, 'élément', 'éléments')}, il peut aussi exister des entrées d’autorisation d’une autre origine. Elles seront également retirées.`,
  released: (count: number) => `Restrictions levées pour ${plural(count, 'élément', 'éléments')}.`,
  reasons: {
    content: 'Même contenu',
    backup: 'Sauvegarde, fichier temporaire ou copie de conflit',
    path: 'Enregistré au même chemin',
    temporary: 'Laissé par un enregistrement inachevé',
    guess: 'Supposition d’une ancienne version de ScaiDrive',
    unknown: 'Autre raison',
  },
};
