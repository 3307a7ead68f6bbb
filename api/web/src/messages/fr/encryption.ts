// Model-translated from ../en, and not reviewed by a native speaker.
export const encryptionText = {
  title: 'Chiffrement',
  description:
    'Protège le contenu des fichiers, les aperçus et l’index de recherche sur les disques. ' +
    'Les noms et les autres métadonnées ne sont pas chiffrés.',
  states: {
    off: 'Désactivé',
    converting: 'Chiffrement en cours',
    purging: 'Suppression des anciennes copies',
    complete: 'Chiffré',
    incomplete: 'Incomplet',
  },
  hints: {
    off: 'Quiconque détient un disque peut en lire le contenu.',
    converting:
      'Le contenu existant est en cours de chiffrement avec les dernières clés. Les fichiers ' +
      'restent disponibles.',
    purging: 'Chaque nœud supprime de ses disques les copies remplacées.',
    complete: 'Tout le contenu des fichiers est chiffré avec les dernières clés.',
    incomplete:
      'Le contenu perdu ne peut pas être chiffré. Renvoyez les fichiers concernés ou supprimez-' +
      'les définitivement. La page Cluster en donne la liste.',
  },
  waits: {
    key: 'En attente du fournisseur de clés.',
    nodes: 'En attente de\u00a0:',
    space: 'En attente d’espace libre.',
    uploads: 'En attente d’envois antérieurs sur\u00a0:',
    chunks: 'Nouvel essai pour les blocs qui n’ont pas pu être lus ou écrits.',
  },
  node: (id: number) => `Nœud ${id}`,
  chunks: (done: string, total: string) => `Blocs\u00a0: ${done} sur ${total}`,
  lost: (count: string) => `Blocs perdus\u00a0: ${count}`,
  turnOn: 'Activer le chiffrement',
  turnOnHint:
    'L’activation se fait sur les serveurs et est irréversible. Le manuel explique aussi ' +
    'comment utiliser Vault au lieu d’un fichier de clé.',
  createKey: '1. Créer un fichier de clé hors des disques de données et le copier sur chaque nœud',
  configure: '2. Redémarrer chaque nœud avec ce paramètre',
  enable: '3. Exécuter ceci sur un nœud, puis mettre la clé de récupération en lieu sûr',
  rootKey: 'Clé racine',
  rootKeyHint: 'Protège les clés des organisations. La clé de récupération en est une copie.',
  provider: 'Fournisseur de clés',
  providers: {
    key_file: 'Fichier de clé',
    vault: 'Vault',
  },
  availability: 'Disponibilité',
  available: 'Disponible',
  unavailable: 'Indisponible',
  version: 'Version de la clé',
  created: 'Création',
  fingerprint: 'Empreinte de la clé de récupération',
  tenantKeys: 'Clés des organisations',
  tenant: 'Organisation',
  unused: 'Pas encore utilisée',
  rotate: 'Renouveler',
  rotateAll: 'Renouveler toutes les clés',
  rotateOne: (name: string) => `Renouveler la clé de ${name}`,
  rotateWarning:
    'Tout le contenu concerné est relu et réécrit, ce qui peut durer des heures et ne peut ' +
    'pas être arrêté. Les fichiers restent disponibles et la clé de récupération ne change ' +
    'pas.',
};
