// Model-translated from ../en, and not reviewed by a native speaker.
export const noticesText = {
  inbox: 'Eingang',
  following: 'Gefolgt',
  settings: 'Einstellungen',
  markAllRead: 'Alle als gelesen markieren',
  markRead: 'Als gelesen markieren',
  isNew: 'Neu',
  empty: 'Keine Benachrichtigungen',
  emptyHint: 'Hier erscheinen Freigaben, Anfragen, Erwähnungen und Änderungen an Gefolgtem.',
  noFollows: 'Sie folgen keinem Element',
  noFollowsHint: 'Wählen Sie „Folgen“ im Menü einer Datei, eines Ordners oder Teamordners.',
  share: 'Speicherort',
  since: 'Seit',
  inTrash: 'Im Papierkorb',
  someone: 'Jemand',
  shared: (who: string, name: string) => `${who} hat „${name}“ mit Ihnen geteilt`,
  accessRequested: (who: string, name: string) => `${who} bittet um Zugriff auf „${name}“`,
  accessDeclined: 'Ihre Zugriffsanfrage wurde abgelehnt',
  mentioned: (who: string, name: string) => `${who} hat Sie bei „${name}“ erwähnt`,
  replied: (who: string, name: string) => `${who} hat bei „${name}“ geantwortet`,
  sharedPersonal: (who: string) => `${who} hat die eigenen Dateien mit Ihnen geteilt`,
  commented: (who: string, name: string) => `${who} hat „${name}“ kommentiert`,
  linkDisabled: (name: string) =>
    `Ein Link zu „${name}“ wurde deaktiviert, weil das Element eingeschränkt oder gelöscht wurde`,
  uncheckedFiles: (name: string) => `Ungeprüfte Dateien in „${name}“ warten auf Ihre Bestätigung`,
  undelivered: (address: string, name: string) =>
    `Die E-Mail an ${address} zu „${name}“ wurde nicht zugestellt`,
  keptBack: (name: string) => `„${name}“ wurde nicht auf den verbundenen Server kopiert`,
  keptBackReasons: {
    private:
      'Das Element war dort möglicherweise privat. Bitten Sie einen Administrator, es zur Veröffentlichung zuzulassen.',
    more_readers:
      'Dort könnten mehr Benutzer das Element lesen als zuvor. Bitten Sie einen Administrator, es zur Veröffentlichung zuzulassen.',
    restricted:
      'Das Element oder sein Ordner hat eigene Berechtigungen. Entfernen Sie diese und jede Einschränkung.',
    conflict_copy:
      'Es ist eine Konfliktkopie, deren Original dort nicht im selben Ordner liegt. Geben Sie ihr einen neuen Namen.',
    folder:
      'Der Ordner wird zurückgehalten. Bitten Sie einen Administrator, ihn zur Veröffentlichung zuzulassen.',
  },
  keptBackToo: 'Dasselbe gilt für diese Elemente:',
  moreKeptBack: 'Es sind mehr Elemente betroffen, als aufgeführt sind.',
  changed: (name: string) => `Änderungen in „${name}“`,
  until: (time: string) => `Bis ${time}`,
  created: (who: string, name: string) => `${who} hat „${name}“ hinzugefügt`,
  updated: (who: string, name: string) => `${who} hat „${name}“ geändert`,
  deleted: (who: string, name: string) => `${who} hat „${name}“ entfernt`,
  moved: (who: string, name: string) => `${who} hat „${name}“ verschoben`,
  renamed: (who: string, name: string) => `${who} hat „${name}“ umbenannt`,
  restored: (who: string, name: string) => `${who} hat „${name}“ wiederhergestellt`,
  moreChanges: 'Möglicherweise gibt es weitere Änderungen.',
  settingsTitle: 'Benachrichtigungseinstellungen',
  settingsHint:
    'Alle Benachrichtigungen erscheinen unter der Glocke. Wählen Sie, ' +
    'welche auch per E-Mail kommen.',
  noMail: 'Dieser Server sendet keine E-Mails. Benachrichtigungen erscheinen unter der Glocke.',
  mailShares: 'Etwas wird mit mir geteilt',
  mailRequests: 'Zugriffsanfragen',
  mailMentions: 'Ein Kommentar erwähnt mich',
  mailReplies: 'Antworten auf Kommentare',
  mailComments: 'Kommentare zu eigenen oder gefolgten Dateien',
  mailChanges: 'Zusammenfassungen zu Gefolgtem',
  period: 'Zusammenfassungen gefolgter Elemente',
  everyMinutes: (count: number) => `Alle ${count} Min.`,
  hourly: 'Stündlich',
  daily: 'Täglich',
  weekly: 'Wöchentlich',
};
