// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const desktopText = {
  gone: 'ScaiDrive läuft nicht',
  goneHint:
    'Ihre Dateien sind weiterhin auf diesem Computer. Öffnen Sie zum Synchronisieren ' +
    'ScaiDrive aus Ihrer App-Liste. Läuft es schon, klicken Sie auf das Symbol neben der ' +
    'Uhr.',
  locked: 'Öffnen Sie ScaiDrive über das Symbol',
  lockedHint:
    'Zum Schutz Ihrer Dateien funktioniert diese Seite nur, wenn ScaiDrive sie öffnet. ' +
    'Klicken Sie auf das ScaiDrive-Symbol neben der Uhr oder in Ihrer App-Liste.',
  pause: 'Sync pausieren',
  resume: 'Sync fortsetzen',
  webApp: 'Web-App öffnen',
  back: 'Zurück',
  showInFolder: 'Im Ordner anzeigen',
  truncated: 'Dieser Ordner enthält mehr Elemente, als sich hier anzeigen lassen.',
  setup: {
    progress: 'Einrichtungsschritte',
    steps: ['Adresse', 'Anmelden', 'Ordner'],
    welcome: 'Willkommen bei ScaiDrive',
    welcomeHint: 'Ihre Dateien auf diesem Computer, immer aktuell.',
    waiting: 'Zum Fortfahren anmelden',
    choose: 'Was möchten Sie synchronisieren?',
    chooseHint:
      'Jeder Eintrag wird zu einem Ordner auf diesem Computer. Sie können das später ändern.',
    otherAccount: 'Anderes Konto verwenden',
  },
  signIn: {
    address: 'Serveradresse',
    addressExample: 'drive.example.com',
    addressHint: 'Die Adresse, unter der Sie ScaiDrive im Browser öffnen.',
    more: 'Weitere Optionen',
    emailHint: 'Nur nötig, wenn Ihre Organisation eine eigene Anmeldeseite hat.',
    withPassword: 'Mit Passwort oder als Gast anmelden',
    unencrypted: 'Unverschlüsselt verbinden. Ich vertraue diesem Netzwerk.',
    certificate: 'Zertifikatsdatei',
    certificateHint:
      'Verwenden Sie nur eine Datei, die Ihr Administrator Ihnen für diesen Server gegeben ' +
      'hat.',
    certificateTooLarge: 'Diese Datei ist zu groß für ein Zertifikat.',
    proxy: 'Proxy-Einstellungen',
    submit: 'Weiter',
    waiting: 'Melden Sie sich im neuen Tab an und kehren Sie dann hierher zurück.',
    open: 'Anmeldeseite öffnen',
    again: 'Erneut anmelden',
    expired: 'Ihre Anmeldung ist abgelaufen',
    hint:
      'Ihre Dateien sind weiterhin auf diesem Computer. Nach der Anmeldung wird weiter ' +
      'synchronisiert.',
  },
  status: {
    label: 'Sync-Status',
    titles: {
      up_to_date: 'Ihre Dateien sind aktuell',
      syncing: 'Dateien werden synchronisiert',
      paused: 'Synchronisierung pausiert',
      offline: 'Der Server ist nicht erreichbar',
      needs_attention: 'Es gibt Handlungsbedarf',
    },
    hints: {
      up_to_date: 'Änderungen werden gleich nach dem Speichern synchronisiert.',
      syncing: 'Sie können weiterarbeiten und diese Seite schließen.',
      paused: 'Ihre Änderungen bleiben erhalten und werden beim Fortsetzen synchronisiert.',
      offline:
        'Sie können weiterarbeiten. Änderungen werden synchronisiert, sobald die Verbindung ' +
        'wieder steht.',
      needs_attention: 'Alles andere wird weiter synchronisiert.',
    },
    review: 'Prüfen',
  },
  folders: {
    title: 'Ordner',
    status: {
      up_to_date: 'Aktuell',
      syncing: 'Sync läuft',
      paused: 'Pausiert',
      offline: 'Offline',
      signed_out: 'Abgemeldet',
      missing: 'Nicht gefunden',
      other_process: 'Sync durch anderes Programm',
      failed: 'Kein Sync',
    },
    otherProcess:
      'Ein scaidrive-Befehl synchronisiert diesen Ordner. Sobald er endet, übernimmt diese ' +
      'App.',
    partial: 'Selektiver Sync',
    open: 'Ordner öffnen',
    pause: 'Ordner-Sync pausieren',
    resume: 'Ordner-Sync fortsetzen',
    stop: 'Sync beenden',
    stopTitle: (name: string) => `„${name}“ nicht mehr synchronisieren?`,
    stopHint:
      'Die Dateien bleiben auf diesem Computer und dem Server, Änderungen werden aber nicht ' +
      'mehr übertragen.',
    progressOf: (name: string) => `Fortschritt von ${name}`,
    filesLeft: (count: number) => `noch ${plural(count, 'Datei', 'Dateien')}`,
    delayed: (count: number) =>
      `${plural(count, 'Datei wird', 'Dateien werden')} in einer Minute auf dem Server ` +
      'gelöscht, sofern keine weiteren folgen:',
    deleteNow: 'Jetzt löschen',
    speed: (size: string) => `${size}/s`,
    timeLeft: (time: string) => `noch etwa ${time}`,
  },
  add: {
    title: 'Ordner hinzufügen',
    submit: 'Sync starten',
    location: 'Speicherort ändern',
    locationOf: (name: string) => `Speicherort für „${name}“`,
    free: (size: string) => `${size} frei`,
    merge: 'Dieser Ordner enthält schon Dateien. Sie werden hochgeladen.',
    mergeShared:
      'Dieser Ordner enthält schon Dateien. Sie werden hochgeladen und für andere im Teamordner ' +
      'sichtbar.',
    empty: 'Nichts hinzuzufügen',
    emptyHint: 'Hier erscheinen Ihre Teamordner und alles, was andere mit Ihnen teilen.',
    sharedBy: (name: string) => `Geteilt von ${name}`,
    shared: 'Mit Ihnen geteilt',
    singleFile: 'Nur diese Datei wird synchronisiert. Sie erhält einen eigenen Ordner.',
  },
  selection: {
    open: 'Ordner auswählen',
    title: (name: string) => `Zu synchronisierende Ordner in „${name}“`,
    hint: 'Ordner ohne Häkchen bleiben auf dem Server und werden nicht synchronisiert.',
    removed:
      'Abgewählte Ordner werden von diesem Computer entfernt. Dateien mit noch nicht ' +
      'synchronisierten Änderungen bleiben hier.',
    expand: (name: string) => `Ordner in ${name}`,
    empty: 'Hier gibt es keine Ordner.',
    size: (selected: string, total: string) => `${selected} von ${total} ausgewählt`,
    leftOut: (count: number) => `${plural(count, 'Element', 'Elemente')} ausgeschlossen`,
    include: 'Wieder einbeziehen',
    only: (paths: string[]) => `Nur ${paths.join(', ')} synchronisieren`,
  },
  chooser: {
    up: 'Eine Ebene höher',
    location: 'Speicherort',
    home: 'Benutzerordner',
    computer: 'Computer',
    places: 'Orte',
    name: 'Ordnername',
    result: (path: string) => `Ihre Dateien liegen dann in ${path}`,
    badName: 'Geben Sie einen Namen ohne Schrägstriche ein.',
    submit: 'Ordner verwenden',
  },
  link: {
    title: 'Link kopieren',
    titleOf: (name: string) => `Link zu „${name}“`,
    copy: 'Link kopieren',
    copyOf: (name: string) => `Link zu ${name} kopieren`,
    label: 'Link',
    filter: 'In diesem Ordner suchen',
    empty: 'Keine Einträge.',
    expires: (time: string) => `Gültig bis ${time}.`,
    audience: 'Wer ihn öffnen kann',
    members: 'Personen, die schon Zugriff haben',
    membersHint: 'Zum Öffnen ist eine Anmeldung nötig.',
    anyone: 'Alle mit dem Link',
    restricted:
      'Dieser Link ist eingeschränkt, weil das Element bereits einen eingeschränkten Link ' +
      'hat. Ändern Sie das in der Web-App.',
    anyoneHint: 'Erlaubt Ansehen und Herunterladen. Sie können den Link in der Web-App widerrufen.',
  },
  activity: {
    title: 'Aktivität',
    recent: 'Letzte Aktivität',
    all: 'Alle anzeigen',
    empty: 'Noch keine Aktivität',
    emptyHint:
      'Speichern Sie eine Datei in einem synchronisierten Ordner, dann erscheint sie hier.',
    kinds: {
      uploaded: 'Hochgeladen',
      downloaded: 'Heruntergeladen',
      moved: 'Verschoben oder umbenannt',
      deleted_locally: 'Von diesem Computer entfernt',
      deleted_on_server: 'In den Papierkorb verschoben',
    },
  },
  incomingMove: {
    one: (name: string, to: string) =>
      `„${name}“ wurde nach „${to}“ verschoben. Ihre Änderungen dorthin senden?`,
    several: (count: number, to: string) =>
      `${plural(count, 'Element', 'Elemente')} wurden nach „${to}“ verschoben. Ihre Änderungen dorthin senden?`,
    hint: (from: string) =>
      `Jemand anderes hat das verschoben, bevor Ihre Änderungen gesendet wurden, und sie würden jetzt weitere Personen erreichen. Sie können sie stattdessen als neue Elemente in „${from}“ behalten. Die Verschiebung bleibt in beiden Fällen bestehen.`,
    gaining: 'Würden Ihre Änderungen sehen',
    owner: (to: string) =>
      `„${to}“ hat einen anderen Eigentümer, der dann über Ihre Änderungen bestimmt.`,
    uncertain: 'Andere Personen könnten Ihre Änderungen sehen.',
    allow: 'Meine Änderungen senden',
    undo: 'Im alten Ordner behalten',
  },
  moveQuestion: {
    one: (name: string, to: string) => `„${name}“ nach „${to}“ verschieben?`,
    several: (count: number, to: string) =>
      `${plural(count, 'Element', 'Elemente')} nach „${to}“ verschieben?`,
    hint: (from: string) =>
      `Das Verschieben aus „${from}“ gilt bisher nur auf diesem Computer. ` +
      `Ihre anderen Dateien werden weiter synchronisiert.`,
    gaining: 'Würden Zugriff erhalten',
    endsLinks:
      'Das Ziel ist eingeschränkt. Links auf die verschobenen Elemente werden deshalb ' +
      'deaktiviert.',
    losing: 'Würden den Zugriff verlieren',
    people: (folder: string) => `Personen mit Zugriff auf „${folder}“`,
    more: (count: number) => `und ${plural(count, 'weitere Person', 'weitere Personen')}`,
    guests: 'Darunter sind Gäste von außerhalb Ihrer Organisation.',
    links: (folder: string) => `Personen mit einem Link zu „${folder}“`,
    owner: (to: string) =>
      `„${to}“ hat einen anderen Eigentümer, der dann über die verschobenen Elemente bestimmt.`,
    uncertain: 'Andere Personen können Zugriff erhalten oder verlieren.',
    allow: 'Trotzdem verschieben',
    undo: 'Zurückverschieben',
  },
  attention: {
    title: 'Handlungsbedarf',
    empty: 'Kein Handlungsbedarf',
    emptyHint:
      'Lässt sich eine Datei nicht synchronisieren, entscheiden Sie hier, was mit ihr ' +
      'geschieht.',
    missing: (name: string) => `„${name}“ wurde nicht gefunden`,
    missingHint: (path: string) =>
      `Der Ordner lag unter ${path}. Liegt er auf einem Datenträger, schließen Sie diesen ` +
      'an. Haben Sie ihn verschoben oder umbenannt, geben Sie den neuen Ort an. Auf dem ' +
      'Server wurde nichts gelöscht.',
    locate: 'Ordner suchen',
    locateTitle: (name: string) => `Wo liegt „${name}“ jetzt?`,
    failed: (name: string) => `„${name}“ wird nicht synchronisiert`,
    notices: 'Meldungen',
    retrying: 'Neuer Versuch…',
    deletions: (count: number, name: string) =>
      count > 0
        ? `${plural(count, 'Datei ist', 'Dateien sind')} aus „${name}“ verschwunden`
        : `Ordner sind aus „${name}“ verschwunden`,
    deletionsHint:
      'Auf dem Server wurde vorsichtshalber nichts gelöscht. Auf diesem Computer fehlen:',
    diskMissing:
      'Offenbar fehlt ein Datenträger. Schließen Sie ihn an, dann wird weiter synchronisiert.',
    andMore: 'und weitere',
    restore: 'Wiederherstellen',
    restoring: 'Die Dateien werden wiederhergestellt.',
    delete: 'Für alle löschen',
    deleteTitle: (count: number) =>
      `${count > 0 ? plural(count, 'Datei', 'Dateien') : 'Diese Ordner'} für alle löschen?`,
    deleteHint:
      'Sie verschwinden von jedem Computer, der sie synchronisiert. In der Web-App lassen ' +
      'sie sich aus dem Papierkorb wiederherstellen.',
    conflicts: (count: number, name: string) =>
      `${plural(count, 'Konflikt', 'Konflikte')} in „${name}“`,
    conflictsHint:
      'Eine Datei wurde an zwei Orten zugleich geändert. Die spätere Änderung wurde als ' +
      'Kopie gespeichert. Prüfen Sie beide und wählen Sie, was bleiben soll.',
    keepOwn: { copy: 'Meine behalten', original: 'Andere behalten', both: 'Beide behalten' },
    keep: { original: 'Original behalten', copy: 'Kopie behalten', both: 'Beide behalten' },
    skipped: (count: number, name: string) =>
      `${plural(count, 'Element', 'Elemente')} in „${name}“ übersprungen`,
    skippedHint: 'Diese Elemente werden nicht synchronisiert. Ignorierte bleiben, wo sie sind.',
    rename: 'Umbenennen',
    renameTitle: (name: string) => `„${name}“ umbenennen`,
    newName: 'Neuer Name',
    ignore: 'Ignorieren',
  },
  settings: {
    title: 'Einstellungen',
    general: 'Allgemein',
    startAtLogin: 'ScaiDrive bei der Anmeldung am Computer starten',
    inbox: 'Über Freigaben, Erwähnungen und Anfragen benachrichtigen',
    version: (version: string) => `ScaiDrive ${version}`,
    quit: 'ScaiDrive beenden',
    quitTitle: 'ScaiDrive beenden?',
    quitHint: 'Ihre Dateien werden erst wieder synchronisiert, wenn Sie ScaiDrive öffnen.',
    signOutTitle: 'Abmelden?',
    signOutHint:
      'Die Synchronisierung ruht bis zur nächsten Anmeldung. Ihre Dateien bleiben auf diesem ' +
      'Computer.',
    network: 'Netzwerk',
    networkHint:
      'Die Limits gelten für alle Ordner zusammen. Für volle Geschwindigkeit leer lassen.',
    upload: 'Upload-Limit (kB/s)',
    download: 'Download-Limit (kB/s)',
    proxy: 'Proxy',
    proxyModes: {
      system: 'Proxy-Einstellungen des Computers verwenden',
      none: 'Kein Proxy',
      manual: 'Diesen Proxy verwenden',
    },
    proxyAddress: 'Proxy-Adresse',
    proxyExample: 'http://proxy.example.com:3128',
  },
};
