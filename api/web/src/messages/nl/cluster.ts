// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const clusterText = {
  title: 'Cluster',
  description: 'De nodes die alle gegevens opslaan en leveren.',
  paused: {
    title: 'Gepauzeerd na herstel',
    kinds: {
      all: 'Alles',
      connectors: 'Connectors',
      webhooks: 'Webhooks',
      forwarding: 'Doorsturen naar SIEM',
      mail: 'E-mail',
      directory: 'Directorysync',
      backups: 'back-ups',
      certificates: 'certificaataanvragen',
      expiry: 'Bewaartermijnen',
      links: 'Links',
      purges: 'Definitief verwijderen',
    },
    summary: (kinds: string[]) =>
      `Dit cluster is hersteld uit een back-up. Gepauzeerd: ${kinds.join(', ')}.`,
    askSuperAdmin: 'Vraag een superbeheerder om te hervatten.',
    accessIsBack:
      'Toegang die na de back-up is beëindigd, geldt weer. Herhaal de uitdiensttredingen, ' +
      'intrekkingen en wachtwoordwijzigingen van daarna. ' +
      'Herhaal ook wijzigingen in juridische bewaarplicht, bewaarbeleid en inhoudsregels.',
    expiryWarning:
      'Verlopen items in de prullenbak, versies en auditgebeurtenissen worden verwijderd.',
    backupWarning: 'Geplande back-ups zullen mislukken. Kies een nieuwe locatie.',
    resume: 'Hervatten',
    resumeKind: (kind: string) => `${kind} hervatten`,
    warning:
      'Dit cluster benadert dan voor alle organisaties dezelfde servers als het ' +
      'oorspronkelijke cluster. Dit kun je niet ongedaan maken. Hervat geen testkopie.',
  },
  health: 'Status',
  verdicts: { healthy: 'Gezond', degraded: 'Verstoord', unavailable: 'Onbeschikbaar' },
  problems: 'Problemen',
  outdated: 'Het cluster reageert niet. De cijfers hieronder zijn verouderd.',
  nodeTolerance: (count: number) =>
    count === 0
      ? 'Kan de uitval van een node niet opvangen.'
      : `Kan de uitval van ${plural(count, 'node', 'nodes')} opvangen.`,
  zoneTolerance: (count: number) =>
    count === 0
      ? 'De uitval van één zone kan het cluster stilleggen of bestanden onleesbaar maken.'
      : `Kan de uitval van ${plural(count, 'zone', 'zones')} opvangen.`,
  driveTolerance: (count: number) =>
    count === 0
      ? 'Kan de uitval van een schijf of node niet opvangen.'
      : `Kan de uitval van ${plural(count, 'schijf', 'schijven')} opvangen, ` +
        'maar niet die van de node.',
  redundancyTimeLeft: (duration: string) =>
    `Tijd tot de redundantie is hersteld: ongeveer ${duration}.`,
  redundancyStalled: 'Het herstel van de redundantie vordert niet.',
  nextSteps: 'Vervolgstappen',
  nodesUp: 'Nodes online',
  capacity: 'Schijfruimte',
  stored: 'Opslag met pariteit',
  encoding: 'Data- + pariteitsshards',
  version: 'Versie',
  versionAndLevel: (version: string, level: number) => `${version}, functieniveau ${level}`,
  nodes: 'Nodes',
  node: (id: number) => `Node ${id}`,
  states: { up: 'Online', down: 'Offline', out: 'Buiten gebruik' },
  roles: { leader: 'Leader', voter: 'Voter', learner: 'Learner', removed: 'Verwijderd' },
  draining: 'Wordt geleegd',
  drained: 'Geleegd',
  zone: (zone: string) => `Zone ${zone}`,
  shards: 'Shards',
  lag: 'Logregels achter',
  drives: 'Schijven',
  failingDrives: (count: number) =>
    `${plural(count, 'schijf', 'schijven')} met fouten. Bekijk het logboek van de node.`,
  noReport: 'De node meldt zijn schijven niet.',
  addNode: 'Nieuwe node',
  nodeCount: 'Aantal nodes',
  validHours: 'Geldigheid (uren)',
  addHint:
    'Met een koppeltoken sluiten nieuwe machines zich aan. Iedereen die het heeft, kan een ' +
    'node toevoegen.',
  createToken: 'Koppeltoken maken',
  joinCommand: 'Opdrachten',
  joinHint: 'Vervang DIR door een lege gegevensmap en HOST door het adres van de nieuwe machine.',
  joinSteps: (validity: string) =>
    `Voer dit binnen ${validity} uit op elke nieuwe machine. De node verschijnt hier en ` +
    'krijgt vanzelf gegevens.',
  drain: 'Legen',
  drainTitle: (id: number) => `Node ${id} legen?`,
  drainWarning:
    'De gegevens gaan naar de andere nodes, wat uren kan duren. De node blijft verzoeken ' +
    'afhandelen en kan daarna worden verwijderd. Met minder nodes vangt het cluster ' +
    'mogelijk minder uitval op.',
  onlyNode: 'Er is een andere node nodig voor de gegevens.',
  cancelDrain: 'Legen annuleren',
  promote: 'Stemrecht geven',
  removeTitle: (id: number) => `Node ${id} verwijderen?`,
  removeWarning:
    'Verwijderen is definitief. De machine kan zich alleen met lege schijven weer ' + 'aansluiten.',
  stillNeeded: 'Leeg de node eerst.',
  forceWarning:
    'Deze node kan gegevens bevatten die de andere missen. Start hem liever opnieuw als ' +
    'dat kan.',
  force: 'Toch verwijderen, ook bij gegevensverlies',
  repair: 'Reparatie',
  repairHint: 'Herbouwt ontbrekende shards en verdeelt gegevens over de schijven.',
  repairIdle: 'Niets te repareren of te verplaatsen.',
  scanPending: 'Er volgt nog een reparatiescan, dus deze aantallen kunnen stijgen.',
  remaining: (count: number) => `nog ${count.toLocaleString('nl')}`,
  timeLeft: (duration: string) => `nog ongeveer ${duration}`,
  toRebuild: 'Te herbouwen shards',
  toMove: 'Te verplaatsen shards',
  toEncode: 'Te hercoderen chunks',
  lost: 'Verloren chunks',
  rateLimit: 'Max. snelheid',
  setRate: 'Snelheid beperken',
  rateLabel: 'Per node per seconde',
  rateHint: 'Minimaal 1,05 MB. Geldt voor herbouwen, herverdelen en hercoderen.',
  perSecond: (size: string) => `${size}/s per node`,
  unreachable: (ids: number[]) => `Niet meegeteld, want onbereikbaar: node ${ids.join(', ')}.`,
  scrub: 'Datacontrole',
  scrubHint: 'Leest alle gegevens in cycli om beschadigingen te vinden.',
  scrubbed: (done: string, total: string) => `${done} van ${total} gelezen in deze cyclus`,
  cycles: 'Voltooide cycli',
  corrupt: 'Beschadigde shards',
};

