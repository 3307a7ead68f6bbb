import { useQuery } from '@tanstack/react-query';

import { api, type Schemas, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { Meter } from '../components/Meter';
import { Page } from '../components/Page';
import { Loaded } from '../components/States';
import { Time } from '../components/Time';
import { formatNumber } from '../format';
import { CopyField, labelOf } from '../forms/Fields';
import { actionsColumn, Facts, Section, useDialogs } from '../forms/Forms';
import { PagedTable } from '../forms/PagedTable';
import { encryptionText as text, formsText } from '../messages';
import { useTenantName } from './TenantName';

type Status = Schemas['EncryptionStatus'];

const KEY = 'encryption';
const POLL_MS = 2000;
const TONES = {
  off: '',
  converting: 'accent',
  purging: 'accent',
  complete: 'success',
  incomplete: 'danger',
};
const STEPS = [
  [text.createKey, 'scaidrived encryption new-key /etc/scaidrive/content.key'],
  [text.configure, 'SCAIDRIVE_ENCRYPTION_KEY_FILE=/etc/scaidrive/content.key'],
  [text.enable, 'scaidrived encryption enable --recovery-key-file recovery.key'],
] as const;

function Progress({ status }: { status: Status }) {
  const { state, converted_chunks: done, total_chunks: total, waiting_for: wait } = status;
  return (
    <Section
      card
      title={formsText.status}
      description={text.hints[state]}
      actions={<span className={`badge badge-${TONES[state]}`}>{text.states[state]}</span>}
    >
      {!!total && (
        <div className="usage-meter">
          <Meter kind="progress" label={text.states.converting} value={done} max={total} />
          <span className="small muted">
            {text.chunks(formatNumber(done), formatNumber(total))}
          </span>
        </div>
      )}
      {wait && (
        <p role="status">
          {text.waits[wait]} {status.waiting_nodes.map(text.node).join(', ')}
        </p>
      )}
      {status.lost_chunks > 0 && (
        <p className="danger">{text.lost(formatNumber(status.lost_chunks))}</p>
      )}
    </Section>
  );
}

function RootKey({ status }: { status: Status }) {
  const { key_problems: problems, root_key_created_at: created } = status;
  return (
    <Section card title={text.rootKey} description={text.rootKeyHint}>
      <Facts
        facts={[
          [text.provider, labelOf(text.providers, status.provider ?? '')],
          [text.availability, problems.length > 0 ? text.unavailable : text.available],
          [text.version, status.root_key_version],
          [text.created, created && <Time value={created} />],
        ]}
      />
      {problems.map(({ node, message }) => (
        <p key={node} role="alert" className="notice notice-warning">
          {text.node(node)}: {message}
        </p>
      ))}
      <CopyField label={text.fingerprint} value={status.recovery_key_fingerprint ?? ''} />
    </Section>
  );
}

function TenantKeys({ state }: Pick<Status, 'state'>) {
  const dialogs = useDialogs();
  const tenantName = useTenantName();
  const rotate = (title: string, tenant_id?: string) =>
    dialogs.confirm({
      title,
      message: text.rotateWarning,
      submitLabel: text.rotate,
      refreshes: [KEY],
      onSubmit: () => api.POST('/api/v1/admin/encryption/rotate', { body: { tenant_id } }),
    });
  return (
    <Section
      title={text.tenantKeys}
      actions={<Button onClick={() => rotate(text.rotateAll)}>{text.rotateAll}</Button>}
    >
      <PagedTable
        label={text.tenantKeys}
        queryKey={[KEY, 'tenants']}
        fetchPage={(query) => api.GET('/api/v1/admin/encryption/tenants', { params: { query } })}
        rowsOf={(page) => page.tenants}
        rowKey={(key) => key.tenant_id}
        refetchInterval={state === 'complete' ? 5 * POLL_MS : POLL_MS}
        empty={null}
        columns={[
          { header: text.tenant, cell: (key) => tenantName(key.tenant_name) },
          { header: text.version, cell: (key) => key.key_version },
          {
            header: text.created,
            hideOnPhone: true,
            cell: (key) => (key.created_at ? <Time value={key.created_at} /> : text.unused),
          },
          {
            ...actionsColumn,
            cell: (key) => (
              <Button
                onClick={() => rotate(text.rotateOne(tenantName(key.tenant_name)), key.tenant_id)}
              >
                {text.rotate}
              </Button>
            ),
          },
        ]}
      />
      {dialogs.element}
    </Section>
  );
}

export function Encryption() {
  const query = useQuery({
    queryKey: [KEY, 'status'],
    queryFn: () => unwrap(api.GET('/api/v1/admin/encryption')),
    refetchInterval: POLL_MS,
  });
  return (
    <Page title={text.title} description={text.description}>
      <Loaded query={query}>
        {(status) => (
          <>
            <Progress status={status} />
            {status.state === 'off' ? (
              <Section card title={text.turnOn} description={text.turnOnHint}>
                {STEPS.map(([label, command]) => (
                  <CopyField key={command} label={label} value={command} />
                ))}
              </Section>
            ) : (
              <>
                <RootKey status={status} />
                <TenantKeys state={status.state} />
              </>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}
