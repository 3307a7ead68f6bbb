// Model-translated from ../en, and not reviewed by a native speaker.
export const encryptionText = {
  title: 'Versleuteling',
  description:
    'Beschermt bestandsinhoud, voorbeelden en de zoekindex op de schijven. Namen en andere ' +
    'metadata worden niet versleuteld.',
  states: {
    off: 'Uit',
    converting: 'Bezig met versleutelen',
    purging: 'Oude kopieën verwijderen',
    complete: 'Versleuteld',
    incomplete: 'Onvolledig',
  },
  hints: {
    off: 'Wie een schijf heeft, kan de inhoud ervan lezen.',
    converting:
      'Bestaande inhoud wordt met de nieuwste sleutels versleuteld. Bestanden blijven ' +
      'beschikbaar.',
    purging: 'Elke node verwijdert de vervangen kopieën van zijn schijven.',
    complete: 'Alle bestandsinhoud is met de nieuwste sleutels versleuteld.',
    incomplete:
      'Verloren inhoud kan niet worden versleuteld. Upload de betrokken bestanden opnieuw of ' +
      'verwijder ze definitief. Ze staan op de pagina Cluster.',
  },
  waits: {
    key: 'Wachten op de sleutelprovider.',
    nodes: 'Wachten op:',
    space: 'Wachten op vrije ruimte.',
    uploads: 'Wachten op eerdere uploads op:',
    chunks: 'Niet leesbare of schrijfbare chunks worden opnieuw geprobeerd.',
  },
  node: (id: number) => `Node ${id}`,
  chunks: (done: string, total: string) => `Chunks: ${done} van ${total}`,
  lost: (count: string) => `Verloren chunks: ${count}`,
  turnOn: 'Versleuteling inschakelen',
  turnOnHint:
    'Dit gebeurt op de servers en kan niet ongedaan worden gemaakt. De handleiding beschrijft' +
    ' ook Vault als alternatief voor een sleutelbestand.',
  createKey: '1. Maak een sleutelbestand buiten de dataschijven en kopieer het naar elke node',
  configure: '2. Herstart elke node met deze instelling',
  enable: '3. Voer dit uit op één node en berg de herstelsleutel daarna veilig op',
  rootKey: 'Hoofdsleutel',
  rootKeyHint: 'Beschermt de organisatiesleutels. De herstelsleutel is er een kopie van.',
  provider: 'Sleutelprovider',
  providers: {
    key_file: 'Sleutelbestand',
    vault: 'Vault',
  },
  availability: 'Beschikbaarheid',
  available: 'Beschikbaar',
  unavailable: 'Niet beschikbaar',
  version: 'Sleutelversie',
  created: 'Gemaakt',
  fingerprint: 'Vingerafdruk van de herstelsleutel',
  tenantKeys: 'Organisatiesleutels',
  tenant: 'Organisatie',
  unused: 'Nog niet gebruikt',
  rotate: 'Vervangen',
  rotateAll: 'Alle sleutels vervangen',
  rotateOne: (name: string) => `Sleutel van ${name} vervangen`,
  rotateWarning:
    'Alle betrokken inhoud wordt gelezen en opnieuw geschreven. Dat kan uren duren en kan ' +
    'niet worden gestopt. Bestanden blijven beschikbaar en de herstelsleutel blijft gelijk.',
};
