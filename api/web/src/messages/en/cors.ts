export const corsText = {
  title: 'Access from other websites',
  description: 'Their pages can call the API with a token (CORS).',
  origins: 'Allowed origins',
  originsHint: 'One per line, such as https://app.example.com. At most 50.',
};
