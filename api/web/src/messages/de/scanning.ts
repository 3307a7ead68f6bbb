// Model-translated from ../en, and not reviewed by a native speaker.
export const scanningText = {
  statuses: {
    clean: 'Keine Schadsoftware gefunden',
    infected: 'Infiziert',
    released: 'Auffällig, aber zugelassen',
    pending: 'Noch nicht geprüft',
    not_scanned: 'Nicht geprüft',
  },
  causes: {
    too_large: 'Nicht geprüft: zu groß',
    encrypted: 'Nicht geprüft: verschlüsselt',
    unsupported: 'Nicht geprüft: nicht unterstütztes Format',
    failed: 'Nicht geprüft: Prüfung fehlgeschlagen',
  },
  errors: {
    infected:
      'Der Virenscanner hat Schadsoftware in dieser Datei gefunden. Sie lässt sich nicht öffnen ' +
      'oder herunterladen. Verwenden Sie eine frühere Version, oder fragen Sie einen ' +
      'Administrator.',
    pending: 'Diese Datei wurde noch nicht auf Viren geprüft. Versuchen Sie es später erneut.',
    unscanned:
      'Ihre Organisation sperrt Dateien, die nicht auf Viren geprüft sind. Fragen Sie einen ' +
      'Administrator.',
  },
};
