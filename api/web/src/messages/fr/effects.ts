// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const effectsText = {
  dayCount: (days: number) => plural(days, 'jour', 'jours'),
  replacesQuota: (name: string, old: string, limit: string) =>
    `« ${name} » a déjà un quota de ${old}. Il sera remplacé par ${limit}.`,
  staysExempt: 'Le quota reste exempté et ne limite donc rien.',
  overLimit: (name: string, used: string, limit: string) =>
    `« ${name} » occupe déjà ${used} : une limite de ${limit} refusera les prochains ` + 'envois.',
  overSoftLimit: (name: string, used: string, limit: string) =>
    `« ${name} » occupe déjà ${used}, soit plus de ${limit} : le délai de grâce commence ` +
    'maintenant.',
  overGrace: (name: string, used: string, limit: string) =>
    `« ${name} » stocke déjà ${used}. Une limite de ${limit} ne laisse aucune tolérance, ` +
    'les nouveaux envois sont donc refusés aussitôt.',
  uploadsRefused: 'Envois refusés',
  groupFolders: 'Dossiers d’équipe d’un groupe',
  groupOwns: (names: string) =>
    `Cela limite ensemble les dossiers d’équipe qui appartiennent au groupe : ${names}. Ce ` +
    'que ses membres stockent ailleurs n’est pas limité.',
  groupOwnsNothing: (name: string) =>
    `« ${name} » ne possède aucun dossier d’équipe : ce quota ne limite donc rien. ` +
    'Attribuez un dossier d’équipe au groupe, ou définissez des quotas pour ses ' +
    'utilisateurs.',
  limitsFolders: (names: string) => `Dossiers d’équipe du groupe : ${names}`,
  limitsNothing: 'Ne limite rien : le groupe ne possède aucun dossier d’équipe',
  overDefault: (limit: string, names: string) =>
    `Ces utilisateurs occupent déjà plus de ${limit} et ne pourront plus rien envoyer : ` +
    `${names}`,
  defaultApplies: (name: string, used: string, limit: string) =>
    `Le quota par défaut de ${limit} s’appliquera. « ${name} » stocke déjà ${used} et ne ` +
    'pourra plus rien envoyer.',
  noDefault: (limit: string) =>
    `Les utilisateurs sans quota propre ne seront plus limités à ${limit}.`,
  replacesBudget: (name: string, old: string, limit: string) =>
    `« ${name} » a déjà un budget de ${old}. Il sera remplacé par ${limit}.`,
  budgetSpent: (used: string, time: string) =>
    `L’utilisation de cette période atteint déjà ${used} : les requêtes seront refusées ` +
    `jusqu’au ${time}.`,
  trashExpires: (age: string, size: string) =>
    `Les éléments dans la corbeille depuis plus de ${age} seront supprimés définitivement. ` +
    `La corbeille contient ${size} en tout.`,
  versionsExpire: (age: string, size: string) =>
    `Les versions remplacées il y a plus de ${age} seront supprimées définitivement. Les ` +
    `anciennes versions occupent ${size} en tout.`,
  versionsTrimmed: (count: string, size: string) =>
    `Au prochain enregistrement d’un fichier, seules ses ${count} dernières versions ` +
    `resteront. Les anciennes versions occupent ${size} en tout.`,
  linksStop: (count: string, names: string) =>
    `Liens qui cessent de fonctionner maintenant (${count}) : ${names}`,
  linksShortened: (count: string, names: string) =>
    `Liens qui expireront plus tôt (${count}) : ${names}`,
  linksBy: (count: string, name: string) => `${count} de ${name}`,
  guestsLockedOut: (count: string, names: string) =>
    `Invités qui ne pourront plus se connecter (${count}) : ${names}`,
  guestsExpire: (count: string, names: string) =>
    'Invités qui expirent maintenant et perdent tout ce qui a été partagé avec eux ' +
    `(${count}) : ${names}`,
  eventsExpire: (date: string, count: string) =>
    `Les événements antérieurs au ${date} seront supprimés définitivement : ${count}.`,
  fewerBackups: (changes: string) =>
    'La prochaine sauvegarde supprimera définitivement les sauvegardes que ces valeurs plus ' +
    `basses ne conservent plus : ${changes}`,
  shorterMinimum: (age: string, old: string) =>
    `Les fichiers de la règle pourront être supprimés définitivement après ${age} au lieu ` +
    `de ${old}.`,
  countsFromCreation: (age: string) =>
    'Les modifications ne prolongent plus la protection. Les fichiers créés il y a plus ' +
    `de ${age} la perdent maintenant.`,
  uncovered: (names: string) => `La règle ne protégera plus : ${names}`,
  membersLoseAccess: (count: string) =>
    `Membres qui perdent l’accès obtenu par ce groupe : ${count}`,
  youInherit: (names: string) => `Vous devenez propriétaire de ses dossiers d’équipe : ${names}`,
  limitKept: (limit: string) =>
    `Chacun garde la limite du groupe de ${limit}, sauf si la sienne est plus basse.`,
  foldersOrphaned: (names: string) =>
    `Ces dossiers restent sans propriétaire : ${names}. Pour les transmettre, traitez ` +
    'd’abord le départ de l’utilisateur.',
  linksEnd: (count: string) => `Liens externes qui prennent fin : ${count}`,
  guestsOrphaned: (count: string, names: string) =>
    `Invités qui expirent dans 7 jours sans nouveau responsable (${count}) : ${names}`,
  addressDropped: (address: string) =>
    '« Adresse dans les liens » est aussi supprimée. Les liens externes et de bienvenue ' +
    `commenceront par l’adresse du nœud au lieu de ${address}, qui peut être inaccessible ` +
    'aux autres.',
  exportLost: (time: string) =>
    `L’export du ${time} ne pourra plus être téléchargé. Un nouvel export contiendra les ` +
    'fichiers dans leur état du moment.',
};
