// Model-translated from ../en, and not reviewed by a native speaker.
export const conflictsText = {
  empty: 'Geen conflicten',
  emptyHint: 'Als twee mensen tegelijk een bestand wijzigen, vergelijk je hier hun versies.',
  cause: 'Oorzaak',
  causes: {
    content: 'Op twee plekken tegelijk bewerkt',
    name: 'Twee items kregen dezelfde naam',
    edit_delete: 'Bewerkt, maar het bestand is verwijderd of kon niet worden opgeslagen',
    delete_edit: 'Verwijderd op een apparaat, maar bewerkt op de server',
    move: 'Verplaatst, maar de naam was al in gebruik',
  },
  when: 'Wanneer',
  state: 'Status',
  open: 'Keuze nodig',
  copyKept: 'Kopie bewaard',
  deletedItem: 'Verwijderd item',
  current: 'Huidige versie',
  other: 'Conflicterende wijziging',
  differences: 'Verschillen',
  noContent: 'Aan deze kant is geen inhoud.',
  inTrash: 'Het bestand staat in de prullenbak.',
  folderInTrash: (folder: string, place: string) =>
    `De map ‘${folder}’ staat met dit bestand in de prullenbak. Als je de wijziging ` +
    `houdt, komt die als kopie in ‘${place}’. Herstel de map eerst om haar daar te ` +
    'houden.',
  truncated: 'Alleen het begin van deze bestanden wordt vergeleken.',
  download: (side: string) => `Downloaden: ${side}`,
  openHint: 'Inhoud die je niet kiest, blijft in de versiegeschiedenis.',
  keepCurrent: 'Huidige houden',
  useOther: 'Wijziging gebruiken',
  keepBoth: 'Beide houden',
  resolved: 'Het conflict is opgelost.',
  copiedTo: (place: string) => `De wijziging is als kopie opgeslagen in ‘${place}’.`,
  someone: 'Iemand',
  copyHint: (name: string) =>
    `De conflicterende wijziging is opgeslagen als ‘${name}’. Kies je een kant of voeg je ` +
    'samen, dan gaat die kopie naar de prullenbak.',
  merge: 'Samenvoegen…',
  mergeTitle: 'Beide wijzigingen samenvoegen',
  mergeClean:
    'De wijzigingen staan op verschillende regels. Controleer het resultaat voordat je ' +
    'het opslaat.',
  mergeChoose: 'Sommige wijzigingen overlappen. Kies op elk van die plekken wat je bewaart.',
  mergedText: 'Samengevoegde tekst',
  saveMerged: 'Samengevoegde tekst opslaan',
  overlap: 'Beide kanten hebben dit deel gewijzigd',
  bothInTurn: 'Beide, na elkaar',
  linesRemoved: 'De regels zijn verwijderd.',
  unchangedLines: (count: number) => `${count} ongewijzigde regels`,
  noBase:
    'De versie waar beide kanten van uitgingen is niet beschikbaar, dus samenvoegen kan ' +
    'niet. Kies een kant of bewaar beide.',
  changedAgain:
    'Het bestand is opnieuw gewijzigd. Vergelijk de samengevoegde tekst met de nieuwste ' +
    'versie.',
};
