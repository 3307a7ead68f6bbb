// Model-translated from ../en, and not reviewed by a native speaker.
export const withheldText = {
  scan: 'Virenprüfung',
  found: (signature: string) => `Der Virenscanner hat „${signature}“ gefunden.`,
  infected:
    'Diese Version ist gesperrt. Stellen Sie eine frühere Version wieder her, laden Sie eine ' +
    'saubere hoch, oder fragen Sie einen Administrator.',
  released: 'Ein Administrator hat die Datei zugelassen.',
  untilScanned: 'Diese Datei ist gesperrt, bis sie auf Viren geprüft ist.',
  blocked: 'Diese Datei ist gesperrt',
  waiting: 'Warten auf die Virenprüfung…',
  opensLater: 'Die Datei öffnet sich hier, wenn die Prüfung nichts findet.',
  notice: (name: string) => `In „${name}“ wurde Schadsoftware gefunden`,
  noticeUnnamed: 'In einer von Ihnen hochgeladenen Datei wurde Schadsoftware gefunden',
  noticeDetail: (version: number, signature: string) =>
    `Version ${version} wurde wegen „${signature}“ gesperrt.`,
  copyRemoved: (subject: string) =>
    `Von diesem Gerät entfernt, weil der Virenscanner Schadsoftware gefunden hat: ${subject}`,
};
