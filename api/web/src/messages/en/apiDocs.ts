export const apiDocsText = {
  backToApp: 'Open ScaiDrive',
  signIn: 'Sign in',
  signedIn: 'Calls that you try here run as you, and change real data.',
  signedOut: 'To try a call, sign in or paste a token under Authorize.',
  loadFailed: 'The API reference could not be loaded. Reload the page.',
  introduction: 'Introduction',
  authorization: 'Authorization',
  close: 'Close',
  requestBody: 'Request body',
  server: 'Server',
};
