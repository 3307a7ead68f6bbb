// Model-translated from ../en, and not reviewed by a native speaker.
export const scanningText = {
  statuses: {
    clean: 'Aucun logiciel malveillant trouvé',
    infected: 'Infecté',
    released: 'Signalé, mais débloqué',
    pending: 'Pas encore analysé',
    not_scanned: 'Non analysé',
  },
  causes: {
    too_large: 'Non analysé\u00a0: trop volumineux',
    encrypted: 'Non analysé\u00a0: chiffré',
    unsupported: 'Non analysé\u00a0: format non pris en charge',
    failed: 'Non analysé\u00a0: l’analyse a échoué',
  },
  errors: {
    infected:
      'L’antivirus a trouvé un logiciel malveillant dans ce fichier, qui ne peut être ni ouvert ' +
      'ni téléchargé. Utilisez une version antérieure ou contactez un administrateur.',
    pending: 'Ce fichier n’a pas encore été analysé par l’antivirus. Réessayez plus tard.',
    unscanned:
      'Votre organisation bloque les fichiers non analysés par l’antivirus. Contactez un ' +
      'administrateur.',
  },
};
