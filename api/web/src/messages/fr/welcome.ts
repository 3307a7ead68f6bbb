// Model-translated from ../en, and not reviewed by a native speaker.
export const welcomeText = {
  send: 'Envoyer un lien de bienvenue',
  onCreate: 'Laisser l’utilisateur choisir un mot de passe',
  onCreateHint:
    'L’utilisateur reçoit un e-mail de bienvenue. Sans serveur de messagerie, vous ' +
    'obtenez un lien à transmettre.',
  explanation: (email: string) =>
    `Ce lien permet à ${email} de choisir un mot de passe. Il fonctionne une fois, pendant ` +
    '7 jours, et annule les liens précédents.',
  passOn: 'Afficher le lien au lieu de l’envoyer',
  noMail: 'Ce serveur n’envoie pas d’e-mails : vous transmettez le lien vous-même.',
  createLink: 'Créer le lien',
  queued: (email: string) => `Un e-mail de bienvenue pour ${email} est en file d’attente.`,
  linkTitle: 'Lien de bienvenue',
  linkFor: (email: string) => `Lien pour ${email}`,
  linkHint:
    'Toute personne qui l’a peut définir le mot de passe, une fois, sous 7 jours. Il ' +
    'n’est affiché que maintenant.',
  guestLinkHint:
    'Ce serveur n’envoie pas d’e-mails. Ne donnez ce lien qu’à l’invité : il définit son ' +
    'mot de passe, une fois, sous 7 jours.',
  guestHasPassword:
    'Ce serveur n’envoie pas d’e-mails. Transmettez ce lien ; l’invité se connecte avec ' +
    'son mot de passe.',
  askAdministrator: (email: string) =>
    `Ce serveur n’envoie pas d’e-mails, et le compte de ${email} est déjà utilisé ou ` +
    'contient des partages d’autres personnes. Demandez à un administrateur de lui donner ' +
    'un lien de bienvenue.',
  signInOff: (email: string) =>
    `${email} ne peut pas encore se connecter. L’opérateur doit activer le paramètre ` +
    'identity.built_in.',
};

export const userImportText = {
  title: 'Importer des utilisateurs',
  file: 'Fichier CSV ou Excel',
  fileHint:
    'Avec la colonne email, et éventuellement name, groups et admin_role. Les exports de ' +
    'Google Workspace et Microsoft 365 fonctionnent aussi. Jusqu’à 20 000 lignes.',
  welcome: 'Liens de bienvenue',
  noWelcome: 'Pas maintenant',
  byMail: 'Les envoyer par e-mail aux utilisateurs',
  byLink: 'Me les donner pour les transmettre',
  check: 'Vérifier le fichier',
  submit: 'Importer',
  download: 'Télécharger le résultat',
  checked: 'Rien n’a encore changé. Voici ce que fera l’import.',
  imported: 'L’import est terminé.',
  someFailed:
    'Les lignes en erreur sont ignorées. Vous pouvez les corriger et réimporter le même ' +
    'fichier.',
  saveLinks:
    'Téléchargez le résultat maintenant : il contient les liens de bienvenue, qui ne ' +
    'seront plus affichés.',
  deferred: (count: string) =>
    `E-mails de bienvenue au-delà de la limite : ${count}. Réimportez le fichier dans une ` +
    'heure pour les envoyer.',
  newGroups: (names: string) => `Nouveaux groupes : ${names}`,
  groups: (names: string) => `Groupes : ${names}`,
  ignored: (names: string) => `Colonnes ignorées : ${names}`,
  encoding: 'Encodage',
  guessEncoding: 'Deviner',
  assumedEncoding: (name: string) =>
    `Le fichier n’est pas en Unicode, son encodage a donc été deviné\u00a0: ${name}. Vérifiez ` +
    'les noms. Si l’un d’eux est incorrect, choisissez un autre encodage ou enregistrez le ' +
    'fichier en UTF-8.',
  more: (count: string) => `Autres lignes dans le téléchargement : ${count}`,
  rows: 'Lignes du fichier',
  line: 'Ligne',
  result: 'Résultat',
  results: {
    created: 'Nouveau',
    converted: 'L’invité devient utilisateur',
    updated: 'Modifié',
    unchanged: 'Inchangé',
    merged: 'Fusionné',
    skipped: 'Ignoré',
    failed: 'En erreur',
  },
  welcomes: {
    mail: 'E-mail de bienvenue',
    link: 'Lien de bienvenue',
    deferred: 'E-mail de bienvenue non envoyé',
  },
};

export const waitingText = {
  noLink: 'Ne peut pas encore se connecter',
  invited: 'Invitation envoyée',
  undelivered: 'Échec de l’e-mail de bienvenue',
  delayed: (count: string) =>
    'Les e-mails sont retardés, les utilisateurs invités n’ont donc peut-être pas encore ' +
    `leur lien. Messages en attente du serveur de messagerie : ${count}`,
  undeliveredTo: (names: string) =>
    `L’e-mail de bienvenue n’a pas été remis à : ${names}. Corrigez l’adresse et ` +
    'renvoyez-le, ou transmettez un lien.',
  withoutLink: (count: string, names: string) =>
    `Utilisateurs sans mot de passe ni lien de bienvenue (${count}) : ${names}`,
  mailAll: 'Envoyer les liens de bienvenue',
  later:
    'Les nouveaux utilisateurs ne pourront ni se connecter ni utiliser « Mot de passe ' +
    'oublié ? » avant de recevoir un lien de bienvenue.',
};
