// Model-translated from ../en, and not reviewed by a native speaker.
export const brandText = {
  title: 'Unternehmen',
  description: 'Erscheint in der App, auf Linkseiten und in E-Mails.',
  unnamed: 'Unbenanntes Unternehmen',
  edit: 'Name, Logo und Farbe',
  preset: 'Markenvorgabe',
  presetHint: 'Gilt für die Mandanten dieses Partners, bis sie eigene Werte festlegen.',
  name: 'Name des Unternehmens',
  logo: 'Logo',
  logoHint: 'PNG, JPEG, GIF oder WebP, bis 2 MB. Es erscheint auf weißem Grund.',
  chooseLogo: 'Logo wählen',
  removeLogo: 'Logo entfernen',
  noSvg: 'SVG-Dateien können Skripte enthalten. Exportieren Sie das Logo als PNG.',
  tooLarge: 'Diese Datei ist größer als 2 MB. Speichern Sie das Logo kleiner.',
  notAnImage: 'Diese Datei ist kein lesbares Bild. Speichern Sie das Logo als kleines PNG.',
  color: 'Farbe',
  pickColor: 'Farbton wählen',
  colorHint: 'Für Schaltflächen und Links. Ohne Angabe gilt die Standardfarbe.',
  notAColor: 'Geben Sie die Farbe als Code ein, etwa #1f5bd8.',
  tooLight: (color: string) =>
    `Diese Farbe ist auf Weiß zu hell. Verwenden Sie ${color} oder eine dunklere.`,
  darkShade: (color: string) =>
    `Der dunkle Modus nutzt den helleren Ton ${color}, damit Text lesbar bleibt.`,
};
