// Model-translated from ../en, and not reviewed by a native speaker.
export const tenantDeletionText = {
  action: 'Organisatie verwijderen',
  title: (name: string) => `‘${name}’ verwijderen?`,
  warning:
    'De gebruikers verliezen direct de toegang. Na de wachttijd worden gebruikers, bestanden ' +
    'en auditlog definitief verwijderd. Bestaande back-ups houden hun kopie.',
  confirm: (name: string) => `Typ ‘${name}’ ter bevestiging`,
  wrongName: 'De naam komt niet overeen.',
  graceDays: 'Wachttijd in dagen',
  graceHint: 'Bij 0 begint het verwijderen direct en kun je het niet annuleren.',
  cancel: 'Verwijdering annuleren',
  reschedule: 'Wachttijd wijzigen',
  list: 'Geplande verwijderingen',
  purgeAt: 'Definitief verwijderen',
  states: {
    scheduled: 'Gepland',
    blocked: 'Tegengehouden',
    purging: 'Metadata verwijderen',
    collecting: 'Wacht op opruimen en back-ups',
    wiping: 'Schijven opschonen',
  },
};

export const tenantTransferText = {
  export: 'Organisatie exporteren',
  exportTitle: (name: string) => `‘${name}’ exporteren`,
  exportHint:
    'Schrijft gebruikers, bestanden, rechten en auditlog naar een versleuteld archief. ' +
    'Blokkeer de organisatie vóór de laatste export als je die verhuist.',
  update: 'Eerdere export op deze locatie bijwerken',
  key: 'Exportsleutel',
  newKeyHint: 'Zonder deze sleutel is het archief onleesbaar. Je ziet hem maar één keer.',
  keyHint: 'Gebruik voor een back-up van een cluster de herstelsleutel.',
  import: 'Organisatie importeren',
  activate: 'Organisatie activeren als die geblokkeerd was',
  options: 'Importopties',
  newName: 'Nieuwe naam',
  tenantHint: 'De naam of id, als de back-up er meerdere bevat.',
  snapshot: 'Nummer van de export of back-up',
  snapshotHint: 'Standaard de nieuwste.',
  acceptLoss: 'Doorgaan zonder de inhoud van beschadigde bestanden',
  follow: 'Blijven kopiëren tot de geblokkeerde organisatie is geëxporteerd',
  list: 'Exports en imports',
  size: 'Grootte',
  directions: {
    export: (location: string) => `Export naar ${location}`,
    import: (location: string) => `Import uit ${location}`,
  },
};
