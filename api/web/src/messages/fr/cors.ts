// Model-translated from ../en, and not reviewed by a native speaker.
export const corsText = {
  title: 'Accès depuis d’autres sites web',
  description: 'Leurs pages peuvent appeler l’API avec un jeton (CORS).',
  origins: 'Origines autorisées',
  originsHint: 'Une par ligne, comme https://app.example.com. 50 au plus.',
};
