import { Laptop, Pencil, Trash2 } from 'lucide-react';
import { Link } from 'wouter';

import { api, type Schemas } from '../api/client';
import { formText, TextField } from '../components/Field';
import { EmptyState } from '../components/States';
import { Time } from '../components/Time';
import { actionsColumn, EditDialog, RowMenu, Section, useDialogs } from '../forms/Forms';
import { Identity } from '../forms/Identity';
import { PagedTable } from '../forms/PagedTable';
import { accountText as text, formsText, shellText } from '../messages';

type Device = Schemas['Device'];

const PATH = '/api/v1/sync/devices/{id}';

function SyncState({ cursors }: Device) {
  const lag = cursors.reduce((sum, cursor) => sum + cursor.lag, 0);
  if (cursors.length === 0) return <span className="badge">{text.notSynced}</span>;
  if (lag > 0) return <span className="badge badge-warning">{text.behind(lag)}</span>;
  return <span className="badge badge-success">{text.upToDate}</span>;
}

export function Devices() {
  const dialogs = useDialogs();
  const refreshes = ['devices'];
  const rename = ({ device_id: id, device_name }: Device) =>
    dialogs.open((onClose) => (
      <EditDialog
        title={text.renameDevice}
        {...{ refreshes, onClose }}
        onSubmit={(form) => {
          const body = { device_name: formText(form, 'device_name') };
          return api.PATCH(PATH, { params: { path: { id } }, body });
        }}
      >
        <TextField name="device_name" label={formsText.name} defaultValue={device_name} required />
      </EditDialog>
    ));
  const remove = ({ device_id: id, device_name }: Device) =>
    dialogs.confirm({
      title: text.removeDevice(device_name),
      message: text.removeWarning,
      submitLabel: formsText.remove,
      refreshes,
      onSubmit: () => api.DELETE(PATH, { params: { path: { id } } }),
    });
  return (
    <Section
      card
      title={text.devices}
      description={text.devicesHint}
      actions={
        <Link className="button button-secondary" href="/connect">
          {shellText.connect}
        </Link>
      }
    >
      <PagedTable
        label={text.devices}
        queryKey={refreshes}
        fetchPage={(query) => api.GET('/api/v1/sync/devices', { params: { query } })}
        rowsOf={(page) => page.devices}
        rowKey={(device) => device.device_id}
        empty={<EmptyState icon={Laptop} title={text.noDevices} hint={text.noDevicesHint} />}
        columns={[
          {
            header: text.device,
            cell: ({ device_name, platform, client_version, last_seen_at }) => (
              <Identity
                type="device"
                name={device_name}
                detail={[platform, client_version].filter(Boolean).join(' · ')}
                onPhone={[text.lastSeen, <Time value={last_seen_at} />]}
              />
            ),
          },
          {
            header: text.lastSeen,
            hideOnPhone: true,
            cell: (device) => <Time value={device.last_seen_at} />,
          },
          { header: text.sync, cell: (device) => <SyncState {...device} /> },
          {
            ...actionsColumn,
            cell: (device) => (
              <RowMenu
                name={device.device_name}
                items={[
                  { label: text.rename, icon: Pencil, onSelect: () => rename(device) },
                  {
                    label: formsText.remove,
                    icon: Trash2,
                    danger: true,
                    onSelect: () => remove(device),
                  },
                ]}
              />
            ),
          },
        ]}
      />
      {dialogs.element}
    </Section>
  );
}
