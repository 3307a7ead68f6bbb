import { useQuery } from '@tanstack/react-query';
import { Eraser, FileText, LogOut } from 'lucide-react';

import { api, type Schemas, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Checkbox } from '../components/Field';
import { Loaded } from '../components/States';
import { Table } from '../components/Table';
import { Time } from '../components/Time';
import { formatNumber } from '../format';
import { actionsColumn, EditDialog, Facts, RowMenu, useDialogs } from '../forms/Forms';
import { Identity } from '../forms/Identity';
import { accountText, devicesText as text, formsText } from '../messages';
import { browserName } from './browserName';

type Device = Schemas['SignedInDevice'];
type Revoke = (body: Schemas['RevokeDevice']) => Promise<unknown>;

const OWN = '/api/v1/users/me/devices';
const OF_USER = '/api/v1/admin/users/{id}/devices';
const TONES = { active: 'success', revoked: '', wipe_pending: 'warning', wiped: '' };
const refreshes = ['devices', 'credentials'];

const hasMissedWipe = (device: Device) =>
  device.kind === 'app_password' && device.wipe_support === 'unsupported';

const isBrowser = (device: Device) =>
  device.kind === 'session' &&
  device.wipe_support !== 'keeps_unsent' &&
  !!device.user_agent?.startsWith('Mozilla/');

function revokeWarning(device: Device): string {
  if (device.is_current) return text.revokeCurrent;
  if (isBrowser(device)) return text.revokeBrowser;
  return text.revokeWarning + (device.wipe_support === 'deletes_all' ? ` ${text.wipeFirst}` : '');
}

function Status({ device }: { device: Device }) {
  if (hasMissedWipe(device) && ['revoked', 'wipe_pending'].includes(device.status)) {
    return <span className="badge badge-warning">{text.cannotWipe}</span>;
  }
  if (device.wipe_report?.is_complete === false) {
    return <span className="badge badge-warning">{text.partlyWiped}</span>;
  }
  const label = device.is_current ? text.current : text.statuses[device.status];
  return <span className={`badge badge-${TONES[device.status]}`}>{label}</span>;
}

function WipeDialog(props: { device: Device; all: Device[]; revoke: Revoke; onClose: () => void }) {
  const { device, all, revoke, onClose } = props;
  const passwords = all
    .filter((it) => it.kind === 'app_password' && it.status === 'active' && it.id !== device.id)
    .map((it) => browserName(it.name));
  const warning = hasMissedWipe(device) ? text.missedWipe : text.wipeWarning;
  return (
    <EditDialog
      danger
      title={text.wipeTitle(device.name)}
      submitLabel={text.wipe}
      {...{ refreshes, onClose }}
      onSubmit={(form) => revoke({ wipe: true, accept_data_loss: form.has('accept_data_loss') })}
    >
      <p>{isBrowser(device) ? text.revokeBrowser : warning}</p>
      {device.wipe_support !== 'keeps_unsent' ? (
        <>
          {!isBrowser(device) && <p>{text.androidWipe}</p>}
          <p className="notice notice-danger">
            {isBrowser(device) ? text.wipeBrowser : text.deletesAll}
          </p>
          <Checkbox name="accept_data_loss" label={text.acceptLoss} required />
        </>
      ) : (
        <p>{text.keepsUnsent}</p>
      )}
      {passwords.length > 0 && (
        <p className="notice notice-warning">{text.otherPasswords(passwords.join(', '))}</p>
      )}
    </EditDialog>
  );
}

function ReportDialog(props: { name: string; report: Schemas['WipeReport']; onClose: () => void }) {
  const { name, report, onClose } = props;
  const paths = report.kept_paths ?? [];
  return (
    <Dialog
      title={text.reportTitle(name)}
      onClose={onClose}
      footer={<Button onClick={onClose}>{formsText.done}</Button>}
    >
      <div className="stack">
        {!report.is_complete && <p className="notice notice-warning">{text.incomplete}</p>}
        <Facts
          facts={[
            [text.removed, formatNumber(report.removed_files)],
            [text.kept, formatNumber(report.kept_files)],
          ]}
        />
        {paths.length > 0 && (
          <ul className="plain-list small wrap-anywhere" aria-label={text.kept} translate="no">
            {paths.map((path, at) => (
              <li key={at}>{path}</li>
            ))}
          </ul>
        )}
      </div>
    </Dialog>
  );
}

/** The sign-ins of the user with this id, or else one's own. */
export function SignedInDevices({ userId: id }: { userId?: string }) {
  const dialogs = useDialogs();
  const query = useQuery({
    queryKey: ['devices', 'signed-in', id],
    queryFn: () => unwrap(id ? api.GET(OF_USER, { params: { path: { id } } }) : api.GET(OWN)),
    staleTime: 0,
  });
  const menu = (device: Device) => {
    const { id: device_id, name, status, wipe_report: report } = device;
    const revoke: Revoke = (body) =>
      id
        ? api.POST(`${OF_USER}/{device_id}/revoke`, { params: { path: { id, device_id } }, body })
        : api.POST(`${OWN}/{id}/revoke`, { params: { path: { id: device_id } }, body });
    const confirm = () =>
      dialogs.confirm({
        title: text.revokeTitle(name),
        message: revokeWarning(device),
        submitLabel: text.revoke,
        refreshes,
        onSubmit: () => revoke({}),
      });
    const all = query.data?.devices ?? [];
    const wipe = () =>
      dialogs.open((onClose) => <WipeDialog {...{ device, all, revoke, onClose }} />);
    const canWipe =
      (device.wipe_support !== 'unsupported' || hasMissedWipe(device)) &&
      !status.startsWith('wipe');
    const items = [
      !!report && {
        label: text.report,
        icon: FileText,
        onSelect: () => dialogs.open((onClose) => <ReportDialog {...{ name, report, onClose }} />),
      },
      status === 'active' && { label: text.revoke, icon: LogOut, danger: true, onSelect: confirm },
      canWipe && { label: text.wipe, icon: Eraser, danger: true, onSelect: wipe },
    ];
    return <RowMenu name={name} items={items} />;
  };
  return (
    <>
      <Loaded query={query}>
        {({ devices }) =>
          devices.length === 0 ? (
            <p className="muted">{text.none}</p>
          ) : (
            <Table
              label={text.title}
              rows={devices.map((device) => ({ ...device, name: browserName(device.name) }))}
              rowKey={(device) => device.id}
              columns={[
                {
                  header: accountText.device,
                  cell: ({ name, kind, platform, ip, last_seen_at, created_at }) => (
                    <Identity
                      type="device"
                      name={name}
                      detail={[text.kinds[kind], platform, ip].filter(Boolean).join(' · ')}
                      onPhone={[accountText.lastSeen, <Time value={last_seen_at ?? created_at} />]}
                    />
                  ),
                },
                {
                  header: accountText.lastSeen,
                  hideOnPhone: true,
                  cell: (device) => <Time value={device.last_seen_at ?? device.created_at} />,
                },
                { header: formsText.status, cell: (device) => <Status device={device} /> },
                { ...actionsColumn, cell: menu },
              ]}
            />
          )
        }
      </Loaded>
      {dialogs.element}
    </>
  );
}

export function UserDevices(props: { id: string; name: string; onClose: () => void }) {
  const { id, name, onClose } = props;
  return (
    <Dialog
      title={text.titleOf(name)}
      size="wide"
      onClose={onClose}
      footer={<Button onClick={onClose}>{formsText.done}</Button>}
    >
      <SignedInDevices userId={id} />
    </Dialog>
  );
}
