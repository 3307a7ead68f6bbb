// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const overviewText = {
  title: 'Overzicht',
  description: 'Wat je aandacht vraagt en wat je nog kunt instellen.',
  back: 'Naar bestanden',
  more: 'Meer',
  groups: {
    people: 'Mensen en inloggen',
    content: 'Inhoud',
    compliance: 'Compliance',
    system: 'Systeem',
    platform: 'Platform',
  },
  attention: 'Aandacht nodig',
  allWell: 'Niets vraagt aandacht.',
  setup: 'Nog niet ingesteld',
  setupHint: 'Deze stappen zijn optioneel.',
  unchecked: 'Dit kon niet worden gecontroleerd.',
  clusterDegraded: 'Het cluster is verstoord.',
  clusterUnavailable: 'Het cluster is niet beschikbaar.',
  problems: {
    content: 'Bestanden zijn mogelijk onleesbaar.',
    backups: 'De back-ups hebben aandacht nodig.',
    key: 'De toegang tot de sleutel heeft aandacht nodig.',
    clock: 'Een klok loopt mogelijk verkeerd.',
    background: 'Achtergrondtaken mislukken.',
    integration: 'Een integratie heeft een storing.',
  },
  lowSpace: (free: string) => `De schijven zijn bijna vol: nog ${free} vrij.`,
  quotas: (count: number) =>
    `${plural(count, 'quotum is', 'quota zijn')} bijna of helemaal verbruikt.`,
  budgets: (count: number) =>
    `${plural(count, 'budget is', 'budgetten zijn')} bijna of helemaal verbruikt.`,
  searchStalled: 'Het indexeren is vastgelopen.',
  unreadable: (count: number) =>
    `De tekst van ${plural(count, 'bestand', 'bestanden')} is niet volledig doorzoekbaar.`,
  connectorFailed: (name: string) => `De connector ‘${name}’ heeft een storing.`,
  connectorPartial: (name: string) => `De connector ‘${name}’ kan niet alles synchroniseren.`,
  connectorStale: (name: string) =>
    `De connector ‘${name}’ is gepauzeerd. De geïmporteerde rechten kunnen verouderd zijn.`,
  deletionsHeld: (name: string) => `De connector ‘${name}’ wacht tot je verwijderingen bevestigt.`,
  directoryFailed: 'De laatste directorysync is mislukt.',
  relinksHeld: 'Directoryvermeldingen hebben nieuwe ID’s en moeten opnieuw worden gekoppeld.',
  removalsHeld: 'De directorysync wacht tot je verwijderingen bevestigt.',
  webhookFailing: (name: string) => `De webhook ‘${name}’ levert geen gebeurtenissen af.`,
  jobsFailed: (count: number) => `${plural(count, 'taak is', 'taken zijn')} mislukt.`,
  tenantsDeleted: (count: number) =>
    `${plural(count, 'organisatie wordt', 'organisaties worden')} definitief verwijderd.`,
  deletionBlocked: (name: string) => `De verwijdering van ‘${name}’ is tegengehouden.`,
  tenantsSuspended: (count: number) =>
    `${plural(count, 'organisatie is', 'organisaties zijn')} geblokkeerd.`,
  addSignOn: 'Laat gebruikers inloggen met je identiteitsprovider.',
  requireSecondFactor: 'Vereis een tweede factor bij inloggen met een wachtwoord.',
  addProvider: 'Voeg een embeddingprovider toe om op betekenis te zoeken.',
  installOcr: 'Installeer Tesseract op de nodes om scans te doorzoeken.',
  addTenants: 'Voeg elke organisatie toe die je host.',
  addNodes: 'Gebruik minstens drie nodes, zodat er één mag uitvallen.',
};
