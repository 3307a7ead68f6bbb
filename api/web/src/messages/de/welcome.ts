// Model-translated from ../en, and not reviewed by a native speaker.
export const welcomeText = {
  send: 'Willkommenslink senden',
  onCreate: 'Benutzer ein Passwort wählen lassen',
  onCreateHint:
    'Der Benutzer erhält eine Willkommens-E-Mail. Ohne Mailserver erhalten Sie einen Link ' +
    'zum Weitergeben.',
  explanation: (email: string) =>
    `Mit diesem Link wählt ${email} ein Passwort. Er funktioniert einmal, gilt 7 Tage und ` +
    'ersetzt frühere Links.',
  passOn: 'Link anzeigen, statt ihn zu senden',
  noMail: 'Dieser Server sendet keine E-Mails. Sie geben den Link deshalb selbst weiter.',
  createLink: 'Link erstellen',
  queued: (email: string) => `Eine Willkommens-E-Mail an ${email} ist in der Warteschlange.`,
  linkTitle: 'Willkommenslink',
  linkFor: (email: string) => `Link für ${email}`,
  linkHint:
    'Wer ihn hat, kann innerhalb von 7 Tagen einmal das Passwort festlegen. Er wird nur ' +
    'jetzt angezeigt.',
  guestLinkHint:
    'Dieser Server sendet keine E-Mails. Geben Sie diesen Link nur dem Gast: Er legt ' +
    'innerhalb von 7 Tagen einmal dessen Passwort fest.',
  guestHasPassword:
    'Dieser Server sendet keine E-Mails. Geben Sie diesen Link weiter; der Gast meldet ' +
    'sich mit seinem Passwort an.',
  askAdministrator: (email: string) =>
    `Dieser Server sendet keine E-Mails, und das Konto von ${email} wird schon genutzt ` +
    'oder enthält Freigaben anderer. Bitten Sie einen Administrator, diesem Gast einen ' +
    'Willkommenslink zu geben.',
  signInOff: (email: string) =>
    `${email} kann sich noch nicht anmelden. Der Betreiber muss die Einstellung ` +
    'identity.built_in einschalten.',
};

export const userImportText = {
  title: 'Benutzer importieren',
  file: 'CSV- oder Excel-Datei',
  fileHint:
    'Mit der Spalte email, wahlweise auch name, groups und admin_role. Exporte aus Google ' +
    'Workspace und Microsoft 365 funktionieren ebenfalls. Bis zu 20.000 Zeilen.',
  welcome: 'Willkommenslinks',
  noWelcome: 'Jetzt nicht',
  byMail: 'Per E-Mail an die Benutzer senden',
  byLink: 'Mir zum Weitergeben geben',
  check: 'Datei prüfen',
  submit: 'Importieren',
  download: 'Ergebnis herunterladen',
  checked: 'Noch wurde nichts geändert. Das wird der Import tun.',
  imported: 'Der Import ist abgeschlossen.',
  someFailed:
    'Fehlerhafte Zeilen werden ausgelassen. Sie können sie korrigieren und dieselbe Datei ' +
    'erneut importieren.',
  saveLinks:
    'Laden Sie das Ergebnis jetzt herunter: Es enthält die Willkommenslinks, die nicht ' +
    'erneut angezeigt werden.',
  deferred: (count: string) =>
    `Willkommens-E-Mails über dem Limit: ${count}. Importieren Sie die Datei in einer ` +
    'Stunde erneut, um sie zu senden.',
  newGroups: (names: string) => `Neue Gruppen: ${names}`,
  groups: (names: string) => `Gruppen: ${names}`,
  ignored: (names: string) => `Ignorierte Spalten: ${names}`,
  encoding: 'Zeichenkodierung',
  guessEncoding: 'Erraten',
  assumedEncoding: (name: string) =>
    'Die Datei ist nicht in Unicode gespeichert, daher wurde ihre Zeichenkodierung erraten: ' +
    `${name}. Prüfen Sie die Namen. Ist einer falsch, wählen Sie eine andere Zeichenkodierung ` +
    'oder speichern Sie die Datei als UTF-8.',
  more: (count: string) => `Weitere Zeilen im Download: ${count}`,
  rows: 'Zeilen der Datei',
  line: 'Zeile',
  result: 'Ergebnis',
  results: {
    created: 'Neu',
    converted: 'Gast wird Benutzer',
    updated: 'Geändert',
    unchanged: 'Unverändert',
    merged: 'Zusammengeführt',
    skipped: 'Übersprungen',
    failed: 'Fehlerhaft',
  },
  welcomes: {
    mail: 'Willkommens-E-Mail',
    link: 'Willkommenslink',
    deferred: 'Willkommens-E-Mail nicht gesendet',
  },
};

export const waitingText = {
  noLink: 'Kann sich noch nicht anmelden',
  invited: 'Eingeladen',
  undelivered: 'Willkommens-E-Mail fehlgeschlagen',
  delayed: (count: string) =>
    'E-Mails verzögern sich, daher fehlt eingeladenen Benutzern vielleicht noch ihr Link. ' +
    `Nachrichten, die auf den Mailserver warten: ${count}`,
  undeliveredTo: (names: string) =>
    `Die Willkommens-E-Mail wurde nicht zugestellt an: ${names}. Korrigieren Sie die ` +
    'Adresse und senden Sie sie erneut, oder geben Sie einen Link weiter.',
  withoutLink: (count: string, names: string) =>
    `Benutzer ohne Passwort und ohne Willkommenslink (${count}): ${names}`,
  mailAll: 'Willkommenslinks senden',
  later:
    'Neue Benutzer können sich erst anmelden oder „Passwort vergessen?“ nutzen, wenn Sie ' +
    'ihnen einen Willkommenslink senden.',
};
