// Model-translated from ../en, and not reviewed by a native speaker.
export const noticesText = {
  inbox: 'Boîte de réception',
  following: 'Suivis',
  settings: 'Paramètres',
  markAllRead: 'Tout marquer comme lu',
  markRead: 'Marquer comme lu',
  isNew: 'Nouveau',
  empty: 'Aucune notification',
  emptyHint: 'Les partages, demandes, mentions et modifications suivies apparaissent ici.',
  noFollows: 'Vous ne suivez rien',
  noFollowsHint: 'Choisissez Suivre dans le menu d’un fichier, dossier ou dossier d’équipe.',
  share: 'Emplacement',
  since: 'Depuis',
  inTrash: 'Dans la corbeille',
  someone: 'Quelqu’un',
  shared: (who: string, name: string) => `${who} a partagé « ${name} » avec vous`,
  accessRequested: (who: string, name: string) => `${who} demande l’accès à « ${name} »`,
  accessDeclined: 'Votre demande d’accès a été refusée',
  mentioned: (who: string, name: string) => `${who} vous mentionne sur « ${name} »`,
  replied: (who: string, name: string) => `${who} a répondu sur « ${name} »`,
  sharedPersonal: (who: string) => `${who} a partagé ses fichiers personnels avec vous`,
  commented: (who: string, name: string) => `${who} a commenté «\u00a0${name}\u00a0»`,
  linkDisabled: (name: string) =>
    `Un lien vers «\u00a0${name}\u00a0» a été désactivé, car l’élément a été restreint ou supprimé`,
  uncheckedFiles: (name: string) =>
    `Des fichiers non vérifiés dans «\u00a0${name}\u00a0» attendent votre confirmation`,
  undelivered: (address: string, name: string) =>
    `L’e-mail à ${address} au sujet de «\u00a0${name}\u00a0» n’a pas été distribué`,
  keptBack: (name: string) => `« ${name} » n’a pas été copié sur le serveur connecté`,
  keptBackReasons: {
    private:
      'Cet élément y était peut-être privé. Demandez à un administrateur d’autoriser sa publication.',
    more_readers:
      'Plus d’utilisateurs qu’avant pourraient l’y lire. Demandez à un administrateur d’autoriser sa publication.',
    restricted:
      'Cet élément ou son dossier a ses propres autorisations. Supprimez-les, ainsi que toute restriction.',
    conflict_copy:
      'C’est une copie de conflit dont l’original n’y est pas dans le même dossier. Donnez-lui un nouveau nom.',
    folder:
      'Son dossier est retenu. Demandez à un administrateur d’autoriser la publication du dossier.',
  },
  keptBackToo: 'Il en va de même pour ces éléments :',
  moreKeptBack: 'D’autres éléments que ceux de la liste sont concernés.',
  changed: (name: string) => `Modifications dans « ${name} »`,
  until: (time: string) => `Jusqu’au ${time}`,
  created: (who: string, name: string) => `${who} a ajouté « ${name} »`,
  updated: (who: string, name: string) => `${who} a modifié « ${name} »`,
  deleted: (who: string, name: string) => `${who} a retiré « ${name} »`,
  moved: (who: string, name: string) => `${who} a déplacé « ${name} »`,
  renamed: (who: string, name: string) => `${who} a renommé « ${name} »`,
  restored: (who: string, name: string) => `${who} a restauré « ${name} »`,
  moreChanges: 'Il peut y avoir d’autres modifications.',
  settingsTitle: 'Paramètres de notification',
  settingsHint:
    'Toutes les notifications figurent sous la cloche. Choisissez celles à recevoir par e-mail.',
  noMail: 'Ce serveur n’envoie pas d’e-mail. Les notifications figurent sous la cloche.',
  mailShares: 'Un élément est partagé avec moi',
  mailRequests: 'Demandes d’accès',
  mailMentions: 'Un commentaire me mentionne',
  mailReplies: 'Réponses aux commentaires',
  mailComments: 'Commentaires sur mes fichiers et ceux que je suis',
  mailChanges: 'Résumés de ce que je suis',
  period: 'Résumés des éléments suivis',
  everyMinutes: (count: number) => `Toutes les ${count} min`,
  hourly: 'Toutes les heures',
  daily: 'Tous les jours',
  weekly: 'Toutes les semaines',
};
