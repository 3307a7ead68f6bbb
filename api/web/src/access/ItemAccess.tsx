import { useState } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { TextField } from '../components/Field';
import { useDebounced } from '../useDebounced';
import { accessText as text } from '../messages';
import { resourceParams, type Target } from '../sharing/target';
import { ExportButton, Report } from './Report';
import { Subject } from './subjects';

type Entry = Schemas['ItemAccessEntry'];

const PATH = '/api/v1/permissions/report/{resource_type}/{resource_id}';

/** Links and guests come first: they are what leaves the organization. */
const sortKey = ({ user }: Entry) => (user ? `${user.is_guest ? 1 : 2} ${user.name}` : '0');

/** Every user and link that can reach a share, folder or file, and why. */
export function ItemAccess({ target }: { target: Target }) {
  const [typed, setTyped] = useState('');
  const q = useDebounced(typed.trim()) || undefined;
  const isFile = target.type === 'file';
  const fetchPage = (page: { limit: number; cursor?: string }) => {
    const params = { ...resourceParams(target), query: { ...page, q } };
    return unwrap(api.GET(PATH, { params }));
  };
  return (
    <div className="stack">
      <div className="toolbar-form">
        <TextField
          type="search"
          label={text.find}
          maxLength={255}
          value={typed}
          onChange={(event) => setTyped(event.target.value)}
        />
        <ExportButton path={`/permissions/report/${target.type}/${target.id}`} />
      </div>
      <Report<Entry>
        label={text.title}
        queryKey={[target.id, q]}
        fetchPage={fetchPage}
        first={{ header: text.who, cell: (entry) => <Subject {...entry} /> }}
        sortKey={sortKey}
        isFile={() => isFile}
        empty={<p className="muted">{text.noMatch}</p>}
      />
      {!isFile && <p className="small muted">{text.itemHint}</p>}
    </div>
  );
}
