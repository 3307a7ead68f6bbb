// Exporting, verifying and configuring the audit log.

import { useMutation } from '@tanstack/react-query';
import { Download, Settings2, ShieldCheck } from 'lucide-react';

import { BASE } from '../api/base';
import { api, type Schemas, unwrap } from '../api/client';
import { Button, IconButton } from '../components/Button';
import { Checkbox } from '../components/Field';
import { Menu } from '../components/Menu';
import { toast } from '../components/Toast';
import { download } from '../files/download';
import { NumberField } from '../forms/Fields';
import { type Dialogs, EditDialog, runAction } from '../forms/Forms';
import { changedFields, formNumber } from '../forms/values';
import { auditTrailText as text } from '../messages';
import { auditExpiryEffects } from './settingsEffects';

const SETTINGS = '/api/v1/enterprise/audit/settings';

async function verify(): Promise<void> {
  let query = {};
  for (let count = 0; ;) {
    const result = await unwrap(api.GET('/api/v1/enterprise/audit/verify', { params: { query } }));
    count += result.verified;
    if (!result.intact) {
      const message = text.broken(result.broken_number ?? 0);
      return void toast(message, { isError: true, persistent: true });
    }
    if (!result.has_more) return void toast(text.intact(count));
    query = { number: result.last_number, chain: result.last_chain };
  }
}

function SettingsDialog(props: { settings: Schemas['AuditSettings']; onClose: () => void }) {
  const { settings, onClose } = props;
  const save = (form: FormData) => {
    const retention_days = formNumber(form, 'retention_days');
    const body = changedFields(settings, { retention_days, record_reads: form.has('reads') });
    return api.PATCH(SETTINGS, { body });
  };
  return (
    <EditDialog
      title={text.settings}
      refreshes={['audit']}
      effects={(form) =>
        auditExpiryEffects(settings.retention_days, formNumber(form, 'retention_days'))
      }
      onSubmit={save}
      onClose={onClose}
    >
      <NumberField
        name="retention_days"
        min={30}
        label={text.retention}
        hint={text.retentionHint}
        placeholder={text.forever}
        defaultValue={settings.retention_days}
      />
      <Checkbox name="reads" label={text.recordReads} defaultChecked={settings.record_reads} />
    </EditDialog>
  );
}

interface AuditActionsProps {
  /** The query parameters that an export keeps. */
  filter: Record<string, string | undefined>;
  dialogs: Dialogs;
}

export function AuditActions({ filter, dialogs }: AuditActionsProps) {
  const check = useMutation({ mutationFn: () => runAction([], verify()) });
  const exports = Object.entries(text.formats).map(([format, label]) => {
    const query = new URLSearchParams({ format });
    for (const [name, value] of Object.entries(filter)) if (value) query.set(name, value);
    return { label, onSelect: () => download(`${BASE}/api/v1/enterprise/audit/events?${query}`) };
  });
  const configure = () =>
    void runAction([], unwrap(api.GET(SETTINGS)), (settings) =>
      dialogs.open((onClose) => <SettingsDialog {...{ settings, onClose }} />),
    );
  return (
    <>
      <Button icon={ShieldCheck} busy={check.isPending} onClick={() => check.mutate()}>
        {text.verify}
      </Button>
      <Menu trigger={<Button icon={Download}>{text.exportLabel}</Button>} items={exports} />
      <IconButton icon={Settings2} label={text.settings} onClick={configure} />
    </>
  );
}
