import { api, type Schemas } from '../../api/client';
import { formText, Select, TextField } from '../../components/Field';
import { formatDuration, formatNumber } from '../../format';
import { BytesField, NumberField, optionsOf } from '../../forms/Fields';
import { EditDialog } from '../../forms/Forms';
import { formBytes, formNumber } from '../../forms/values';
import { backupsText as text, effectsText } from '../../messages';
import { NewKey } from './NewKey';
import { formTarget, TargetFields } from './TargetFields';

type Schedule = Schemas['BackupSchedule'];

const DAY_MINUTES = 1440;
const INTERVALS = [60, 360, 720, DAY_MINUTES, 7 * DAY_MINUTES];
const KEEP_DEFAULTS = { keep_last: 3, keep_daily: 7, keep_weekly: 4, keep_monthly: 6 };
const KEEP_NAMES = Object.keys(KEEP_DEFAULTS) as (keyof typeof KEEP_DEFAULTS)[];

function save(form: FormData, recoveryKey?: string) {
  const body: Schedule = {
    target: formTarget(form),
    interval_minutes: formNumber(form, 'interval_minutes'),
    time_of_day: formText(form, 'time_of_day'),
    bytes_per_second_max: formBytes(form, 'bytes_per_second_max'),
    verification: formText(form, 'verification') as Schedule['verification'],
    verification_days: formNumber(form, 'verification_days'),
    recovery_key: recoveryKey,
  };
  for (const name of KEEP_NAMES) body[name] = formNumber(form, name);
  const query = form.has('create_directory') ? { create_directory: true } : {};
  return api.PUT('/api/v1/cluster/backups/schedule', { body, params: { query } });
}

function findEffects(schedule: Schedule, form: FormData) {
  const lowered = KEEP_NAMES.flatMap((name) => {
    const old = schedule[name] ?? KEEP_DEFAULTS[name];
    const next = formNumber(form, name) ?? old;
    return next < old ? [`${text.keep[name]} (${formatNumber(old)} → ${formatNumber(next)})`] : [];
  });
  return [lowered.length > 0 && effectsText.fewerBackups(lowered.join(', '))];
}

function Limits({ schedule }: { schedule?: Schedule | null }) {
  return (
    <details className="disclosure" open={!!schedule}>
      <summary>{text.limits}</summary>
      <div className="stack">
        <div className="columns">
          {KEEP_NAMES.map((name) => (
            <NumberField
              key={name}
              name={name}
              label={text.keep[name]}
              min={name === 'keep_last' ? 1 : 0}
              defaultValue={schedule?.[name] ?? KEEP_DEFAULTS[name]}
              required
            />
          ))}
        </div>
        <Select
          name="verification"
          label={text.verification}
          options={optionsOf(text.verifications)}
          defaultValue={schedule?.verification ?? 'rolling'}
        />
        <NumberField
          name="verification_days"
          label={text.verificationDays}
          hint={text.verificationDaysHint}
          defaultValue={schedule?.verification_days}
        />
        <BytesField
          name="bytes_per_second_max"
          label={text.rate}
          defaultValue={schedule?.bytes_per_second_max}
        />
      </div>
    </details>
  );
}

interface ScheduleDialogProps {
  schedule?: Schedule | null;
  /** A new key, if the cluster has none. */
  recoveryKey?: string;
  onClose: () => void;
}

export function ScheduleDialog({ schedule, recoveryKey, onClose }: ScheduleDialogProps) {
  const interval = schedule?.interval_minutes ?? DAY_MINUTES;
  const intervals = [...new Set([...INTERVALS, interval])].sort((a, b) => a - b);
  return (
    <EditDialog
      title={schedule ? text.edit : text.setUp}
      submitLabel={text.save}
      refreshes={['backups']}
      effects={(form) => (schedule ? findEffects(schedule, form) : [])}
      onClose={onClose}
      onSubmit={(form) => save(form, recoveryKey)}
    >
      <TargetFields target={schedule?.target} canCreate />
      <div className="columns">
        <Select
          name="interval_minutes"
          label={text.interval}
          options={intervals.map((one) => ({
            value: String(one),
            label: formatDuration(one * 60),
          }))}
          defaultValue={interval}
        />
        <TextField
          type="time"
          name="time_of_day"
          label={text.timeOfDay}
          defaultValue={schedule?.time_of_day ?? '02:00'}
          required
        />
      </div>
      <Limits schedule={schedule} />
      {recoveryKey && (
        <NewKey
          value={recoveryKey}
          label={text.recoveryKey}
          hint={text.recoveryKeyHint}
          fileName="scaidrive-recovery-key.txt"
        />
      )}
    </EditDialog>
  );
}
