// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const desktopText = {
  gone: 'ScaiDrive is niet actief',
  goneHint:
    'Je bestanden staan nog op deze computer. Open ScaiDrive vanuit je lijst met apps om ' +
    'ze te synchroniseren. Is het al open, klik dan op het pictogram bij de klok.',
  locked: 'Open ScaiDrive via het pictogram',
  lockedHint:
    'Om je bestanden te beschermen werkt deze pagina alleen als ScaiDrive die opent. Klik ' +
    'op het ScaiDrive-pictogram bij de klok of in je lijst met apps.',
  pause: 'Sync pauzeren',
  resume: 'Sync hervatten',
  webApp: 'Webapp openen',
  back: 'Terug',
  showInFolder: 'Tonen in map',
  truncated: 'Deze map bevat meer items dan hier passen.',
  setup: {
    progress: 'Installatiestappen',
    steps: ['Adres', 'Inloggen', 'Mappen'],
    welcome: 'Welkom bij ScaiDrive',
    welcomeHint: 'Je bestanden op deze computer, altijd actueel.',
    waiting: 'Log in om door te gaan',
    choose: 'Kies wat je synchroniseert',
    chooseHint: 'Elke keuze wordt een map op deze computer. Je kunt dit later wijzigen.',
    otherAccount: 'Ander account gebruiken',
  },
  signIn: {
    address: 'Serveradres',
    addressExample: 'drive.example.com',
    addressHint: 'Het adres waarop je ScaiDrive in je browser opent.',
    more: 'Meer opties',
    emailHint: 'Alleen nodig als je organisatie een eigen inlogpagina heeft.',
    withPassword: 'Inloggen met een wachtwoord of als gast',
    unencrypted: 'Verbinden zonder versleuteling. Ik vertrouw dit netwerk.',
    certificate: 'Certificaatbestand',
    certificateHint:
      'Gebruik alleen een bestand dat je beheerder je voor deze server heeft gegeven.',
    certificateTooLarge: 'Dit bestand is te groot voor een certificaat.',
    proxy: 'Proxy-instellingen',
    submit: 'Doorgaan',
    waiting: 'Log in op het nieuwe tabblad en kom dan hier terug.',
    open: 'Inlogpagina openen',
    again: 'Opnieuw inloggen',
    expired: 'Je sessie is verlopen',
    hint: 'Je bestanden staan nog op deze computer. De synchronisatie gaat verder als je inlogt.',
  },
  status: {
    label: 'Syncstatus',
    titles: {
      up_to_date: 'Je bestanden zijn bijgewerkt',
      syncing: 'Bezig met synchroniseren',
      paused: 'Synchronisatie gepauzeerd',
      offline: 'De server is niet bereikbaar',
      needs_attention: 'Iets vraagt je aandacht',
    },
    hints: {
      up_to_date: 'Wijzigingen worden gesynchroniseerd zodra je ze opslaat.',
      syncing: 'Je kunt doorwerken en deze pagina sluiten.',
      paused: 'Je wijzigingen blijven bewaard en worden na het hervatten gesynchroniseerd.',
      offline:
        'Je kunt doorwerken. Je wijzigingen worden gesynchroniseerd zodra er weer verbinding ' +
        'is.',
      needs_attention: 'De rest wordt gewoon gesynchroniseerd.',
    },
    review: 'Bekijken',
  },
  folders: {
    title: 'Mappen',
    status: {
      up_to_date: 'Bijgewerkt',
      syncing: 'Bezig',
      paused: 'Gepauzeerd',
      offline: 'Offline',
      signed_out: 'Uitgelogd',
      missing: 'Niet gevonden',
      other_process: 'Sync door ander programma',
      failed: 'Geen sync',
    },
    otherProcess: 'Een scaidrive-opdracht synchroniseert deze map. Daarna neemt deze app het over.',
    partial: 'Selectieve sync',
    open: 'Map openen',
    pause: 'Deze map pauzeren',
    resume: 'Deze map hervatten',
    stop: 'Sync stoppen',
    stopTitle: (name: string) => `‘${name}’ niet meer synchroniseren?`,
    stopHint:
      'De bestanden blijven op deze computer en op de server, maar wijzigingen worden niet ' +
      'meer uitgewisseld.',
    progressOf: (name: string) => `Voortgang van ${name}`,
    filesLeft: (count: number) => `nog ${plural(count, 'bestand', 'bestanden')}`,
    delayed: (count: number) =>
      `${plural(count, 'bestand wordt', 'bestanden worden')} over een minuut van de server ` +
      'verwijderd, als er geen meer volgen:',
    deleteNow: 'Nu verwijderen',
    speed: (size: string) => `${size}/s`,
    timeLeft: (time: string) => `nog ongeveer ${time}`,
  },
  add: {
    title: 'Map toevoegen',
    submit: 'Sync starten',
    location: 'Locatie wijzigen',
    locationOf: (name: string) => `Locatie voor ‘${name}’`,
    free: (size: string) => `${size} vrij`,
    merge: 'Deze map bevat al bestanden. Die worden geüpload.',
    mergeShared:
      'Deze map bevat al bestanden. Die worden geüpload en zijn dan zichtbaar voor anderen ' +
      'in de teammap.',
    empty: 'Niets toe te voegen',
    emptyHint: 'Hier verschijnen je teammappen en de items die anderen met je delen.',
    sharedBy: (name: string) => `Gedeeld door ${name}`,
    shared: 'Met je gedeeld',
    singleFile: 'Alleen dit bestand wordt gesynchroniseerd. Het krijgt een eigen map.',
  },
  selection: {
    open: 'Mappen kiezen',
    title: (name: string) => `Te synchroniseren mappen in ‘${name}’`,
    hint: 'Mappen zonder vinkje blijven op de server en worden niet gesynchroniseerd.',
    removed:
      'Uitgevinkte mappen worden van deze computer verwijderd. Bestanden met nog niet ' +
      'gesynchroniseerde wijzigingen blijven staan.',
    expand: (name: string) => `Mappen in ${name}`,
    empty: 'Hier staan geen mappen.',
    size: (selected: string, total: string) => `${selected} van ${total} geselecteerd`,
    leftOut: (count: number) => `${plural(count, 'item', 'items')} uitgesloten`,
    include: 'Weer meenemen',
    only: (paths: string[]) => `Alleen ${paths.join(', ')} synchroniseren`,
  },
  chooser: {
    up: 'Eén map omhoog',
    location: 'Locatie',
    home: 'Thuismap',
    computer: 'Computer',
    places: 'Locaties',
    name: 'Mapnaam',
    result: (path: string) => `Je bestanden komen in ${path}`,
    badName: 'Voer een naam zonder schuine strepen in.',
    submit: 'Deze map gebruiken',
  },
  link: {
    title: 'Link kopiëren',
    titleOf: (name: string) => `Link naar ‘${name}’`,
    copy: 'Link kopiëren',
    copyOf: (name: string) => `Link naar ${name} kopiëren`,
    label: 'Link',
    filter: 'Zoeken in deze map',
    empty: 'Hier staat niets.',
    expires: (time: string) => `Geldig tot ${time}.`,
    audience: 'Wie de link kan openen',
    members: 'Mensen die al toegang hebben',
    membersHint: 'Ze loggen in om de link te openen.',
    anyone: 'Iedereen met de link',
    restricted:
      'Deze link is beperkt, omdat het item al een beperkte link heeft. Wijzig dat in de ' +
      'webapp.',
    anyoneHint:
      'Ze kunnen het item bekijken en downloaden. Je kunt de link intrekken in de webapp.',
  },
  activity: {
    title: 'Activiteit',
    recent: 'Recente activiteit',
    all: 'Alles tonen',
    empty: 'Nog geen activiteit',
    emptyHint: 'Sla een bestand op in een gesynchroniseerde map, dan verschijnt het hier.',
    kinds: {
      uploaded: 'Geüpload',
      downloaded: 'Gedownload',
      moved: 'Verplaatst of hernoemd',
      deleted_locally: 'Van deze computer verwijderd',
      deleted_on_server: 'Naar de prullenbak verplaatst',
    },
  },
  incomingMove: {
    one: (name: string, to: string) =>
      `‘${name}’ is naar ‘${to}’ verplaatst. Je wijzigingen daarheen sturen?`,
    several: (count: number, to: string) =>
      `${plural(count, 'item', 'items')} zijn naar ‘${to}’ verplaatst. Je wijzigingen daarheen sturen?`,
    hint: (from: string) =>
      `Een collega deed dit voordat je wijzigingen waren verstuurd, en die zouden nu nieuwe lezers bereiken. Je kunt ze ook als nieuwe items in ‘${from}’ houden. De verplaatsing blijft in beide gevallen staan.`,
    gaining: 'Zouden je wijzigingen zien',
    owner: (to: string) =>
      `‘${to}’ heeft een andere eigenaar, die dan over je wijzigingen beslist.`,
    uncertain: 'Anderen kunnen je wijzigingen misschien zien.',
    allow: 'Mijn wijzigingen sturen',
    undo: 'In de oude map houden',
  },
  moveQuestion: {
    one: (name: string, to: string) => `‘${name}’ naar ‘${to}’ verplaatsen?`,
    several: (count: number, to: string) =>
      `${plural(count, 'item', 'items')} naar ‘${to}’ verplaatsen?`,
    hint: (from: string) =>
      `Het verplaatsen uit ‘${from}’ is alleen nog op deze computer gebeurd. ` +
      `Je andere bestanden blijven synchroniseren.`,
    gaining: 'Zouden toegang krijgen',
    endsLinks: 'De bestemming is beperkt, dus links naar wat je verplaatst worden uitgezet.',
    losing: 'Zouden toegang verliezen',
    people: (folder: string) => `Mensen met toegang tot ‘${folder}’`,
    more: (count: number) => `en ${plural(count, 'ander', 'anderen')}`,
    guests: 'Daar zijn gasten van buiten je organisatie bij.',
    links: (folder: string) => `Mensen met een link naar ‘${folder}’`,
    owner: (to: string) =>
      `‘${to}’ heeft een andere eigenaar, die dan over de verplaatste items beslist.`,
    uncertain: 'Anderen kunnen toegang krijgen of verliezen.',
    allow: 'Toch verplaatsen',
    undo: 'Terugzetten',
  },
  attention: {
    title: 'Aandacht nodig',
    empty: 'Niets vraagt je aandacht',
    emptyHint:
      'Kan een bestand niet worden gesynchroniseerd, dan bepaal je hier wat ermee gebeurt.',
    missing: (name: string) => `‘${name}’ is niet gevonden`,
    missingHint: (path: string) =>
      `De map stond op ${path}. Staat die op een schijf, sluit de schijf dan aan. Heb je de ` +
      'map verplaatst of hernoemd, wijs dan de nieuwe plek aan. Op de server is niets ' +
      'verwijderd.',
    locate: 'Map zoeken',
    locateTitle: (name: string) => `Waar staat ‘${name}’ nu?`,
    failed: (name: string) => `‘${name}’ wordt niet gesynchroniseerd`,
    notices: 'Berichten',
    retrying: 'Opnieuw proberen…',
    deletions: (count: number, name: string) =>
      count > 0
        ? `${plural(count, 'bestand', 'bestanden')} verdwenen uit ‘${name}’`
        : `Mappen verdwenen uit ‘${name}’`,
    deletionsHint:
      'Voor de zekerheid is er op de server niets verwijderd. Dit ontbreekt op deze computer:',
    diskMissing:
      'Er lijkt een schijf te ontbreken. Sluit die aan, dan gaat de synchronisatie verder.',
    andMore: 'en meer',
    restore: 'Herstellen',
    restoring: 'De bestanden worden hersteld.',
    delete: 'Voor iedereen verwijderen',
    deleteTitle: (count: number) =>
      `${count > 0 ? plural(count, 'bestand', 'bestanden') : 'Deze mappen'} voor iedereen ` +
      'verwijderen?',
    deleteHint:
      'Ze verdwijnen van elke computer die ze synchroniseert. Je kunt ze herstellen uit de ' +
      'prullenbak in de webapp.',
    conflicts: (count: number, name: string) =>
      `${plural(count, 'conflict', 'conflicten')} in ‘${name}’`,
    conflictsHint:
      'Een bestand is op twee plekken tegelijk gewijzigd. De laatste wijziging is als kopie ' +
      'opgeslagen. Bekijk beide en kies wat je houdt.',
    keepOwn: { copy: 'Mijne houden', original: 'Andere houden', both: 'Beide houden' },
    keep: { original: 'Origineel houden', copy: 'Kopie houden', both: 'Beide houden' },
    skipped: (count: number, name: string) =>
      `${plural(count, 'item', 'items')} overgeslagen in ‘${name}’`,
    skippedHint: 'Deze items worden niet gesynchroniseerd. Wat je negeert, blijft staan.',
    rename: 'Hernoemen',
    renameTitle: (name: string) => `‘${name}’ hernoemen`,
    newName: 'Nieuwe naam',
    ignore: 'Negeren',
  },
  settings: {
    title: 'Instellingen',
    general: 'Algemeen',
    startAtLogin: 'ScaiDrive starten als ik op deze computer inlog',
    inbox: 'Meldingen tonen bij gedeelde items, vermeldingen en verzoeken',
    version: (version: string) => `ScaiDrive ${version}`,
    quit: 'ScaiDrive afsluiten',
    quitTitle: 'ScaiDrive afsluiten?',
    quitHint: 'Je bestanden worden pas weer gesynchroniseerd als je ScaiDrive opent.',
    signOutTitle: 'Uitloggen?',
    signOutHint:
      'De synchronisatie stopt tot je weer inlogt. Je bestanden blijven op deze computer.',
    network: 'Netwerk',
    networkHint: 'Limieten gelden voor alle mappen samen. Laat ze leeg voor volle snelheid.',
    upload: 'Uploadlimiet (kB/s)',
    download: 'Downloadlimiet (kB/s)',
    proxy: 'Proxy',
    proxyModes: {
      system: 'Proxy-instellingen van deze computer',
      none: 'Geen proxy',
      manual: 'Deze proxy gebruiken',
    },
    proxyAddress: 'Proxyadres',
    proxyExample: 'http://proxy.example.com:3128',
  },
};
