// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const decisionsText = {
  you: 'Sie',
  pause: {
    menu: 'Für begrenzte Zeit pausieren',
    halfHour: '30 Minuten pausieren',
    twoHours: '2 Stunden pausieren',
    untilTomorrow: 'Bis morgen pausieren',
    until: (time: string) => `Pausiert bis ${time}.`,
  },
  conflict: {
    mine: 'Ihre Version',
    theirs: 'Die andere Version',
    original: 'Das Original',
    copy: 'Die Kopie',
    open: 'Öffnen',
  },
  activity: {
    by: (name: string) => `Geändert von ${name}`,
    byYou: 'Von Ihnen geändert',
    versions: 'Versionen anzeigen',
    showInTrash: 'Im lokalen Papierkorb anzeigen',
    undo: 'Rückgängig machen',
    undoOf: (name: string) => `Änderung an ${name} rückgängig machen`,
    undoTitles: {
      restore_version: (name: string) => `Vorherige Version von „${name}“ wiederherstellen?`,
      move_back: (name: string) => `„${name}“ zurückverschieben?`,
      restore_from_trash: (name: string) => `„${name}“ wiederherstellen?`,
    },
    undoHints: {
      restore_version:
        'Der Inhalt, den dieser Computer vor der Änderung hatte, kehrt für alle zurück. Der neuere Inhalt bleibt als Version erhalten.',
      move_back: 'Das Element erhält für alle seinen früheren Namen und Ort.',
      restore_from_trash: 'Das Element kehrt für alle aus dem Papierkorb auf dem Server zurück.',
    },
    undoDone: 'Die Änderung wurde auf dem Server rückgängig gemacht.',
    undone: 'Rückgängig gemacht',
  },
  skipped: {
    upload: 'Hochladen',
    uploadAll: 'Alle hochladen',
    keepLocal: 'Lokal behalten',
    keepAllLocal: 'Alle lokal behalten',
    proposal: (name: string) => `Als „${name}“ würde das Element synchronisiert.`,
    useName: 'Namen übernehmen',
    ignoreAll: 'Alle ignorieren',
    ignored: (count: number) =>
      `${plural(count, 'Element', 'Elemente')} auf diesem Computer ignoriert.`,
    items: (count: number) => `${plural(count, 'Element', 'Elemente')} anzeigen`,
    more: (count: number) => `und ${plural(count, 'weiteres Element', 'weitere Elemente')}`,
    causes: {
      infected: 'Infizierte Dateien',
      not_scanned: 'Nicht auf Viren geprüft',
      not_allowed: 'Keine Berechtigung',
      quota: 'Nicht genug Speicherplatz',
      disk_full: 'Der Datenträger dieses Computers ist voll',
      refused: 'Vom Server abgelehnt',
      failed: 'Lesen oder Schreiben fehlgeschlagen',
      name_not_allowed: 'Im Teamordner nicht erlaubte Namen',
      name_not_supported: 'Namen, die auf diesem Computer nicht funktionieren',
      name_clash: 'Zu ähnliche Namen',
      name_taken: 'Bereits vergebene Namen',
      renamed: 'In einen nicht synchronisierten Namen umbenannt',
      unsynced: 'In oder aus einem nicht synchronisierten Ordner verschoben',
      formerly_ignored: 'Nicht mehr ignoriert',
      kept_local: 'Auf diesem Computer behalten',
      open: 'Warten auf geöffnete Dokumente',
      busy: 'Gesperrt oder noch in Änderung',
      invalid_pattern: 'Ungültige Ignoriermuster',
      beside_single_file: 'Neben einer freigegebenen Datei',
      unchecked: 'Abgewählte Ordner',
      own_folder: 'Eigene Ordner von ScaiDrive',
      link: 'Symbolische Links und Spezialdateien',
    },
    advice: {
      infected:
        'Der Virenscanner hat in ihren neuesten Versionen Schadsoftware gefunden, daher werden diese nicht heruntergeladen. Stellen Sie in der Web-App eine frühere Version wieder her oder wenden Sie sich an einen Administrator.',
      not_scanned:
        'Ihre Organisation sperrt ungeprüfte Dateien. Sie werden heruntergeladen, sobald der Server es erlaubt.',
      not_allowed:
        'Bitten Sie einen Verwalter des Teamordners um die Berechtigung für diese Änderungen.',
      quota: 'Leeren Sie den Papierkorb in der Web-App oder bitten Sie um ein größeres Kontingent.',
      disk_full: 'Schaffen Sie Platz auf dem Datenträger oder synchronisieren Sie weniger Ordner.',
      refused: 'Ihre Änderungen bleiben auf diesem Computer erhalten.',
      failed: 'Prüfen Sie die Berechtigungen dieser Elemente auf diesem Computer.',
      name_not_allowed: 'Benennen Sie sie um, damit sie synchronisiert werden.',
      name_not_supported: 'Benennen Sie sie hier oder in der Web-App um.',
      name_clash:
        'Ein anderer Name unterscheidet sich nur in der Großschreibung oder der Kodierung von Akzenten. Benennen Sie einen von beiden um.',
      name_taken: 'Ein anderes Element auf dem Server hat denselben Namen. Benennen Sie Ihres um.',
      renamed: 'Sie bleiben unter ihrem früheren Namen auf dem Server.',
      unsynced:
        'Sie enthalten nicht gesendete Änderungen. Verschieben Sie sie zurück oder synchronisieren Sie auch diesen Ordner.',
      formerly_ignored:
        'Dieser Computer hat sie ignoriert, bis jemand anderes die Ignorierdatei geändert oder etwas verschoben hat. Wählen Sie, ob sie hochgeladen werden.',
      kept_local:
        'Kein Muster passt auf sie, aber sie bleiben auf diesem Computer, bis Sie sie hochladen. Sie müssen nichts tun.',
      open: 'Eine Änderung, Verschiebung oder Löschung durch andere wartet, bis Sie das Dokument auf diesem Computer schließen.',
      busy: 'Sie werden synchronisiert, sobald sie entsperrt sind oder sich nicht mehr ändern.',
      invalid_pattern: 'Diese Zeilen wirken erst, wenn Sie sie korrigieren.',
      beside_single_file:
        'Dieser Ordner synchronisiert nur eine Datei. Verschieben Sie die anderen in einen anderen synchronisierten Ordner.',
      unchecked:
        'Dateien darin werden nicht hochgeladen. Wählen Sie den Ordner wieder aus, oder verschieben Sie die Dateien.',
      own_folder: 'Sie enthalten die Einstellungen dieser App und werden nie synchronisiert.',
      link: 'Sie werden nie synchronisiert. Um das Ziel eines Links zu synchronisieren, verschieben Sie es in diesen Ordner.',
    },
  },
  localTrash: {
    title: 'Lokaler Papierkorb',
    hint: 'Dateien, die der Sync von diesem Computer entfernt, bleiben hier bis zu 30 Tage. Bei Platzmangel werden die ältesten früher gelöscht.',
    size: (count: number, size: string) =>
      `Der lokale Papierkorb enthält ${plural(count, 'Datei', 'Dateien')} (${size}).`,
    isEmpty: 'Der lokale Papierkorb ist leer.',
    empty: 'Lokalen Papierkorb leeren',
    emptyTitle: 'Lokalen Papierkorb leeren?',
    emptyHint:
      'Seine Dateien werden endgültig von diesem Computer gelöscht. Auf dem Server ändert sich nichts.',
    unconfirmed: (count: number) =>
      `Von ${plural(count, 'Datei', 'Dateien')} hat der Server vielleicht keine Kopie, etwa von Versionen, die Sie bei einem Konflikt verworfen haben.`,
  },
  patterns: {
    open: 'Ignoriermuster bearbeiten',
    paused: 'Setzen Sie zuerst die Synchronisierung fort.',
    title: (name: string) => `Was in „${name}“ ignoriert wird`,
    hint: 'Ignorierte Elemente bleiben, wo sie sind, hier und auf dem Server, und werden nicht synchronisiert. Entfernen Sie ein Muster, werden die Änderungen nachgeholt und fehlende Elemente heruntergeladen.',
    device: 'Auf diesem Computer',
    deviceHint:
      'Ein Muster pro Zeile. *.tmp gilt in jedem Ordner, /build nur auf oberster Ebene, und [*] steht für ein Sternchen.',
    shared: 'Für alle, die diesen Ordner synchronisieren',
    sharedHint: 'Wird in der Datei .scaidriveignore gespeichert, mit der Syntax von .gitignore.',
    reload: 'Meine Änderungen verwerfen und neu laden',
  },
};
