// Model-translated from ../en, and not reviewed by a native speaker.
export const corsText = {
  title: 'Acceso desde otros sitios web',
  description: 'Sus páginas pueden llamar a la API con un token (CORS).',
  origins: 'Orígenes permitidos',
  originsHint: 'Uno por línea, como https://app.example.com. Como máximo 50.',
};
