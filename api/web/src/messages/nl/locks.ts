// Model-translated from ../en, and not reviewed by a native speaker.
export const locksText = {
  openInEditor: 'Openen in editor',
  lock: 'Vergrendelen…',
  lockSubmit: 'Vergrendelen',
  lockTitle: (name: string) => `‘${name}’ vergrendelen`,
  lockHint: {
    file:
      'Anderen kunnen het nog openen, maar alleen jij kunt het wijzigen, verplaatsen of ' +
      'verwijderen.',
    folder: 'Anderen kunnen de inhoud nog openen, maar alleen jij kunt iets toevoegen of wijzigen.',
  },
  note: 'Notitie',
  noteHint: 'Optioneel. Zichtbaar voor iedereen met toegang.',
  duration: 'Automatisch ontgrendelen na',
  hours: { 1: '1 uur', 8: '8 uur', 24: '1 dag', 168: '7 dagen' },
  unlock: 'Ontgrendelen',
  breakLock: 'Vergrendeling verbreken…',
  breakSubmit: 'Verbreken',
  breakTitle: (name: string) => `Vergrendeling van ‘${name}’ verbreken?`,
  breakWarning: (holders: string) =>
    `Mogelijk nog in bewerking door ${holders}. Die wijzigingen kunnen dan misschien niet ` +
    'worden opgeslagen.',
  heldBy: {
    manual: (name: string, until: string) => `Vergrendeld door ${name} tot ${until}`,
    webdav: (name: string) => `Vergrendeld door ${name}, die het in een programma open heeft`,
    editor: (name: string) => `Vergrendeld door ${name}, die het in de editor open heeft`,
  },
  hasOpen: (name: string) => `${name} heeft het open`,
  onFolder: (path: string) => `De vergrendeling geldt voor de map ${path}.`,
  quoted: (note: string) => `‘${note}’`,
};
