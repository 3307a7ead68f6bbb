// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const decisionsText = {
  you: 'Vous',
  pause: {
    menu: 'Mettre en pause pour une durée limitée',
    halfHour: 'Pause de 30 minutes',
    twoHours: 'Pause de 2 heures',
    untilTomorrow: 'Pause jusqu’à demain',
    until: (time: string) => `En pause jusqu’au ${time}.`,
  },
  conflict: {
    mine: 'Votre version',
    theirs: 'L’autre version',
    original: 'L’original',
    copy: 'La copie',
    open: 'Ouvrir',
  },
  activity: {
    by: (name: string) => `Modifié par ${name}`,
    byYou: 'Modifié par vous',
    versions: 'Voir les versions',
    showInTrash: 'Voir dans la corbeille locale',
    undo: 'Annuler la modification',
    undoOf: (name: string) => `Annuler la modification de ${name}`,
    undoTitles: {
      restore_version: (name: string) =>
        `Restaurer la version précédente de «\u00a0${name}\u00a0»\u00a0?`,
      move_back: (name: string) => `Remettre «\u00a0${name}\u00a0» à sa place\u00a0?`,
      restore_from_trash: (name: string) => `Restaurer «\u00a0${name}\u00a0»\u00a0?`,
    },
    undoHints: {
      restore_version:
        'Le contenu que cet ordinateur avait avant la modification revient pour tout le monde. Le plus récent est conservé comme version.',
      move_back: 'L’élément retrouve son nom et son emplacement, pour tout le monde.',
      restore_from_trash: 'L’élément sort de la corbeille du serveur, pour tout le monde.',
    },
    undoDone: 'La modification a été annulée sur le serveur.',
    undone: 'Annulé',
  },
  skipped: {
    upload: 'Envoyer',
    uploadAll: 'Tout envoyer',
    keepLocal: 'Garder en local',
    keepAllLocal: 'Tout garder en local',
    proposal: (name: string) => `Le nom «\u00a0${name}\u00a0» permettrait la synchronisation.`,
    useName: 'Utiliser ce nom',
    ignoreAll: 'Tout ignorer',
    ignored: (count: number) =>
      `${plural(count, 'élément ignoré', 'éléments ignorés')} sur cet ordinateur.`,
    items: (count: number) => `Voir ${plural(count, 'élément', 'éléments')}`,
    more: (count: number) => `et ${plural(count, 'autre élément', 'autres éléments')}`,
    causes: {
      infected: 'Fichiers infectés',
      not_scanned: 'Non analysés par l’antivirus',
      not_allowed: 'Autorisation manquante',
      quota: 'Stockage insuffisant',
      disk_full: 'Le disque de cet ordinateur est plein',
      refused: 'Refusé par le serveur',
      failed: 'Lecture ou écriture impossible',
      name_not_allowed: 'Noms que le dossier d’équipe n’autorise pas',
      name_not_supported: 'Noms inutilisables sur cet ordinateur',
      name_clash: 'Noms trop proches',
      name_taken: 'Noms déjà pris',
      renamed: 'Nouveau nom non synchronisé',
      unsynced: 'Déplacés vers ou depuis un dossier non synchronisé',
      formerly_ignored: 'Éléments qui ne sont plus ignorés',
      kept_local: 'Gardés sur cet ordinateur',
      open: 'En attente de documents ouverts',
      busy: 'Verrouillés ou en cours de modification',
      invalid_pattern: 'Motifs non valides',
      beside_single_file: 'À côté d’un fichier partagé',
      unchecked: 'Dossiers décochés',
      own_folder: 'Dossiers propres à ScaiDrive',
      link: 'Liens symboliques et fichiers spéciaux',
    },
    advice: {
      infected:
        'L’antivirus a trouvé un logiciel malveillant dans leur dernière version, qui n’est donc pas téléchargée. Restaurez une version antérieure dans l’application web, ou contactez un administrateur.',
      not_scanned:
        'Votre organisation bloque les fichiers non analysés. Ils seront téléchargés dès que le serveur le permettra.',
      not_allowed:
        'Demandez à un gestionnaire du dossier d’équipe l’autorisation de faire ces ' +
        'modifications.',
      quota: 'Videz la corbeille dans l’application web ou demandez un quota plus élevé.',
      disk_full: 'Libérez de la place sur le disque ou synchronisez moins de dossiers.',
      refused: 'Vos modifications sont conservées sur cet ordinateur.',
      failed: 'Vérifiez les droits de ces éléments sur cet ordinateur.',
      name_not_allowed: 'Renommez-les pour les synchroniser.',
      name_not_supported: 'Renommez-les ici ou dans l’application web.',
      name_clash:
        'Un autre nom ne diffère que par les majuscules ou le codage des accents. Renommez l’un des deux.',
      name_taken: 'Un autre élément du serveur porte le même nom. Renommez le vôtre.',
      renamed: 'Ils restent sur le serveur sous leur ancien nom.',
      unsynced:
        'Ils contiennent des modifications non envoyées. Remettez-les en place ou synchronisez aussi ce dossier.',
      formerly_ignored:
        'Cet ordinateur les ignorait jusqu’à ce qu’un collègue modifie le fichier de motifs ou déplace un élément. Choisissez de les envoyer ou non.',
      kept_local:
        'Aucun motif ne leur correspond, mais ils restent sur cet ordinateur tant que vous ne les envoyez pas. Vous n’avez rien à faire.',
      open: 'La modification, le déplacement ou la suppression d’un collègue attend que vous fermiez le document sur cet ordinateur.',
      busy: 'Ils seront synchronisés dès qu’ils seront déverrouillés ou ne changeront plus.',
      invalid_pattern: 'Ces lignes sont sans effet tant qu’elles ne sont pas corrigées.',
      beside_single_file:
        'Ce dossier ne synchronise qu’un fichier. Déplacez les autres dans un autre dossier synchronisé.',
      unchecked:
        'Leurs fichiers ne sont pas envoyés. Cochez à nouveau le dossier, ou déplacez les fichiers.',
      own_folder:
        'Ils contiennent les réglages de cette application et ne sont jamais synchronisés.',
      link: 'Ils ne sont jamais synchronisés. Pour synchroniser la cible d’un lien, déplacez-la dans ce dossier.',
    },
  },
  localTrash: {
    title: 'Corbeille locale',
    hint: 'Les fichiers que la synchro retire de cet ordinateur restent ici jusqu’à 30 jours. Si la place manque, les plus anciens sont supprimés plus tôt.',
    size: (count: number, size: string) =>
      `La corbeille locale contient ${plural(count, 'fichier', 'fichiers')} (${size}).`,
    isEmpty: 'La corbeille locale est vide.',
    empty: 'Vider la corbeille locale',
    emptyTitle: 'Vider la corbeille locale\u00a0?',
    emptyHint:
      'Ses fichiers sont définitivement supprimés de cet ordinateur. Rien ne change sur le serveur.',
    unconfirmed: (count: number) =>
      `Le serveur n’a peut-être aucune copie de ${plural(count, 'fichier', 'fichiers')}, par exemple des versions que vous avez écartées lors d’un conflit.`,
  },
  patterns: {
    open: 'Modifier les motifs à ignorer',
    paused: 'Reprenez d’abord la synchronisation.',
    title: (name: string) => `Éléments à ignorer dans «\u00a0${name}\u00a0»`,
    hint: 'Les éléments ignorés restent où ils sont, ici et sur le serveur, et ne sont pas synchronisés. Si vous retirez un motif, les modifications sont rattrapées et les éléments manquants téléchargés.',
    device: 'Sur cet ordinateur',
    deviceHint:
      'Un motif par ligne. *.tmp vaut dans tous les dossiers, /build seulement à la racine, et [*] désigne un astérisque.',
    shared: 'Pour tous ceux qui synchronisent ce dossier',
    sharedHint: 'Enregistré dans le fichier .scaidriveignore, avec la syntaxe de .gitignore.',
    reload: 'Abandonner mes modifications et recharger',
  },
};
