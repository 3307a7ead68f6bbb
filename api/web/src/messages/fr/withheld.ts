// Model-translated from ../en, and not reviewed by a native speaker.
export const withheldText = {
  scan: 'Antivirus',
  found: (signature: string) => `L’antivirus a trouvé « ${signature} ».`,
  infected:
    'Cette version est bloquée. Restaurez une version antérieure, importez-en une saine ou ' +
    'contactez un administrateur.',
  released: 'Un administrateur a débloqué le fichier.',
  untilScanned: 'Ce fichier est bloqué jusqu’à son analyse par l’antivirus.',
  blocked: 'Ce fichier est bloqué',
  waiting: 'En attente de l’analyse antivirus…',
  opensLater: 'Le fichier s’ouvrira ici si l’analyse ne trouve rien.',
  notice: (name: string) => `Un logiciel malveillant a été trouvé dans « ${name} »`,
  noticeUnnamed: 'Un logiciel malveillant a été trouvé dans un fichier que vous avez importé',
  noticeDetail: (version: number, signature: string) =>
    `La version ${version} a été bloquée à cause de « ${signature} ».`,
  copyRemoved: (subject: string) =>
    `Retiré de cet appareil, car l’antivirus a trouvé un logiciel malveillant\u00a0: ${subject}`,
};
