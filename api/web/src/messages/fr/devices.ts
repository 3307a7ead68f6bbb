// Model-translated from ../en, and not reviewed by a native speaker.
export const devicesText = {
  title: 'Appareils',
  titleOf: (name: string) => `Appareils de ${name}`,
  hint: 'Tous vos appareils connectés. Si vous en perdez un, révoquez-le ou effacez-le ici.',
  none: 'Aucun appareil n’est connecté.',
  kinds: {
    session: 'Session',
    app_password: 'Mot de passe d’application',
    token: 'Jeton d’accès',
  },
  statuses: {
    active: 'Actif',
    revoked: 'Révoqué',
    wipe_pending: 'Effacement en attente',
    wiped: 'Effacé',
  },
  current: 'Cet appareil',
  partlyWiped: 'Effacé en partie',
  revoke: 'Révoquer',
  revokeTitle: (name: string) => `Révoquer «\u00a0${name}\u00a0»\u00a0?`,
  revokeWarning: 'L’appareil perd aussitôt l’accès. Il garde ses fichiers et peut se reconnecter.',
  revokeBrowser:
    'Le navigateur perd aussitôt l’accès et efface ses fichiers hors ligne dès qu’il rouvre ' +
    'l’application avec une connexion.',
  revokeCurrent: 'Il s’agit du navigateur que vous utilisez. Votre session sera fermée.',
  wipe: 'Effacer',
  wipeTitle: (name: string) => `Effacer «\u00a0${name}\u00a0»\u00a0?`,
  wipeWarning:
    'L’appareil perd aussitôt l’accès et supprime ses fichiers synchronisés à sa prochaine ' +
    'connexion. Rien n’est supprimé sur le serveur.',
  wipeBrowser: 'L’effacement supprime aussi les fichiers que le navigateur n’a pas encore envoyés.',
  keepsUnsent:
    'Les fichiers absents du serveur restent sur l’appareil et figurent dans le rapport.',
  deletesAll:
    'Un client Nextcloud supprime aussi les modifications non envoyées. Les autres programmes ' +
    'ignorent l’effacement.',
  cannotWipe: 'Effacement impossible',
  wipeFirst:
    'Un client de bureau Nextcloud ne pourra plus être effacé ensuite. Pour supprimer ses ' +
    'fichiers, effacez-le d’abord sous Appareils.',
  missedWipe:
    'Le client de bureau Nextcloud s’est déconnecté et garde ses fichiers. L’effacement ' +
    'n’atteint que les autres appareils ayant ce mot de passe d’application.',
  androidWipe: 'L’application Nextcloud pour Android n’efface les fichiers qu’à son ouverture.',
  otherPasswords: (names: string) =>
    `Ces mots de passe d’application restent valides (${names}). ` +
    'Révoquez ceux qui ont été créés ou enregistrés sur cet appareil.',
  acceptLoss: 'J’accepte la perte des modifications non envoyées',
  report: 'Rapport d’effacement',
  reportTitle: (name: string) => `Effacement de «\u00a0${name}\u00a0»`,
  removed: 'Fichiers supprimés',
  kept: 'Fichiers conservés',
  incomplete:
    'Un dossier synchronisé n’a pas pu être examiné. D’autres fichiers peuvent rester sur ' +
    'l’appareil.',
};
