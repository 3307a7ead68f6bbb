// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const effectsText = {
  dayCount: (days: number) => plural(days, 'Tag', 'Tage'),
  replacesQuota: (name: string, old: string, limit: string) =>
    `„${name}“ hat bereits ein Kontingent von ${old}. Es wird durch ${limit} ersetzt.`,
  staysExempt: 'Das Kontingent bleibt ausgenommen und begrenzt daher nichts.',
  overLimit: (name: string, used: string, limit: string) =>
    `„${name}“ belegt bereits ${used}. Bei einem Limit von ${limit} werden weitere Uploads ` +
    'abgelehnt.',
  overSoftLimit: (name: string, used: string, limit: string) =>
    `„${name}“ belegt bereits ${used}, mehr als ${limit}. Die Kulanzfrist beginnt daher ` +
    'jetzt.',
  overGrace: (name: string, used: string, limit: string) =>
    `„${name}“ speichert bereits ${used}. Ein Limit von ${limit} lässt dafür keine ` +
    'Kulanz, daher werden weitere Uploads sofort abgelehnt.',
  uploadsRefused: 'Uploads abgelehnt',
  groupFolders: 'Teamordner im Besitz einer Gruppe',
  groupOwns: (names: string) =>
    `Das begrenzt zusammen die Teamordner, die der Gruppe gehören: ${names}. Was ihre ` +
    'Mitglieder anderswo speichern, wird nicht begrenzt.',
  groupOwnsNothing: (name: string) =>
    `„${name}“ besitzt keinen Teamordner, daher begrenzt dieses Kontingent nichts. Machen ` +
    'Sie die Gruppe zum Eigentümer eines Teamordners, oder legen Sie Kontingente für ihre ' +
    'Benutzer fest.',
  limitsFolders: (names: string) => `Teamordner der Gruppe: ${names}`,
  limitsNothing: 'Begrenzt nichts: Die Gruppe besitzt keinen Teamordner',
  overDefault: (limit: string, names: string) =>
    `Diese Benutzer belegen bereits mehr als ${limit} und können nichts mehr hochladen: ` +
    `${names}`,
  defaultApplies: (name: string, used: string, limit: string) =>
    `Dann gilt das Standardkontingent von ${limit}. „${name}“ speichert bereits ${used} ` +
    'und kann nichts mehr hochladen.',
  noDefault: (limit: string) =>
    `Benutzer ohne eigenes Kontingent sind nicht mehr auf ${limit} begrenzt.`,
  replacesBudget: (name: string, old: string, limit: string) =>
    `„${name}“ hat bereits ein Budget von ${old}. Es wird durch ${limit} ersetzt.`,
  budgetSpent: (used: string, time: string) =>
    `In diesem Zeitraum sind bereits ${used} verbraucht. Weitere Anfragen werden daher bis ` +
    `${time} abgelehnt.`,
  trashExpires: (age: string, size: string) =>
    `Elemente, die länger als ${age} im Papierkorb liegen, werden endgültig gelöscht. Der ` +
    `Papierkorb enthält insgesamt ${size}.`,
  versionsExpire: (age: string, size: string) =>
    `Versionen, deren Ersetzung mehr als ${age} zurückliegt, werden endgültig gelöscht. ` +
    `Alte Versionen belegen insgesamt ${size}.`,
  versionsTrimmed: (count: string, size: string) =>
    `Beim nächsten Speichern einer Datei bleiben nur ihre ${count} neuesten Versionen. Alte ` +
    `Versionen belegen insgesamt ${size}.`,
  linksStop: (count: string, names: string) =>
    `Links, die ab sofort nicht mehr funktionieren (${count}): ${names}`,
  linksShortened: (count: string, names: string) =>
    `Links, die früher ablaufen (${count}): ${names}`,
  linksBy: (count: string, name: string) => `${count} von ${name}`,
  guestsLockedOut: (count: string, names: string) =>
    `Gäste, die sich nicht mehr anmelden können (${count}): ${names}`,
  guestsExpire: (count: string, names: string) =>
    `Gäste, die jetzt ablaufen und alles verlieren, was mit ihnen geteilt wurde (${count}): ` +
    `${names}`,
  eventsExpire: (date: string, count: string) =>
    `Ereignisse vor dem ${date} werden endgültig gelöscht: ${count}.`,
  fewerBackups: (changes: string) =>
    'Die nächste Sicherung löscht endgültig die gespeicherten Sicherungen, die diese ' +
    `kleineren Werte nicht mehr behalten: ${changes}`,
  shorterMinimum: (age: string, old: string) =>
    'Die Frist, nach der die Dateien der Richtlinie endgültig gelöscht werden können, ' +
    `beträgt ${age} statt ${old}.`,
  countsFromCreation: (age: string) =>
    'Änderungen verlängern den Schutz nicht mehr. Dateien, deren Erstellung länger als ' +
    `${age} zurückliegt, verlieren ihn jetzt.`,
  uncovered: (names: string) => `Die Richtlinie schützt nicht mehr: ${names}`,
  membersLoseAccess: (count: string) =>
    `Mitglieder, die den Zugriff über diese Gruppe verlieren: ${count}`,
  youInherit: (names: string) => `Sie werden Eigentümer ihrer Teamordner: ${names}`,
  limitKept: (limit: string) =>
    `Jeder davon behält das Limit der Gruppe von ${limit}, sofern sein eigenes nicht ` +
    'niedriger ist.',
  foldersOrphaned: (names: string) =>
    `Diese bleiben ohne Eigentümer: ${names}. Um sie zu übergeben, starten Sie zuerst das ` +
    'Offboarding.',
  linksEnd: (count: string) => `Externe Links, die enden: ${count}`,
  guestsOrphaned: (count: string, names: string) =>
    `Gäste, die ohne neuen Verantwortlichen in 7 Tagen ablaufen (${count}): ${names}`,
  addressDropped: (address: string) =>
    '„Adresse in Links“ wird ebenfalls entfernt. Externe Links und Willkommenslinks ' +
    `beginnen dann statt mit ${address} mit der eigenen Adresse des Knotens, die andere ` +
    'vielleicht nicht erreichen.',
  exportLost: (time: string) =>
    `Der Export vom ${time} lässt sich nicht mehr herunterladen. Ein neuer enthält die ` +
    'Dateien in ihrem dann aktuellen Stand.',
};
