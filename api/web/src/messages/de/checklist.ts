// Model-translated from ../en, and not reviewed by a native speaker.
export const checklistText = {
  companyTitle: 'Richten Sie Ihr Unternehmen ein',
  userTitle: 'Willkommen',
  progress: (done: number, total: number) => `${done} von ${total} erledigt`,
  done: 'Erledigt',
  hide: 'Ausblenden',
  hidden: 'Die Checkliste bleibt im Kontomenü.',
  unchecked: 'Dieser Schritt konnte nicht geprüft werden.',
  useDirectory: 'Verzeichnis nutzen',
  signInHint: 'Sie melden sich künftig mit dieser Adresse an. Ihr Passwort bleibt gleich.',
  steps: {
    profile: {
      title: 'Namen und Adresse eingeben',
      hint: 'Willkommens-E-Mails tragen Ihren Namen, und Antworten gehen an Ihre Adresse.',
      action: 'Angaben eingeben',
    },
    company: {
      title: 'Unternehmen benennen',
      hint: 'Name, Logo und Farbe erscheinen in der App und in E-Mails.',
      action: 'Namen eingeben',
    },
    mail: {
      title: 'E-Mail einrichten und testen',
      hint: 'Nötig für Einladungen und die Anmeldecodes von Gästen.',
      action: 'E-Mail einrichten',
    },
    people: {
      title: 'Team hinzufügen',
      hint: 'Per Adresse, aus einer CSV-Datei oder aus LDAP.',
      action: 'Personen hinzufügen',
    },
    teamFolder: {
      title: 'Teamordner erstellen',
      hint: 'Seine Mitglieder arbeiten an denselben Dateien.',
      action: 'Ordner erstellen',
    },
    backup: {
      title: 'Sicherung planen',
      hint: 'Bewahren Sie eine Kopie auf einem anderen Laufwerk oder in S3 auf.',
      action: 'Ziel wählen',
    },
    app: {
      title: 'App installieren',
      hint: 'Nutzen Sie Ihre Dateien auf Computer oder Smartphone.',
      action: 'Zur App',
    },
    file: {
      title: 'Erste Datei hinzufügen',
      hint: 'Wählen Sie Dateien aus oder ziehen Sie sie in einen Ordner.',
      action: 'Dateien hochladen',
    },
    secondFactor: {
      title: 'Konto schützen',
      hint: 'Die Bestätigung in zwei Schritten ergänzt Ihr Passwort um einen Code.',
      action: 'Aktivieren',
    },
  },
};
