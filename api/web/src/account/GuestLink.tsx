import { useQuery } from '@tanstack/react-query';

import { api, unwrap } from '../api/client';
import { errorMessage } from '../api/errors';
import { CopyField } from '../forms/Fields';
import { welcomeText as text } from '../messages';

/** Shows what a sharer must pass on to a guest. That is nothing if the server sends mail. */
export function GuestLink(props: { userId: string; email: string; next?: string }) {
  const { userId, email, next } = props;
  const request = { params: { path: { id: userId } }, body: { next } };
  const { data, error } = useQuery({
    queryKey: ['guest-link', userId, next],
    queryFn: () => unwrap(api.POST('/api/v1/users/{id}/sign-in-link', request)),
    // Each request creates a link.
    staleTime: 'static',
    gcTime: 0,
    retry: false,
  });
  if (error) {
    return (
      <p className="notice notice-danger" role="alert">
        {errorMessage(error)}
      </p>
    );
  }
  if (!data || data.status === 'by_mail') return null;
  if (data.url) {
    const hint = data.status === 'link' ? text.guestLinkHint : text.guestHasPassword;
    return <CopyField label={text.linkFor(email)} value={data.url} hint={hint} />;
  }
  return (
    <p className="notice notice-warning" role="status">
      {data.status === 'sign_in_off' ? text.signInOff(email) : text.askAdministrator(email)}
    </p>
  );
}