export const layoutText = {
  node: 'Node',
  path: 'Pad',
  state: 'Status',
  states: {
    healthy: 'Gezond',
    full: 'Vol',
    failing: 'Met fouten',
    hung: 'Vastgelopen',
    missing: 'Ontbreekt',
    unknown: 'Onbekend',
  },
  usage: 'Gebruik',
  usages: {
    active: 'Actief',
    draining: 'Wordt geleegd',
    drained: 'Geleegd',
    staged: 'Klaargezet',
    unused: 'Ongebruikt',
    unknown: 'Onbekend',
  },
  live: 'In gebruik',
  retired: 'Komt vrij',
  free: 'Vrij',
  usable: (total: string, free: string) => `Bruikbare capaciteit: ${total}, waarvan ${free} vrij.`,
  usableUnknown: 'De bruikbare capaciteit is onbekend totdat alle nodes hun schijven melden.',
  drainTitle: 'Deze schijf legen?',
  drainHint: (path: string, node: number) =>
    `De gegevens van ${path} op node ${node} gaan naar de andere schijven.`,
  resume: 'Gebruiken',
  resumeTitle: 'Schijf weer gebruiken?',
  resumeHint: (path: string, node: number) =>
    `De schijf ${path} op node ${node} krijgt weer gegevens.`,
  stage: 'Wijzigingen klaarzetten',
  stageHint: 'Nieuwe nodes, schijven en zones krijgen pas gegevens als je de wijzigingen toepast.',
  applyStaged: 'Wijzigingen toepassen',
  applyHint: 'Alle klaargezette nodes, schijven en zones krijgen gegevens. Het klaarzetten stopt.',
  apply: 'Toepassen',
  toWrite: 'Te schrijven (geschat)',
  tolerance: {
    node: 'Node-uitval zonder gegevensverlies',
    drive: 'Schijfuitval zonder gegevensverlies',
  },
  quorumTolerance: 'Node-uitval zonder quorumverlies',
  nowAfter: (now: string, after: string) => `${now} nu, ${after} daarna`,
  nowDuringAfter: (now: number, during: number, after: number) =>
    `${now} nu, ${during} tijdens de wijziging, ${after} daarna`,
  now: 'Nu',
  afterwards: 'Daarna',
  ofUnknown: (size: string) => `${size}, capaciteit onbekend`,
  doesNotFit: (ids: number[]) =>
    `Te weinig ruimte op node ${ids.join(', ')}. Voeg een schijf of node toe, of verwijder ` +
    'bestanden.',
  acceptLowerTolerance: 'Ik accepteer dat het cluster minder uitval opvangt',
};

