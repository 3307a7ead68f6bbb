// Model-translated from ../en, and not reviewed by a native speaker.
export const brandText = {
  title: 'Entreprise',
  description: 'Apparaît dans l’application, sur les pages des liens et dans les e-mails.',
  unnamed: 'Entreprise sans nom',
  edit: 'Nom, logo et couleur',
  preset: 'Marque par défaut',
  presetHint: 'S’applique aux organisations de ce partenaire qui n’ont pas défini la leur.',
  name: 'Nom de l’entreprise',
  logo: 'Logo',
  logoHint: 'PNG, JPEG, GIF ou WebP, jusqu’à 2 Mo. Il s’affiche sur fond blanc.',
  chooseLogo: 'Choisir un logo',
  removeLogo: 'Retirer le logo',
  noSvg: 'Les fichiers SVG peuvent contenir des scripts. Exportez le logo en PNG.',
  tooLarge: 'Ce fichier dépasse 2 Mo. Enregistrez le logo dans une taille plus petite.',
  notAnImage: 'Ce fichier n’est pas une image lisible. Enregistrez le logo en petit PNG.',
  color: 'Couleur',
  pickColor: 'Choisir une teinte',
  colorHint: 'Pour les boutons et les liens. Laissez vide pour la couleur standard.',
  notAColor: 'Saisissez un code de couleur, par exemple #1f5bd8.',
  tooLight: (color: string) =>
    `Cette couleur est trop claire sur fond blanc. Utilisez ${color} ou une plus foncée.`,
  darkShade: (color: string) =>
    `Le mode sombre utilise la teinte plus claire ${color} pour rester lisible.`,
};
