// Edits the table that maps a source's users and groups to ours.

import { useQuery } from '@tanstack/react-query';
import { Download } from 'lucide-react';
import { useState } from 'react';

import { BASE } from '../../api/base';
import { api, request, type Schemas, unwrap } from '../../api/client';
import { Button } from '../../components/Button';
import { TextField } from '../../components/Field';
import { Loaded } from '../../components/States';
import { Table } from '../../components/Table';
import { toast } from '../../components/Toast';
import { download } from '../../files/download';
import { EditDialog } from '../../forms/Forms';
import { connectorsText as text } from '../../messages';
import { type Connector, refreshes, routeOf } from './model';

type Mappings = Schemas['IdentityMappings'];
/** Targets by source. An empty target leaves the source out of the table. */
type Targets = Map<string, string>;

const ROWS_SHOWN = 100;

/** Lists the source's principals, then the table's rows for others. */
function rowsOf({ mappings, principals }: Mappings): Schemas['SourcePrincipal'][] {
  const ids = new Set(principals.map(({ id }) => id));
  const others = mappings.filter(({ source }) => !ids.has(source));
  return [...principals, ...others.map(({ source }) => ({ id: source, is_risk: false }))];
}

interface TableProps {
  saved: Mappings;
  targets: Targets;
  onChange: (source: string, target: string) => void;
}

function MappingTable({ saved, targets, onChange }: TableProps) {
  const [filter, setFilter] = useState('');
  const all = rowsOf(saved);
  if (all.length === 0) return <p className="notice">{text.noPrincipals}</p>;
  const rows = all.filter(({ id, name }) =>
    `${id} ${name ?? ''}`.toLowerCase().normalize().includes(filter.toLowerCase().normalize()),
  );
  return (
    <>
      {all.length > 10 && (
        <TextField
          type="search"
          label={text.filter}
          hint={rows.length > ROWS_SHOWN && text.firstOnly(ROWS_SHOWN)}
          onChange={(event) => setFilter(event.target.value)}
        />
      )}
      <Table
        label={text.mappings}
        rows={rows.slice(0, ROWS_SHOWN)}
        rowKey={(row) => row.id}
        columns={[
          {
            header: text.principal,
            cell: ({ id, name, is_risk, denied_at }) => (
              <div className="wrap-anywhere">
                {name ?? id}
                {name && <p className="small muted">{id}</p>}
                {is_risk && <p className="small danger">{text.risk(denied_at ?? '')}</p>}
              </div>
            ),
          },
          {
            header: text.target,
            cell: ({ id, name, target }) => (
              <TextField
                hideLabel
                label={text.targetOf(name ?? id)}
                placeholder={target ?? text.unmapped}
                value={targets.get(id) ?? ''}
                onChange={(event) => onChange(id, event.target.value)}
              />
            ),
          },
        ]}
      />
    </>
  );
}

export function MappingsDialog(props: { connector: Connector; onClose: () => void }) {
  const { connector, onClose } = props;
  const { path, params } = routeOf(connector);
  const url = `${BASE}${path.replace('{id}', connector.id)}/identity-mappings`;
  const query = useQuery({
    queryKey: ['connectors', connector.id, 'mappings'],
    queryFn: () => unwrap(api.GET(`${path}/identity-mappings`, { params })),
    staleTime: 0,
  });
  const [edits, setEdits] = useState<Targets>(new Map());
  const stored = query.data?.mappings.map(({ source, target }) => [source, target] as const);
  const targets: Targets = new Map([...(stored ?? []), ...edits]);
  const onChange = (source: string, target: string) => setEdits(new Map(edits).set(source, target));
  const save = async (form: FormData) => {
    const file = form.get('file');
    if (file instanceof File && file.name) {
      const headers = { 'Content-Type': 'text/csv' };
      const response = await request(url, { method: 'PUT', headers, body: file });
      const { assumed_encoding } = (await response.json()) as Mappings;
      if (assumed_encoding) toast(text.assumedEncoding(assumed_encoding), { persistent: true });
    } else if (edits.size > 0) {
      const filled = [...targets].filter(([, target]) => target.trim());
      const mappings = filled.map(([source, target]) => ({ source, target }));
      await api.PUT(`${path}/identity-mappings`, { params, body: { mappings } });
    }
  };
  return (
    <EditDialog
      title={text.mappingsOf(connector.name)}
      size="wide"
      onSubmit={save}
      {...{ refreshes, onClose }}
    >
      <p className="muted">{text.mappingsHint}</p>
      <Loaded query={query}>{(saved) => <MappingTable {...{ saved, targets, onChange }} />}</Loaded>
      <TextField type="file" name="file" accept=".csv,.tsv,.txt,.xlsx" label={text.upload} />
      <div className="row">
        <Button icon={Download} onClick={() => download(`${url}?format=csv`)}>
          {text.download}
        </Button>
      </div>
    </EditDialog>
  );
}
