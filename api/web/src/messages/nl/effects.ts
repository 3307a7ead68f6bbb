// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const effectsText = {
  dayCount: (days: number) => plural(days, 'dag', 'dagen'),
  replacesQuota: (name: string, old: string, limit: string) =>
    `‘${name}’ heeft al een quotum van ${old}. Dit wordt vervangen door ${limit}.`,
  staysExempt: 'Het quotum blijft vrijgesteld en beperkt dus niets.',
  overLimit: (name: string, used: string, limit: string) =>
    `‘${name}’ gebruikt al ${used}, dus bij een limiet van ${limit} worden nieuwe uploads ` +
    'geweigerd.',
  overSoftLimit: (name: string, used: string, limit: string) =>
    `‘${name}’ gebruikt al ${used}, meer dan ${limit}, dus de respijtperiode begint nu.`,
  overGrace: (name: string, used: string, limit: string) =>
    `‘${name}’ bewaart al ${used}. Een limiet van ${limit} laat daarvoor geen respijt, ` +
    'dus nieuwe uploads worden meteen geweigerd.',
  uploadsRefused: 'Uploads geweigerd',
  groupFolders: 'Teammappen van een groep',
  groupOwns: (names: string) =>
    `Dit beperkt samen de teammappen waarvan de groep eigenaar is: ${names}. Wat de leden ` +
    'elders opslaan, wordt niet beperkt.',
  groupOwnsNothing: (name: string) =>
    `‘${name}’ is van geen enkele teammap eigenaar, dus dit quotum beperkt niets. Maak de ` +
    'groep eigenaar van een teammap, of stel quota in voor de gebruikers.',
  limitsFolders: (names: string) => `Teammappen van de groep: ${names}`,
  limitsNothing: 'Beperkt niets: de groep heeft geen teammap',
  overDefault: (limit: string, names: string) =>
    `Deze gebruikers gebruiken al meer dan ${limit} en kunnen niets meer uploaden: ${names}`,
  defaultApplies: (name: string, used: string, limit: string) =>
    `Dan geldt het standaardquotum van ${limit}. ‘${name}’ bewaart al ${used} en kan ` +
    'niets meer uploaden.',
  noDefault: (limit: string) =>
    `Gebruikers zonder eigen quotum zijn niet meer beperkt tot ${limit}.`,
  replacesBudget: (name: string, old: string, limit: string) =>
    `‘${name}’ heeft al een budget van ${old}. Dit wordt vervangen door ${limit}.`,
  budgetSpent: (used: string, time: string) =>
    `Het gebruik in deze periode is al ${used}, dus verdere verzoeken worden geweigerd tot ` +
    `${time}.`,
  trashExpires: (age: string, size: string) =>
    `Items die langer dan ${age} in de prullenbak staan, worden definitief verwijderd. De ` +
    `prullenbak bevat in totaal ${size}.`,
  versionsExpire: (age: string, size: string) =>
    `Versies die meer dan ${age} geleden zijn vervangen, worden definitief verwijderd. Oude ` +
    `versies nemen in totaal ${size} in.`,
  versionsTrimmed: (count: string, size: string) =>
    `Bij het volgende opslaan van een bestand blijven alleen de ${count} nieuwste versies ` +
    `over. Oude versies nemen in totaal ${size} in.`,
  linksStop: (count: string, names: string) => `Links die nu niet meer werken (${count}): ${names}`,
  linksShortened: (count: string, names: string) =>
    `Links die eerder verlopen (${count}): ${names}`,
  linksBy: (count: string, name: string) => `${count} van ${name}`,
  guestsLockedOut: (count: string, names: string) =>
    `Gasten die niet meer kunnen inloggen (${count}): ${names}`,
  guestsExpire: (count: string, names: string) =>
    `Gasten die nu verlopen en alles verliezen wat met hen is gedeeld (${count}): ${names}`,
  eventsExpire: (date: string, count: string) =>
    `Gebeurtenissen van vóór ${date} worden definitief verwijderd: ${count}.`,
  fewerBackups: (changes: string) =>
    'De volgende back-up verwijdert definitief de opgeslagen back-ups die deze lagere ' +
    `aantallen niet meer bewaren: ${changes}`,
  shorterMinimum: (age: string, old: string) =>
    `De bestanden van het beleid kunnen na ${age} definitief worden verwijderd, in plaats ` +
    `van na ${old}.`,
  countsFromCreation: (age: string) =>
    `Wijzigingen verlengen de bescherming niet meer. Bestanden die meer dan ${age} ` +
    'geleden zijn gemaakt, verliezen die nu.',
  uncovered: (names: string) => `Het beleid beschermt niet meer: ${names}`,
  membersLoseAccess: (count: string) => `Leden die de toegang via deze groep verliezen: ${count}`,
  youInherit: (names: string) => `Jij wordt eigenaar van de teammappen van de groep: ${names}`,
  limitKept: (limit: string) =>
    `Elke map houdt de groepslimiet van ${limit}, tenzij de eigen limiet lager is.`,
  foldersOrphaned: (names: string) =>
    `Deze blijven zonder eigenaar: ${names}. Offboard de gebruiker eerst om ze over te ` +
    'dragen.',
  linksEnd: (count: string) => `Externe links die stoppen: ${count}`,
  guestsOrphaned: (count: string, names: string) =>
    `Gasten die zonder nieuwe verantwoordelijke over 7 dagen verlopen (${count}): ` + `${names}`,
  addressDropped: (address: string) =>
    '‘Adres in links’ wordt ook verwijderd. Externe links en welkomstlinks beginnen dan ' +
    `niet met ${address} maar met het eigen adres van de node, dat anderen misschien niet ` +
    'bereiken.',
  exportLost: (time: string) =>
    `De export van ${time} kan niet meer worden gedownload. Een nieuwe bevat de bestanden ` +
    'zoals ze dan zijn.',
};
