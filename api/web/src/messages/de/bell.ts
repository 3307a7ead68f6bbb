// Model-translated from ../en, and not reviewed by a native speaker.
export const bellText = {
  title: 'Benachrichtigungen',
  unread: (count: string) => `Benachrichtigungen, ${count} ungelesen`,
  follow: 'Folgen',
  unfollow: 'Nicht mehr folgen',
  followed: (name: string) => `Sie erhalten Zusammenfassungen der Änderungen in „${name}“.`,
  unfollowed: (name: string) => `Sie folgen „${name}“ nicht mehr.`,
};
