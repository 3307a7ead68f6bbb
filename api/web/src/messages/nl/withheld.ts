// Model-translated from ../en, and not reviewed by a native speaker.
export const withheldText = {
  scan: 'Virusscan',
  found: (signature: string) => `De virusscanner heeft ‘${signature}’ gevonden.`,
  infected:
    'Deze versie is geblokkeerd. Herstel een eerdere versie, upload een schone of vraag een ' +
    'beheerder.',
  released: 'Een beheerder heeft het bestand vrijgegeven.',
  untilScanned: 'Dit bestand is geblokkeerd tot het op virussen is gescand.',
  blocked: 'Dit bestand is geblokkeerd',
  waiting: 'Wachten op de virusscan…',
  opensLater: 'Het bestand opent hier als de scan niets vindt.',
  notice: (name: string) => `Er is malware gevonden in ‘${name}’`,
  noticeUnnamed: 'Er is malware gevonden in een bestand dat je hebt geüpload',
  noticeDetail: (version: number, signature: string) =>
    `Versie ${version} is geblokkeerd vanwege ‘${signature}’.`,
  copyRemoved: (subject: string) =>
    `Van dit apparaat verwijderd, omdat de virusscanner malware heeft gevonden: ${subject}`,
};
