// Model-translated from ../en, and not reviewed by a native speaker.
export const corsText = {
  title: 'Zugriff von anderen Websites',
  description: 'Deren Seiten können die API mit einem Token aufrufen (CORS).',
  origins: 'Erlaubte Ursprünge',
  originsHint: 'Einer pro Zeile, etwa https://app.example.com. Höchstens 50.',
};
