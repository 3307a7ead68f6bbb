import { ScrollText } from 'lucide-react';

import { browserName } from '../account/browserName';
import { api, type Schemas } from '../api/client';
import { Dialog } from '../components/Dialog';
import { usePhone } from '../components/phone';
import { EmptyState } from '../components/States';
import type { Column } from '../components/Table';
import { Time } from '../components/Time';
import { labelOf } from '../forms/Fields';
import { PagedTable } from '../forms/PagedTable';
import { linksText as text } from '../messages';
import { Visitor } from './Visitor';

type Access = Schemas['LinkAccess'];

function clientName(userAgent: string): string {
  const name = browserName(userAgent);
  return name.startsWith('Mozilla/') ? text.otherBrowser : name;
}

const when = ({ accessed_at }: Access) => (
  <span className="nowrap">
    <Time value={accessed_at} />
  </span>
);

const who = ({ sender, email, ip, user_agent }: Access) => (
  <div className="link-summary">
    {sender && <Visitor name={sender.name} />}
    <span>{[email, ip].filter(Boolean).join(' · ')}</span>
    {user_agent && (
      <span className="small muted" title={user_agent}>
        {clientName(user_agent)}
      </span>
    )}
  </div>
);

const what = ({ action, count, path }: Access) => (
  <div className="link-summary">
    <span className="nowrap">
      {labelOf(text.actions, action)}
      {count > 1 && text.times(count)}
    </span>
    <span className="small muted">{path}</span>
  </div>
);

const result = (access: Access) => (
  <span className={`badge badge-${access.result === 'ok' ? 'success' : 'warning'}`}>
    {labelOf(text.results, access.result)}
  </span>
);

/** Four columns would leave a phone a few letters for each. */
const stacked = (access: Access) => (
  <div className="link-access">
    <div className="row wrap">
      <span className="grow">{when(access)}</span>
      {result(access)}
    </div>
    {what(access)}
    {who(access)}
  </div>
);

export function LinkLog({ id, name, onClose }: { id: string; name: string; onClose: () => void }) {
  const columns: Column<Access>[] = usePhone()
    ? [{ header: text.log, hideHeader: true, cell: stacked }]
    : [
        { header: text.time, cell: when },
        { header: text.visitor, cell: who },
        { header: text.action, cell: what },
        { header: text.result, cell: result },
      ];
  return (
    <Dialog title={text.logOf(name)} size="wide" onClose={onClose}>
      <PagedTable
        label={text.log}
        queryKey={['links', 'log', id]}
        fetchPage={(query) =>
          api.GET('/api/v1/external/links/{id}/sessions', { params: { path: { id }, query } })
        }
        rowsOf={(page) => page.sessions.map((access, at) => ({ ...access, at }))}
        rowKey={(access: Access & { at: number }) => access.at}
        refetchInterval={3000}
        empty={<EmptyState icon={ScrollText} title={text.logEmpty} hint={text.logEmptyHint} />}
        columns={columns}
      />
    </Dialog>
  );
}
