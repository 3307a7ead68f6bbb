// Model-translated from ../en, and not reviewed by a native speaker.
export const bellText = {
  title: 'Meldingen',
  unread: (count: string) => `Meldingen, ${count} ongelezen`,
  follow: 'Volgen',
  unfollow: 'Niet meer volgen',
  followed: (name: string) => `Je krijgt overzichten van de wijzigingen in ‘${name}’.`,
  unfollowed: (name: string) => `Je volgt ‘${name}’ niet meer.`,
};
