// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const restoreText = {
  menu: 'Restaurer à une date',
  title: (name: string) => `Restaurer «\u00a0${name}\u00a0»`,
  hint:
    'Les fichiers retrouvent leur contenu, leur nom et leur emplacement d’alors\u00a0; les ' +
    'plus récents vont à la corbeille. Les autorisations ne changent pas. Vous pouvez ' +
    'annuler une restauration pendant sept jours.',
  time: 'Restaurer au',
  timeHint: 'Dans votre fuseau horaire.',
  submit: 'Restaurer',
  unchanged: 'Rien n’a changé depuis.',
  incomplete: 'Il y a trop de modifications pour l’aperçu. La restauration les couvre toutes.',
  changes: 'Modifications',
  item: 'Élément',
  change: 'Modification',
  actions: {
    undelete: 'Sortie de la corbeille',
    move: 'Ancien nom ou emplacement',
    revert: 'Ancien contenu',
    trash: 'Mise à la corbeille',
  },
  counts: {
    reverted: 'Ancien contenu',
    moved: 'Ancien nom ou emplacement',
    undeleted: 'Sortie de la corbeille',
    trashed: 'Mise à la corbeille',
    unavailable: 'Désormais indisponible',
    skipped: 'Verrouillé ou non autorisé',
  },
  running: 'Restauration en cours. Vous pouvez fermer cette fenêtre.',
  restored: (time: string) => `État du ${time} restauré.`,
  undone: 'La dernière restauration a été annulée.',
  stopped: 'La dernière restauration a été interrompue.',
  skippedHint:
    'Les éléments ignorés sont peut-être dans un dossier restreint. Dans la fenêtre de ' +
    'partage, choisissez «\u00a0Prendre l’accès\u00a0» sous «\u00a0Partagé à ' +
    'l’intérieur\u00a0», puis relancez la restauration.',
  lostAccess: (count: string) => `Accès non restaurés\u00a0: ${count}`,
  lostAccessFailed: (reason: string) =>
    `Impossible de vérifier si tous les accès ont été restaurés. ${reason}`,
  hadAccess: 'Avait accès',
  others: 'Tous les autres',
  incompleteResult: (count: number) =>
    `Impossible de restaurer ${plural(count, 'élément', 'éléments')}.`,
};
