import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { useState } from 'react';

import { api, type Schemas, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { Checkbox } from '../components/Field';
import { Loaded } from '../components/States';
import { formatNumber } from '../format';
import type { Dialogs } from '../forms/Forms';
import { PagedTable } from '../forms/PagedTable';
import { directoryText as text, formsText } from '../messages';

const PATH = '/api/v1/admin/directory';

interface Props {
  list: 'planned' | 'removals' | 'relinks';
  dialogs: Dialogs;
}

function Review({ list, dialogs, id, omitted }: Props & { id: string; omitted: number }) {
  const [except, setExcept] = useState<string[]>([]);
  const isRelink = list === 'relinks';
  const label = isRelink ? text.relink : text.confirm;
  const actions: Record<string, string | undefined> = text.actions;
  const confirm = () =>
    dialogs.confirm({
      title: label,
      message: isRelink ? text.relinkWarning : text.confirmWarning,
      submitLabel: label,
      refreshes: ['directory'],
      onSubmit: () => api.POST(`${PATH}/confirm`, { body: { list_id: id, except } }),
    });
  const toggle = (name: string) =>
    setExcept(except.includes(name) ? except.filter((one) => one !== name) : [...except, name]);
  const nameCell = ({ name }: Schemas['DirectoryChange']) =>
    isRelink ? (
      <Checkbox label={name} checked={!except.includes(name)} onChange={() => toggle(name)} />
    ) : (
      <p className="wrap-anywhere">{name}</p>
    );
  return (
    <section className="card section">
      <div className="row">
        <h2 className="grow">{text.lists[list]}</h2>
        {list !== 'planned' && <Button onClick={confirm}>{label}</Button>}
      </div>
      {isRelink && <p className="notice notice-warning">{text.relinkHint}</p>}
      <PagedTable
        label={text.lists[list]}
        queryKey={['directory', list, id]}
        fetchPage={(range) => api.GET(`${PATH}/changes`, { params: { query: { list, ...range } } })}
        rowsOf={(page) => page.changes}
        rowKey={(change) => JSON.stringify(change)}
        empty={null}
        columns={[
          { header: formsText.name, cell: nameCell },
          { header: text.change, cell: ({ action }) => actions[action] ?? action },
          { header: text.detail, cell: ({ detail }) => <p className="wrap-anywhere">{detail}</p> },
        ]}
      />
      {omitted > 0 && <p className="muted">{text.omitted(formatNumber(omitted))}</p>}
    </section>
  );
}

/** One list of the run that began at `startedAt`. An empty list shows nothing. */
export function DirectoryChanges({ startedAt, ...props }: Props & { startedAt: string }) {
  const params = { query: { list: props.list, limit: 1 } };
  const query = useQuery({
    queryKey: ['directory', props.list, startedAt],
    queryFn: () => unwrap(api.GET(`${PATH}/changes`, { params })),
    // The selection stays through a sync that finds the same list.
    placeholderData: keepPreviousData,
  });
  if (query.isPending) return null;
  return (
    <Loaded query={query}>
      {({ list_id: id, omitted }) => id && <Review key={id} {...props} {...{ id, omitted }} />}
    </Loaded>
  );
}
