// Model-translated from ../en, and not reviewed by a native speaker.
export const brandText = {
  title: 'Bedrijf',
  description: 'Zichtbaar in de app, op linkpagina’s en in e-mails.',
  unnamed: 'Naamloos bedrijf',
  edit: 'Naam, logo en kleur',
  preset: 'Standaardhuisstijl',
  presetHint: 'Geldt voor de organisaties van deze partner tot ze zelf iets instellen.',
  name: 'Bedrijfsnaam',
  logo: 'Logo',
  logoHint: 'PNG, JPEG, GIF of WebP, tot 2 MB. Het staat op een witte achtergrond.',
  chooseLogo: 'Logo kiezen',
  removeLogo: 'Logo verwijderen',
  noSvg: 'SVG-bestanden kunnen scripts bevatten. Exporteer het logo als PNG.',
  tooLarge: 'Dit bestand is groter dan 2 MB. Sla het logo kleiner op.',
  notAnImage: 'Dit bestand is geen leesbare afbeelding. Sla het logo op als kleine PNG.',
  color: 'Kleur',
  pickColor: 'Tint kiezen',
  colorHint: 'Voor knoppen en links. Laat leeg voor de standaardkleur.',
  notAColor: 'Voer de kleur in als code, zoals #1f5bd8.',
  tooLight: (color: string) =>
    `Deze kleur is te licht op wit. Gebruik ${color} of een donkerdere kleur.`,
  darkShade: (color: string) =>
    `De donkere modus gebruikt de lichtere tint ${color}, zodat tekst leesbaar blijft.`,
};
