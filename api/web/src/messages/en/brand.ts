export const brandText = {
  title: 'Company',
  description: 'Shown in the app, on link pages and in e-mails.',
  unnamed: 'Unnamed company',
  edit: 'Name, logo and colour',
  preset: 'Brand preset',
  presetHint: 'This partner’s tenants use these until they set their own.',
  name: 'Company name',
  logo: 'Logo',
  logoHint: 'PNG, JPEG, GIF or WebP, up to 2 MB. It is shown on white.',
  chooseLogo: 'Choose logo',
  removeLogo: 'Remove logo',
  noSvg: 'SVG files can contain scripts. Export the logo as PNG.',
  tooLarge: 'This file is larger than 2 MB. Save the logo at a smaller size.',
  notAnImage: 'This file cannot be read as an image. Save the logo as a small PNG.',
  color: 'Colour',
  pickColor: 'Pick a shade',
  colorHint: 'For buttons and links. Leave it empty for the standard colour.',
  notAColor: 'Enter the colour as a code, such as #1f5bd8.',
  tooLight: (color: string) =>
    `This colour is too light to read on white. Use ${color} or a darker one.`,
  darkShade: (color: string) =>
    `Dark mode uses the lighter shade ${color}, so that text stays readable.`,
};
