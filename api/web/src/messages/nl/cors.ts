// Model-translated from ../en, and not reviewed by a native speaker.
export const corsText = {
  title: 'Toegang vanaf andere websites',
  description: 'Hun pagina’s kunnen de API met een token aanroepen (CORS).',
  origins: 'Toegestane origins',
  originsHint: 'Eén per regel, zoals https://app.example.com. Maximaal 50.',
};
