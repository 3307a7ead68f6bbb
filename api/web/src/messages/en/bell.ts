export const bellText = {
  title: 'Notifications',
  unread: (count: string) => `Notifications, ${count} unread`,
  follow: 'Follow',
  unfollow: 'Unfollow',
  followed: (name: string) => `You will get digests of the changes in “${name}”.`,
  unfollowed: (name: string) => `You no longer follow “${name}”.`,
};
