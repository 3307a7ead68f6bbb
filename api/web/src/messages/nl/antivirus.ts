// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const antivirusText = {
  title: 'Virusscan',
  description:
    'Bestanden worden na elke upload gescand. Een besmet bestand blijft zichtbaar, maar kan ' +
    'niet worden geopend, gedownload of gesynchroniseerd.',
  states: {
    off: 'Uit',
    on: 'Aan',
    down: 'Scanner werkt niet',
  },
  hints: {
    off: 'Bestanden worden niet gescand.',
    on: 'De aantallen tellen bestandsversies.',
    down:
      'Er werkt geen scanner, dus nieuwe bestanden worden niet gescand. De serverbeheerder moet ' +
      'dit oplossen.',
  },
  howToEnable:
    'Installeer ClamAV volgens de handleiding en voer dit op een node uit om het in te ' +
    'schakelen:',
  askOperator: 'Vraag de serverbeheerder om het in te schakelen.',
  outdated:
    'De virusdefinities zijn verouderd, dus de scanner kan nieuwe malware missen. De ' +
    'serverbeheerder moet ze bijwerken.',
  blocked: 'Geblokkeerd',
  released: 'Vrijgegeven',
  blockedCount: 'Besmet',
  releasedCount: 'Vrijgegeven',
  waitingCount: 'In de wachtrij',
  policy: 'Niet-gescande bestanden',
  policyHint:
    'Dit zijn bestanden die de scanner niet kan lezen, en nieuwe bestanden zolang hij niet ' +
    'werkt.',
  policies: {
    allow: 'Toestaan',
    refuse: 'Blokkeren',
  },
  policyHints: {
    allow: 'Ze zijn gemarkeerd als niet gescand en kunnen worden geopend.',
    refuse:
      'Ze kunnen niet worden geopend, gedownload of gesynchroniseerd. Zolang de scanner niet ' +
      'werkt, geldt dat voor alle nieuwe bestanden.',
  },
  files: 'Besmette bestanden',
  filesHint: 'Verwijder een versie, of geef deze vrij als het vals alarm is.',
  unscannedFiles: 'Bestanden die niet konden worden gescand',
  unscannedHint: 'Als zulke bestanden zijn geblokkeerd, kunt u er een vrijgeven dat u vertrouwt.',
  releaseUnscanned:
    'De scanner kon dit bestand niet controleren. Dit bestand en elk bestand met dezelfde ' +
    'inhoud kan dan worden gedownload, ook als zulke bestanden zijn geblokkeerd.',
  noFiles: 'Er zijn geen besmette bestanden gevonden.',
  file: 'Bestand',
  finding: 'Bevinding',
  uploadedBy: 'Geüpload door',
  foundAt: 'Gevonden',
  version: (version: number) => `Versie ${version}`,
  oldVersion: (version: number) => `Eerdere versie ${version}`,
  trashed: 'In de prullenbak',
  release: 'Vrijgeven',
  releaseTitle: (name: string) => `‘${name}’ vrijgeven?`,
  releaseWarning: (signature: string) =>
    `De scanner heeft ‘${signature}’ gevonden. Dit bestand, en elk bestand met dezelfde ` +
    'inhoud, kan dan worden gedownload en wordt naar apparaten gesynchroniseerd. Geef het ' +
    'alleen vrij als je zeker weet dat het onschadelijk is.',
  blockAgain: 'Opnieuw blokkeren',
  deleteTitle: (version: number, name: string) => `Versie ${version} van ‘${name}’ verwijderen?`,
  deleteWarnings: {
    old: 'Deze versie wordt definitief verwijderd. De andere versies blijven.',
    current:
      'Deze versie wordt definitief verwijderd en vervangen door de nieuwste eerdere versie die ' +
      'niet besmet is. Is die er niet, dan wordt het hele bestand definitief verwijderd.',
    trashed:
      'Het bestand staat in de prullenbak. Het wordt met alle versies definitief verwijderd.',
  },
  overview: {
    infected: (count: number) =>
      `${plural(count, 'besmette versie is', 'besmette versies zijn')} geblokkeerd.`,
    down: 'Een virusscanner werkt niet.',
    outdated: 'De definities van de virusscanner zijn verouderd.',
    setup: 'Scan bestanden op virussen met ClamAV.',
  },
};
