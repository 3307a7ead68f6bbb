// Model-translated from ../en, and not reviewed by a native speaker.
export const bellText = {
  title: 'Notifications',
  unread: (count: string) => `Notifications, non lues : ${count}`,
  follow: 'Suivre',
  unfollow: 'Ne plus suivre',
  followed: (name: string) => `Vous recevrez des résumés des modifications de « ${name} ».`,
  unfollowed: (name: string) => `Vous ne suivez plus « ${name} ».`,
};
