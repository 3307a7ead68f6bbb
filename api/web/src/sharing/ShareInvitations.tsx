import { useQuery } from '@tanstack/react-query';
import { MailX, Send } from 'lucide-react';

import { api, fetchAll, type Schemas } from '../api/client';
import { toast } from '../components/Toast';
import { formatDate } from '../format';
import { RowMenu, runAction, Section } from '../forms/Forms';
import { Identity } from '../forms/Identity';
import { sharingText as text } from '../messages';

function InvitationRow({ invitation }: { invitation: Schemas['Invitation'] }) {
  const { id, share_id, email, role, status, expires_at } = invitation;
  const path = '/api/v1/shares/{id}/invitations/{invitation_id}';
  const params = { path: { id: share_id, invitation_id: id } };
  const resend = () =>
    void runAction(['access'], api.POST(`${path}/resend`, { params }), () =>
      toast(text.resent(email)),
    );
  const revoke = () => void runAction(['access'], api.DELETE(path, { params }));
  const isOpen = status === 'pending' || status === 'expired';
  const expiry = status === 'pending' && expires_at && text.expires(formatDate(expires_at));
  const detail = [text.roles[role], expiry].filter(Boolean).join(' · ');
  return (
    <li>
      <Identity type="invitation" name={email} detail={detail} />
      <span className={status === 'pending' ? 'badge badge-accent' : 'badge'}>
        {text.invitationStatus[status]}
      </span>
      <RowMenu
        name={email}
        items={[
          isOpen && { label: text.resend, icon: Send, onSelect: resend },
          isOpen && { label: text.revoke, icon: MailX, danger: true, onSelect: revoke },
        ]}
      />
    </li>
  );
}

/** The invitations to a share that have not been accepted or revoked, if there are any. */
export function ShareInvitations({ shareId }: { shareId: string }) {
  const path = { id: shareId };
  const { data: invitations } = useQuery({
    queryKey: ['access', 'invitations', shareId],
    queryFn: () =>
      fetchAll(
        (query) => api.GET('/api/v1/shares/{id}/invitations', { params: { path, query } }),
        (page) => page.invitations,
      ),
    select: (all) => all.filter(({ status }) => status !== 'accepted' && status !== 'revoked'),
  });
  if (!invitations?.length) return null;
  return (
    <Section title={text.invitations} level={3}>
      <ul className="plain-list rows">
        {invitations.map((invitation) => (
          <InvitationRow key={invitation.id} invitation={invitation} />
        ))}
      </ul>
    </Section>
  );
}
