import { useQuery } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { Table } from '../components/Table';
import { formatDateTime, formatNumber } from '../format';
import { actionsColumn, type Dialogs, Section } from '../forms/Forms';
import { devicesText, joinTokensText as text } from '../messages';
import { polled } from './Repair';

const PATH = '/api/v1/cluster/join-tokens';

/** The tokens that can still admit a node, if there are any. */
export function JoinTokens({ dialogs }: { dialogs: Dialogs }) {
  const tokens = useQuery(polled('join-tokens', () => unwrap(api.GET(PATH)))).data?.join_tokens;
  if (!tokens?.length) return null;
  const revoke = ({ id }: Schemas['OpenJoinToken']) =>
    dialogs.confirm({
      title: text.revokeTitle,
      message: text.revokeWarning,
      submitLabel: devicesText.revoke,
      refreshes: ['cluster'],
      onSubmit: () => api.DELETE(`${PATH}/{id}`, { params: { path: { id } } }),
    });
  return (
    <Section card title={text.title} description={text.hint}>
      <Table
        label={text.title}
        rows={tokens}
        rowKey={(token) => token.id}
        columns={[
          { header: text.createdBy, cell: (token) => token.created_by ?? text.commandLine },
          { header: text.expires, cell: (token) => formatDateTime(token.expires_at) },
          { header: text.usesLeft, align: 'end', cell: (token) => formatNumber(token.uses_left) },
          {
            ...actionsColumn,
            cell: (token) => <Button onClick={() => revoke(token)}>{devicesText.revoke}</Button>,
          },
        ]}
      />
    </Section>
  );
}
