// Model-translated from ../en, and not reviewed by a native speaker.
export const brandText = {
  title: 'Empresa',
  description: 'Aparece en la aplicación, en las páginas de enlaces y en los correos.',
  unnamed: 'Empresa sin nombre',
  edit: 'Nombre, logotipo y color',
  preset: 'Marca predeterminada',
  presetHint: 'Se aplica a las organizaciones de este socio hasta que definan la suya.',
  name: 'Nombre de la empresa',
  logo: 'Logotipo',
  logoHint: 'PNG, JPEG, GIF o WebP, hasta 2 MB. Se muestra sobre fondo blanco.',
  chooseLogo: 'Elegir logotipo',
  removeLogo: 'Quitar logotipo',
  noSvg: 'Los archivos SVG pueden contener scripts. Exporta el logotipo como PNG.',
  tooLarge: 'Este archivo supera los 2 MB. Guarda el logotipo con un tamaño menor.',
  notAnImage: 'Este archivo no es una imagen legible. Guarda el logotipo como un PNG pequeño.',
  color: 'Color',
  pickColor: 'Elegir un tono',
  colorHint: 'Para botones y enlaces. Déjalo vacío para usar el color estándar.',
  notAColor: 'Introduce el color como un código, por ejemplo #1f5bd8.',
  tooLight: (color: string) =>
    `Este color es demasiado claro sobre blanco. Usa ${color} o uno más oscuro.`,
  darkShade: (color: string) =>
    `El modo oscuro usa el tono más claro ${color} para que el texto sea legible.`,
};