export const joinTokensText = {
  title: 'Koppeltokens',
  hint: 'Wie er een heeft, kan een node aan het cluster toevoegen.',
  createdBy: 'Gemaakt door',
  commandLine: 'Opdrachtregel',
  expires: 'Verloopt',
  usesLeft: 'Resterend gebruik',
  revokeTitle: 'Dit koppeltoken intrekken?',
  revokeWarning: 'Het laat geen nodes meer toe. Al gekoppelde nodes blijven.',
};

export const mailServerText = {
  title: 'Mailserver',
  description: 'Verstuurt alle uitnodigingen, inlogcodes en meldingen.',
  none: 'E-mail is niet ingesteld',
  noneHint: 'Houd de SMTP-gegevens van je e-mailprovider bij de hand.',
  setUp: 'E-mail instellen',
  edit: 'Mailserver bewerken',
  remove: 'Mailserver verwijderen',
  removeWarning: 'Zonder mailserver ontvangt niemand uitnodigingen, inlogcodes of meldingen.',
  overridden: 'De instellingen van een node bepalen de mailserver. Je kunt die hier niet wijzigen.',
  host: 'SMTP-server',
  port: 'Poort (optioneel)',
  security: 'Versleuteling',
  starttls: 'STARTTLS',
  tls: 'TLS',
  off: 'Geen',
  from: 'Afzenderadres',
  login: 'Authenticatie',
  oauth: 'OAuth',
  username: 'Gebruikersnaam',
  password: 'Wachtwoord',
  secretKept: 'Alleen opnieuw nodig als je de verbinding of het account wijzigt.',
  oauth_token_url: 'Token-URL',
  oauth_client_id: 'Client-ID',
  oauth_client_secret: 'Clientgeheim',
  oauth_refresh_token: 'Vernieuwingstoken (Gmail)',
  oauth_scope: 'Scope (optioneel)',
  public_url: 'Adres in links',
  publicUrlHint:
    'Het adres waarop anderen deze app openen. Mail, externe links en welkomstlinks ' +
    'gebruiken het.',
  localUrl: 'Links met dit adres werken alleen op de server zelf.',
  recipient: 'Testbericht sturen naar',
  test: 'Test versturen',
  sent: 'Testbericht verstuurd. Controleer de inbox en de spammap.',
};
