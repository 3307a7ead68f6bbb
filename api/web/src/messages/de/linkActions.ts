// Model-translated from ../en, and not reviewed by a native speaker.
export const linkActionsText = {
  copy: 'Link kopieren',
  request: 'Dateien anfordern',
  copied: 'Link kopiert.',
  notCopied: 'Der Browser hat das Kopieren nicht erlaubt. Markieren und kopieren Sie den Link.',
  change: 'Zugriff ändern',
  audience: 'Wer den Link öffnen kann',
  peopleWithAccess: 'Personen mit Zugriff',
  anyone: 'Jeder mit dem Link',
  settings: 'Link-Einstellungen',
  all: (count: number) => `Alle Links (${count})`,
  turnedOff: 'Der für alle offene Link funktioniert nicht mehr.',
  linkTo: (name: string) => `Link zu „${name}“`,
  requestIn: (name: string) => `Dateien für „${name}“ anfordern`,
  audiences: {
    DOWNLOAD: 'Jeder mit dem Link kann den Inhalt ansehen und herunterladen.',
    VIEW: 'Jeder mit dem Link kann den Inhalt ansehen.',
    UPLOAD: 'Jeder mit dem Link kann Dateien hinzufügen, sieht aber nicht, was im Ordner liegt.',
  },
  internal: 'Nur Personen, die bereits Zugriff haben, können ihn öffnen.',
  omitsRestricted:
    'Eingeschränkte Elemente in diesem Ordner werden ausgelassen, ebenso Elemente, ' +
    'die der Ersteller des Links nicht teilen darf.',
  needsPassword: 'Dazu ist das Passwort nötig.',
  needsEmail: 'Dazu muss eine E-Mail-Adresse bestätigt werden.',
  expires: (time: string) => `Er läuft am ${time} ab.`,
  visitor: (name?: string | null) => (name ? `Besucher „${name}“` : 'Ein Besucher'),
  visitorHint: (visitor: string) =>
    `${visitor}: auf der Seite eines Links eingegeben und nicht geprüft`,
  sentBy: 'Gesendet von',
  ownFileLinks: 'Mitglieder können Links zu eigenen Dateien erstellen',
  ownFileLinksHint:
    'Nur zu Dateien, die sie hinzugefügt haben und noch ändern dürfen. Das Ausschalten ' +
    'stoppt diese Links.',
};
