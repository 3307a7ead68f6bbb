// Model-translated from ../en, and not reviewed by a native speaker.
export const bellText = {
  title: 'Notificaciones',
  unread: (count: string) => `Notificaciones, ${count} sin leer`,
  follow: 'Seguir',
  unfollow: 'Dejar de seguir',
  followed: (name: string) => `Recibirás resúmenes de los cambios en «${name}».`,
  unfollowed: (name: string) => `Ya no sigues «${name}».`,
};
