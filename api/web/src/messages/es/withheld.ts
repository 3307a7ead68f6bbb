// Model-translated from ../en, and not reviewed by a native speaker.
export const withheldText = {
  scan: 'Antivirus',
  found: (signature: string) => `El antivirus encontró «${signature}».`,
  infected:
    'Esta versión está bloqueada. Restaura una versión anterior, sube una limpia o consulta a ' +
    'un administrador.',
  released: 'Un administrador ha desbloqueado el archivo.',
  untilScanned: 'Este archivo está bloqueado hasta que el antivirus lo analice.',
  blocked: 'Este archivo está bloqueado',
  waiting: 'Esperando el análisis antivirus…',
  opensLater: 'El archivo se abrirá aquí si el análisis no encuentra nada.',
  notice: (name: string) => `Se encontró malware en «${name}»`,
  noticeUnnamed: 'Se encontró malware en un archivo que subiste',
  noticeDetail: (version: number, signature: string) =>
    `La versión ${version} se bloqueó por «${signature}».`,
  copyRemoved: (subject: string) =>
    `Se quitó de este dispositivo porque el antivirus encontró malware: ${subject}`,
};
