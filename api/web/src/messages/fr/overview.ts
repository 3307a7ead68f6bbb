// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const overviewText = {
  title: 'Vue d’ensemble',
  description: 'Ce qui requiert votre attention et ce qu’il reste à configurer.',
  back: 'Retour aux fichiers',
  more: 'Plus',
  groups: {
    people: 'Personnes et connexion',
    content: 'Contenu',
    compliance: 'Conformité',
    system: 'Système',
    platform: 'Plateforme',
  },
  attention: 'À vérifier',
  allWell: 'Rien à signaler.',
  setup: 'Pas encore configuré',
  setupHint: 'Ces étapes sont facultatives.',
  unchecked: 'Vérification impossible.',

  clusterDegraded: 'Le cluster est dégradé.',
  clusterUnavailable: 'Le cluster est indisponible.',
  problems: {
    content: 'Des fichiers sont peut-être illisibles.',
    backups: 'Les sauvegardes demandent votre attention.',
    key: 'L’accès à la clé de chiffrement demande votre attention.',
    clock: 'Une horloge est peut-être déréglée.',
    background: 'Des tâches de fond échouent.',
    integration: 'Une intégration est en échec.',
  },
  lowSpace: (free: string) => `Les disques sont presque pleins\u00a0: il reste ${free}.`,
  quotas: (count: number) => `${plural(count, 'quota atteint', 'quotas atteints')} ou presque.`,
  budgets: (count: number) => `${plural(count, 'budget épuisé', 'budgets épuisés')} ou presque.`,
  searchStalled: 'L’indexation est bloquée.',
  unreadable: (count: number) =>
    `Le texte de ${plural(count, 'fichier', 'fichiers')} n’est pas entièrement indexé.`,
  connectorFailed: (name: string) => `Le connecteur «\u00a0${name}\u00a0» a échoué.`,
  connectorPartial: (name: string) =>
    `Le connecteur «\u00a0${name}\u00a0» ne peut pas synchroniser certains fichiers.`,
  connectorStale: (name: string) =>
    `Le connecteur «\u00a0${name}\u00a0» est en pause. Ses autorisations importées peuvent être obsolètes.`,
  deletionsHeld: (name: string) =>
    `Le connecteur «\u00a0${name}\u00a0» attend que vous confirmiez des suppressions.`,
  directoryFailed: 'La dernière synchronisation de l’annuaire a échoué.',
  relinksHeld: 'Des entrées de l’annuaire ont changé d’identifiant et sont à lier à nouveau.',
  removalsHeld: 'La synchronisation de l’annuaire attend que vous confirmiez des retraits.',
  webhookFailing: (name: string) =>
    `Le webhook «\u00a0${name}\u00a0» ne transmet pas ses événements.`,
  jobsFailed: (count: number) => `${plural(count, 'tâche a', 'tâches ont')} échoué.`,
  tenantsDeleted: (count: number) =>
    `${plural(count, 'organisation', 'organisations')} en attente de suppression définitive.`,
  deletionBlocked: (name: string) => `La suppression de «\u00a0${name}\u00a0» est bloquée.`,
  tenantsSuspended: (count: number) =>
    `${plural(count, 'organisation suspendue', 'organisations suspendues')}.`,

  addSignOn: 'Permettez la connexion via votre fournisseur d’identité.',
  requireSecondFactor: 'Exigez un second facteur pour la connexion par mot de passe.',
  addProvider: 'Ajoutez un fournisseur d’embeddings pour la recherche sémantique.',
  installOcr: 'Installez Tesseract sur les nœuds pour chercher dans les documents numérisés.',
  addTenants: 'Ajoutez chaque organisation que vous hébergez.',
  addNodes: 'Utilisez au moins trois nœuds pour tolérer une panne.',
};
