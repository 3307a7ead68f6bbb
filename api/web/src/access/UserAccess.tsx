import { ListTree } from 'lucide-react';
import { useState } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import type { MenuAction } from '../components/Menu';
import { type Dialogs, Section, useDialogs } from '../forms/Forms';
import { accessText as text } from '../messages';
import { ExportButton, Report } from './Report';
import { describePlace } from './subjects';

type Entry = Schemas['UserAccessEntry'];

function UserAccess({ id, title, onClose }: { id: string; title: string; onClose: () => void }) {
  const [isBlocked, setBlocked] = useState(false);
  const fetchPage = async (query: { limit: number; cursor?: string }) => {
    const params = { path: { id }, query };
    const page = await unwrap(api.GET('/api/v1/users/{id}/access', { params }));
    setBlocked(page.user.is_blocked);
    return page;
  };
  const placeOf = (entry: Entry) => describePlace(entry.place);
  return (
    <Dialog title={title} size="wide" onClose={onClose}>
      <div className="stack">
        <div className="row wrap">
          <p className="small muted access-hint">{text.userHint}</p>
          <ExportButton path={`/users/${id}/access`} />
        </div>
        {isBlocked && <p className="notice notice-warning">{text.blockedHint}</p>}
        <Report<Entry>
          label={title}
          queryKey={[id]}
          fetchPage={fetchPage}
          first={{ header: text.place, cell: placeOf }}
          sortKey={placeOf}
          isFile={({ place }) => place.resource_type === 'file'}
          empty={<p className="muted">{text.nothing}</p>}
        />
      </div>
    </Dialog>
  );
}

/** The entry of a user's menu that shows all that the user can reach. */
export function userAccessItem(id: string, name: string, dialogs: Dialogs): MenuAction {
  const title = text.userTitle(name);
  return {
    label: text.report,
    icon: ListTree,
    onSelect: () => dialogs.open((onClose) => <UserAccess {...{ id, title, onClose }} />),
  };
}

/** The same for the signed-in user, on the account page. */
export function OwnAccess({ id }: { id: string }) {
  const dialogs = useDialogs();
  const title = text.ownTitle;
  const open = () => dialogs.open((onClose) => <UserAccess {...{ id, title, onClose }} />);
  return (
    <Section
      card
      title={title}
      description={text.ownHint}
      actions={<Button onClick={open}>{text.report}</Button>}
    >
      {dialogs.element}
    </Section>
  );
}
