// Model-translated from ../en, and not reviewed by a native speaker.
export const encryptionText = {
  title: 'Verschlüsselung',
  description:
    'Schützt Dateiinhalte, Vorschauen und den Suchindex auf den Laufwerken. Namen und andere ' +
    'Metadaten werden nicht verschlüsselt.',
  states: {
    off: 'Aus',
    converting: 'Wird verschlüsselt',
    purging: 'Alte Kopien werden entfernt',
    complete: 'Verschlüsselt',
    incomplete: 'Unvollständig',
  },
  hints: {
    off: 'Wer ein Laufwerk hat, kann die Inhalte darauf lesen.',
    converting:
      'Vorhandene Inhalte werden mit den neuesten Schlüsseln verschlüsselt. Dateien bleiben ' +
      'verfügbar.',
    purging: 'Jeder Knoten entfernt die ersetzten Kopien von seinen Laufwerken.',
    complete: 'Alle Dateiinhalte sind mit den neuesten Schlüsseln verschlüsselt.',
    incomplete:
      'Verlorene Inhalte lassen sich nicht verschlüsseln. Laden Sie die betroffenen Dateien ' +
      'erneut hoch oder löschen Sie sie endgültig. Die Seite „Cluster“ listet sie auf.',
  },
  waits: {
    key: 'Warten auf den Schlüsselanbieter.',
    nodes: 'Warten auf:',
    space: 'Warten auf freien Speicherplatz.',
    uploads: 'Warten auf frühere Uploads auf:',
    chunks: 'Nicht lesbare oder schreibbare Chunks werden erneut versucht.',
  },
  node: (id: number) => `Knoten ${id}`,
  chunks: (done: string, total: string) => `Chunks: ${done} von ${total}`,
  lost: (count: string) => `Verlorene Chunks: ${count}`,
  turnOn: 'Verschlüsselung einschalten',
  turnOnHint:
    'Das geschieht auf den Servern und lässt sich nicht rückgängig machen. Das Handbuch ' +
    'beschreibt auch Vault als Alternative zur Schlüsseldatei.',
  createKey:
    '1. Schlüsseldatei außerhalb der Datenlaufwerke erstellen und auf jeden Knoten kopieren',
  configure: '2. Jeden Knoten mit dieser Einstellung neu starten',
  enable: '3. Auf einem Knoten ausführen, dann den Wiederherstellungsschlüssel sicher verwahren',
  rootKey: 'Hauptschlüssel',
  rootKeyHint:
    'Schützt die Mandantenschlüssel. Der Wiederherstellungsschlüssel ist eine Kopie davon.',
  provider: 'Schlüsselanbieter',
  providers: {
    key_file: 'Schlüsseldatei',
    vault: 'Vault',
  },
  availability: 'Verfügbarkeit',
  available: 'Verfügbar',
  unavailable: 'Nicht verfügbar',
  version: 'Schlüsselversion',
  created: 'Erstellt',
  fingerprint: 'Fingerabdruck des Wiederherstellungsschlüssels',
  tenantKeys: 'Mandantenschlüssel',
  tenant: 'Mandant',
  unused: 'Noch nicht verwendet',
  rotate: 'Wechseln',
  rotateAll: 'Alle Schlüssel wechseln',
  rotateOne: (name: string) => `Schlüssel von ${name} wechseln`,
  rotateWarning:
    'Alle betroffenen Inhalte werden gelesen und neu geschrieben. Das kann Stunden dauern und' +
    ' lässt sich nicht anhalten. Dateien bleiben verfügbar, und der ' +
    'Wiederherstellungsschlüssel bleibt gleich.',
};
