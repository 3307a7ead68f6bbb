// Model-translated from ../en, and not reviewed by a native speaker.
export const scanningText = {
  statuses: {
    clean: 'Geen malware gevonden',
    infected: 'Besmet',
    released: 'Verdacht, maar vrijgegeven',
    pending: 'Nog niet gescand',
    not_scanned: 'Niet gescand',
  },
  causes: {
    too_large: 'Niet gescand: te groot',
    encrypted: 'Niet gescand: versleuteld',
    unsupported: 'Niet gescand: niet-ondersteunde indeling',
    failed: 'Niet gescand: de scan is mislukt',
  },
  errors: {
    infected:
      'De virusscanner heeft malware in dit bestand gevonden. Je kunt het niet openen of ' +
      'downloaden. Gebruik een eerdere versie of vraag een beheerder.',
    pending: 'Dit bestand is nog niet op virussen gescand. Probeer het later opnieuw.',
    unscanned:
      'Je organisatie blokkeert bestanden die niet op virussen zijn gescand. Vraag een beheerder.',
  },
};
