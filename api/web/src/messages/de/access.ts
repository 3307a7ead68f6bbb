// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const accessText = {
  title: 'Wer hat Zugriff',
  find: 'Benutzer suchen',
  exportCsv: 'Als CSV exportieren',
  who: 'Benutzer oder Link',
  why: 'Grund',
  place: 'Teamordner, Ordner oder Datei',
  noMatch: 'Kein passender Benutzer hat Zugriff.',
  itemHint:
    'Enthaltene Elemente mit eigenen Berechtigungen können abweichen. Jedes hat seinen Bericht.',
  partial: 'Es gibt mehr als angezeigt. Der Export enthält alles.',
  guest: 'Gast',
  serviceAccount: 'Dienstkonto',
  suspended: 'Deaktiviert',
  blocked: 'Keine Anmeldung möglich',
  link: (type: string) => `Link: ${type}`,
  linkOrigin: (place: string, name: string) => `Auf ${place}, von ${name}`,
  password: 'Passwort',
  allowList: 'Zulassungsliste',
  contents: (access: string) => `Inhalt: ${access}`,
  ownContents: (access: string) => `Eigene Elemente: ${access}`,
  ends: (date: string) => `Endet am ${date}`,
  until: (date: string) => `bis ${date}`,
  byEntry: (place: string) => `Eintrag auf ${place}`,
  byRole: (role: string) => `Rolle im Teamordner: ${role}`,
  throughGroup: (name: string) => `über die Gruppe ${name}`,
  throughAGroup: 'über eine Gruppe',
  reasons: {
    public: 'Der Teamordner ist öffentlich',
    item_owner: 'Eigentümer des Elements',
    share_manager: 'Eigentümer oder Verwalter des Teamordners',
    share_setting: 'Im Teamordner darf teilen, wer bearbeiten kann',
    administrator: 'Administratorrolle (protokolliert)',
  },

  report: 'Zugriffsbericht',
  userTitle: (name: string) => `Zugriff von ${name}`,
  userHint: 'Jede Zeile gilt für den gesamten Inhalt, sofern keine andere Zeile davon abweicht.',
  blockedHint: 'Dieses Konto kann sich nicht anmelden und diese Berechtigungen nicht nutzen.',
  nothing: 'Kein Zugriff auf Teamordner, Ordner oder Dateien.',
  ownTitle: 'Ihr Zugriff',
  ownHint: 'Die Teamordner, Ordner und Dateien, auf die Sie zugreifen können, und warum.',

  titles: {
    remove: (name: string) => `${name} entfernen?`,
    removeEntry: (name: string) => `Eintrag für ${name} entfernen?`,
    restoreEntry: (name: string) => `Eintrag für ${name} wiederherstellen?`,
    restrict: (name: string) => `„${name}“ einschränken?`,
    unrestrict: (name: string) => `Einschränkung von „${name}“ aufheben?`,
    openToAll: (name: string) => `„${name}“ für die Organisation öffnen?`,
    closeToAll: (name: string) => `„${name}“ auf Mitglieder beschränken?`,
  },
  will: (who: string, count: number, verb: string, what: string) =>
    `${who} ${count === 1 ? 'kann' : 'können'} dann ${what} ${verb}.`,
  willNot: (who: string, count: number, verb: string, what: string) =>
    `${who} ${count === 1 ? 'kann' : 'können'} ${what} dann nicht mehr ${verb}.`,
  youWillNot: (verb: string, what: string) => `Sie können ${what} dann nicht mehr ${verb}.`,
  verbs: {
    open: 'öffnen',
    openAndEdit: 'öffnen und bearbeiten',
    edit: 'bearbeiten',
    add: 'um Dateien ergänzen',
    share: 'teilen',
  },
  itemsIn: (subject: string) => `Inhalte von ${subject}`,
  more: (count: number) => `${count} weitere`,
  guestNamed: (name: string) => `${name} (Gast)`,
  guestsOf: (name: string) => `Die Gäste von „${name}“`,
  otherGuestsOf: (name: string) => `alle weiteren Gäste von „${name}“`,
  otherReadersOf: (name: string) => `alle weiteren mit Zugriff auf „${name}“`,
  readersOf: (name: string) => `Jeder mit Zugriff auf „${name}“`,
  endedLinks: 'Diese Links werden deaktiviert',
  keepLink: (place: string, name: string) => `Link zu ${place} von ${name} behalten`,
  otherEndedLinks: (count: number) => `Links anderer Benutzer: ${count}`,
  linkToHidden: 'Jede Person mit einem Link auf ein eingeschränktes Element',
  anyoneWithLink: (name: string) => `Jeder mit dem Link zu „${name}“`,
  restrictedLinkTo: (name: string) =>
    `Jeder zugelassene Besucher des geschützten Links zu „${name}“`,
  changes: 'Zugriffsänderungen',
  fillIn: 'Wählen Sie Prinzipal und Berechtigungen, um die Auswirkung zu sehen.',
  checking: 'Auswirkung auf den Zugriff wird geprüft…',
  failed: (reason: string) => `Die Auswirkung auf den Zugriff ließ sich nicht prüfen. ${reason}`,
  noChange: 'Der Zugriff bleibt für alle gleich.',
  onlyYours: 'Nur Ihr eigener Zugriff ändert sich.',
  affected: (count: number) =>
    'Der Zugriff ändert sich für ' +
    `${plural(count, 'anderen Benutzer oder Link', 'andere Benutzer oder Links')}.`,
  gains: (access: string) => `Erhält: ${access}`,
  loses: (access: string) => `Verliert: ${access}`,
  gainsInside: (access: string) => `Erhält im Inhalt: ${access}`,
  losesInside: (access: string) => `Verliert im Inhalt: ${access}`,
  notShown: (count: number) => `und ${count.toLocaleString('de')} weitere`,
  rejected: (count: number) =>
    `Ausgelassen, da nicht hierher verschiebbar: ${plural(count, 'Element', 'Elemente')}.`,
  incomplete: 'Die Änderung ist zu groß für eine vollständige Prüfung. Es kann sich mehr ändern.',
  assumesOwnership: 'Einige Änderungen im Inhalt gelten nur für Benutzer mit eigenen Elementen.',
  nameTaken:
    'Ein Name ist hier schon vergeben. Im nächsten Schritt können Sie beide Elemente behalten' +
    ' oder Ihres überspringen.',
  namesTaken: (count: number) => `${count} Namen sind schon vergeben`,
  replaceHint:
    'Wenn Sie eine Datei ersetzen, kommt sie mit ihren Versionen, Kommentaren und Links in ' +
    'den Papierkorb.',
};
