// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const decisionsText = {
  you: 'Jij',
  pause: {
    menu: 'Tijdelijk pauzeren',
    halfHour: '30 minuten pauzeren',
    twoHours: '2 uur pauzeren',
    untilTomorrow: 'Pauzeren tot morgen',
    until: (time: string) => `Gepauzeerd tot ${time}.`,
  },
  conflict: {
    mine: 'Jouw versie',
    theirs: 'De andere versie',
    original: 'Het origineel',
    copy: 'De kopie',
    open: 'Openen',
  },
  activity: {
    by: (name: string) => `Gewijzigd door ${name}`,
    byYou: 'Door jou gewijzigd',
    versions: 'Versies tonen',
    showInTrash: 'Tonen in de lokale prullenbak',
    undo: 'Ongedaan maken',
    undoOf: (name: string) => `Wijziging van ${name} ongedaan maken`,
    undoTitles: {
      restore_version: (name: string) => `Vorige versie van ‘${name}’ herstellen?`,
      move_back: (name: string) => `‘${name}’ terugzetten?`,
      restore_from_trash: (name: string) => `‘${name}’ herstellen?`,
    },
    undoHints: {
      restore_version:
        'De inhoud die deze computer vóór de wijziging had, komt voor iedereen terug. De nieuwere inhoud blijft als versie bewaard.',
      move_back: 'Het item krijgt voor iedereen de vorige naam en plaats terug.',
      restore_from_trash: 'Het item komt voor iedereen terug uit de prullenbak op de server.',
    },
    undoDone: 'De wijziging is op de server ongedaan gemaakt.',
    undone: 'Ongedaan gemaakt',
  },
  skipped: {
    upload: 'Uploaden',
    uploadAll: 'Alles uploaden',
    keepLocal: 'Lokaal houden',
    keepAllLocal: 'Alles lokaal houden',
    proposal: (name: string) => `Als ‘${name}’ wordt het wel gesynchroniseerd.`,
    useName: 'Deze naam gebruiken',
    ignoreAll: 'Alles negeren',
    ignored: (count: number) => `${plural(count, 'item', 'items')} genegeerd op deze computer.`,
    items: (count: number) => `${plural(count, 'item', 'items')} tonen`,
    more: (count: number) => `en nog ${plural(count, 'item', 'items')}`,
    causes: {
      infected: 'Besmette bestanden',
      not_scanned: 'Niet op virussen gescand',
      not_allowed: 'Geen toestemming',
      quota: 'Te weinig opslagruimte',
      disk_full: 'De schijf van deze computer is vol',
      refused: 'Geweigerd door de server',
      failed: 'Lezen of schrijven mislukt',
      name_not_allowed: 'Namen die de teammap niet toestaat',
      name_not_supported: 'Namen die op deze computer niet werken',
      name_clash: 'Namen die te veel op elkaar lijken',
      name_taken: 'Namen die al bezet zijn',
      renamed: 'Hernoemd naar een naam die niet wordt gesynchroniseerd',
      unsynced: 'Verplaatst naar of uit een map die niet wordt gesynchroniseerd',
      formerly_ignored: 'Niet meer genegeerd',
      kept_local: 'Op deze computer gehouden',
      open: 'Wachten op geopende documenten',
      busy: 'Vergrendeld of nog in wijziging',
      invalid_pattern: 'Ongeldige negeerpatronen',
      beside_single_file: 'Naast een gedeeld bestand',
      unchecked: 'Uitgevinkte mappen',
      own_folder: 'Eigen mappen van ScaiDrive',
      link: 'Symbolische koppelingen en speciale bestanden',
    },
    advice: {
      infected:
        'De virusscanner heeft malware gevonden in de nieuwste versies, dus die worden niet gedownload. Herstel een eerdere versie in de webapp of vraag het een beheerder.',
      not_scanned:
        'Je organisatie blokkeert bestanden die niet zijn gescand. Ze worden gedownload zodra de server dat toestaat.',
      not_allowed: 'Vraag een beheerder van de teammap om toestemming voor deze wijzigingen.',
      quota: 'Leeg de prullenbak in de webapp of vraag om een groter quotum.',
      disk_full: 'Maak plaats vrij op de schijf of synchroniseer minder mappen.',
      refused: 'Je wijzigingen blijven op deze computer bewaard.',
      failed: 'Controleer de rechten van deze items op deze computer.',
      name_not_allowed: 'Hernoem ze om ze te synchroniseren.',
      name_not_supported: 'Hernoem ze hier of in de webapp.',
      name_clash:
        'Een andere naam verschilt alleen in hoofdletters of in de codering van accenten. Hernoem een van beide.',
      name_taken: 'Een ander item op de server heeft dezelfde naam. Hernoem dat van jou.',
      renamed: 'Ze blijven onder hun vorige naam op de server.',
      unsynced:
        'Ze bevatten niet-verzonden wijzigingen. Zet ze terug of synchroniseer die map ook.',
      formerly_ignored:
        'Deze computer negeerde ze totdat een collega het negeerbestand wijzigde of iets verplaatste. Kies of je ze wilt uploaden.',
      kept_local:
        'Geen patroon past erop, maar ze blijven op deze computer totdat je ze uploadt. Je hoeft niets te doen.',
      open: 'Een wijziging, verplaatsing of verwijdering door een collega wacht totdat je het document op deze computer sluit.',
      busy: 'Ze worden gesynchroniseerd zodra ze ontgrendeld zijn of niet meer veranderen.',
      invalid_pattern: 'Deze regels werken pas als je ze verbetert.',
      beside_single_file:
        'Deze map synchroniseert maar één bestand. Verplaats de andere naar een andere gesynchroniseerde map.',
      unchecked:
        'Bestanden daarin worden niet geüpload. Vink de map weer aan of verplaats de bestanden.',
      own_folder: 'Ze bevatten de instellingen van deze app en worden nooit gesynchroniseerd.',
      link: 'Ze worden nooit gesynchroniseerd. Wil je het doel van een koppeling synchroniseren, verplaats het dan naar deze map.',
    },
  },
  localTrash: {
    title: 'Lokale prullenbak',
    hint: 'Bestanden die de sync van deze computer verwijdert, blijven hier maximaal 30 dagen. Bij plaatsgebrek gaan de oudste eerder weg.',
    size: (count: number, size: string) =>
      `De lokale prullenbak bevat ${plural(count, 'bestand', 'bestanden')} (${size}).`,
    isEmpty: 'De lokale prullenbak is leeg.',
    empty: 'Lokale prullenbak legen',
    emptyTitle: 'Lokale prullenbak legen?',
    emptyHint:
      'De bestanden worden definitief van deze computer verwijderd. Op de server verandert niets.',
    unconfirmed: (count: number) =>
      `Van ${plural(count, 'bestand', 'bestanden')} heeft de server misschien geen kopie, zoals van versies die je bij een conflict hebt verworpen.`,
  },
  patterns: {
    open: 'Negeerpatronen bewerken',
    paused: 'Hervat eerst het synchroniseren.',
    title: (name: string) => `Wat je negeert in ‘${name}’`,
    hint: 'Genegeerde items blijven waar ze zijn, hier en op de server, en worden niet gesynchroniseerd. Verwijder je een patroon, dan worden de wijzigingen ingehaald en ontbrekende items gedownload.',
    device: 'Op deze computer',
    deviceHint:
      'Eén patroon per regel. *.tmp geldt in elke map, /build alleen op het hoogste niveau en [*] is een gewoon sterretje.',
    shared: 'Voor iedereen die deze map synchroniseert',
    sharedHint: 'Wordt opgeslagen in het bestand .scaidriveignore, met de syntaxis van .gitignore.',
    reload: 'Mijn wijzigingen weggooien en opnieuw laden',
  },
};
