// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const accessText = {
  title: 'Qui a accès',
  find: 'Rechercher un utilisateur',
  exportCsv: 'Exporter en CSV',
  who: 'Utilisateur ou lien',
  why: 'Motif',
  place: 'Dossier d’équipe, dossier ou fichier',
  noMatch: 'Aucun utilisateur correspondant n’a accès.',
  itemHint:
    'Les éléments dotés de leurs propres autorisations peuvent différer. Chacun a son rapport.',
  partial: 'Tout n’est pas affiché. L’export est complet.',
  guest: 'Invité',
  serviceAccount: 'Compte de service',
  suspended: 'Suspendu',
  blocked: 'Connexion impossible',
  link: (type: string) => `Lien\u00a0: ${type}`,
  linkOrigin: (place: string, name: string) => `Vers ${place}, par ${name}`,
  password: 'Mot de passe',
  allowList: 'Liste d’autorisation',
  contents: (access: string) => `Contenu\u00a0: ${access}`,
  ownContents: (access: string) => `Ses propres éléments\u00a0: ${access}`,
  ends: (date: string) => `Prend fin le ${date}`,
  until: (date: string) => `jusqu’au ${date}`,
  byEntry: (place: string) => `Entrée sur ${place}`,
  byRole: (role: string) => `Rôle dans le dossier d’équipe\u00a0: ${role}`,
  throughGroup: (name: string) => `par le groupe ${name}`,
  throughAGroup: 'par un groupe',
  reasons: {
    public: 'Le dossier d’équipe est public',
    item_owner: 'Propriétaire de l’élément',
    share_manager: 'Propriétaire ou gestionnaire du dossier d’équipe',
    share_setting: 'Le dossier d’équipe permet à qui peut modifier de partager',
    administrator: 'Rôle d’administrateur (journalisé)',
  },

  report: 'Rapport d’accès',
  userTitle: (name: string) => `Accès de ${name}`,
  userHint:
    'Chaque ligne vaut pour tout son contenu, sauf si une autre ligne en dispose autrement.',
  blockedHint: 'Ce compte ne peut pas se connecter, ni donc utiliser ces autorisations.',
  nothing: 'Aucun accès à un dossier d’équipe, un dossier ou un fichier.',
  ownTitle: 'Vos accès',
  ownHint: 'Les dossiers d’équipe, dossiers et fichiers auxquels vous avez accès, et pourquoi.',

  titles: {
    remove: (name: string) => `Retirer ${name}\u00a0?`,
    removeEntry: (name: string) => `Supprimer l’entrée de ${name}\u00a0?`,
    restoreEntry: (name: string) => `Rétablir l’entrée de ${name}\u00a0?`,
    restrict: (name: string) => `Restreindre «\u00a0${name}\u00a0»\u00a0?`,
    unrestrict: (name: string) => `Lever la restriction de «\u00a0${name}\u00a0»\u00a0?`,
    openToAll: (name: string) => `Ouvrir «\u00a0${name}\u00a0» à l’organisation\u00a0?`,
    closeToAll: (name: string) => `Réserver «\u00a0${name}\u00a0» à ses membres\u00a0?`,
  },
  will: (who: string, count: number, verb: string, what: string) =>
    `${who} ${count === 1 ? 'pourra' : 'pourront'} ${verb} ${what}.`,
  willNot: (who: string, count: number, verb: string, what: string) =>
    `${who} ne ${count === 1 ? 'pourra' : 'pourront'} plus ${verb} ${what}.`,
  youWillNot: (verb: string, what: string) => `Vous ne pourrez plus ${verb} ${what}.`,
  verbs: {
    open: 'ouvrir',
    openAndEdit: 'ouvrir et modifier',
    edit: 'modifier',
    add: 'ajouter des fichiers à',
    share: 'partager',
  },
  itemsIn: (subject: string) => `des éléments de ${subject}`,
  more: (count: number) => `${count} de plus`,
  guestNamed: (name: string) => `${name} (invité)`,
  guestsOf: (name: string) => `Les invités de «\u00a0${name}\u00a0»`,
  otherGuestsOf: (name: string) => `tout autre invité de «\u00a0${name}\u00a0»`,
  otherReadersOf: (name: string) => `toute autre personne ayant accès à «\u00a0${name}\u00a0»`,
  readersOf: (name: string) => `Toute personne ayant accès à «\u00a0${name}\u00a0»`,
  endedLinks: 'Ces liens seront désactivés',
  keepLink: (place: string, name: string) => `Conserver le lien vers ${place}, de ${name}`,
  otherEndedLinks: (count: number) => `Liens d’autres utilisateurs\u00a0: ${count}`,
  linkToHidden: 'Toute personne ayant un lien vers un élément restreint',
  anyoneWithLink: (name: string) => `Toute personne ayant le lien vers «\u00a0${name}\u00a0»`,
  restrictedLinkTo: (name: string) =>
    `Toute personne admise par le lien protégé vers «\u00a0${name}\u00a0»`,
  changes: 'Changements d’accès',
  fillIn: 'Choisissez un bénéficiaire et des autorisations pour voir l’effet.',
  checking: 'Vérification des accès qui changent…',
  failed: (reason: string) => `L’effet sur les accès n’a pas pu être vérifié. ${reason}`,
  noChange: 'Les accès restent les mêmes pour tous.',
  onlyYours: 'Seul votre propre accès change.',
  affected: (count: number) =>
    'L’accès change pour ' +
    `${plural(count, 'autre utilisateur ou lien', 'autres utilisateurs ou liens')}.`,
  gains: (access: string) => `Obtient\u00a0: ${access}`,
  loses: (access: string) => `Perd\u00a0: ${access}`,
  gainsInside: (access: string) => `Obtient sur le contenu\u00a0: ${access}`,
  losesInside: (access: string) => `Perd sur le contenu\u00a0: ${access}`,
  notShown: (count: number) => `et ${count.toLocaleString('fr')} de plus`,
  rejected: (count: number) =>
    `Sans compter ${plural(count, 'élément impossible', 'éléments impossibles')} à déplacer ici.`,
  incomplete: 'Ce changement est trop vaste pour être vérifié. D’autres accès peuvent changer.',
  assumesOwnership: 'Certains changements ne valent que pour ceux qui y possèdent des éléments.',
  nameTaken:
    'Un nom est déjà pris ici. À l’étape suivante, vous pourrez garder les deux éléments ou ' +
    'ignorer le vôtre.',
  namesTaken: (count: number) => `${count} noms sont déjà pris`,
  replaceHint:
    'Si vous remplacez un fichier, il va dans la corbeille avec ses versions, ses ' +
    'commentaires et ses liens.',
};
