import { api, type Schemas, unwrap } from '../../api/client';
import { formText, Select, TextField } from '../../components/Field';
import { formatDuration, formatNumber } from '../../format';
import { BytesField, NumberField, optionsOf } from '../../forms/Fields';
import { EditDialog } from '../../forms/Forms';
import { formBytes, formNumber, withEdits } from '../../forms/values';
import { backupsText as text, effectsText } from '../../messages';
import { type Keep, KEEP_DEFAULTS, keepsFewer } from './kept';
import { NewKey } from './NewKey';
import { formTarget, TargetFields } from './TargetFields';

type Schedule = Schemas['BackupSchedule'];

const PATH = '/api/v1/cluster/backups';
const DAY_MINUTES = 1440;
const INTERVALS = [60, 360, 720, DAY_MINUTES, 7 * DAY_MINUTES];
const KEEP_NAMES = Object.keys(KEEP_DEFAULTS) as (keyof Keep)[];

async function save(form: FormData, shown?: Schedule | null, recoveryKey?: string) {
  const next: Schedule = {
    target: formTarget(form),
    interval_minutes: formNumber(form, 'interval_minutes'),
    time_of_day: formText(form, 'time_of_day'),
    bytes_per_second_max: formBytes(form, 'bytes_per_second_max'),
    verification: formText(form, 'verification') as Schedule['verification'],
    verification_days: formNumber(form, 'verification_days'),
    recovery_key: recoveryKey,
  };
  for (const name of KEEP_NAMES) next[name] = formNumber(form, name);
  const latest = shown && (await unwrap(api.GET(PATH))).schedule;
  const body = shown && latest ? withEdits(shown, next, latest) : next;
  const query = form.has('create_directory') ? { create_directory: true } : {};
  return api.PUT(`${PATH}/schedule`, { body, params: { query } });
}

/** Without a readable list of the backups, it assumes that some go. */
async function deletesBackups(schedule: Schedule, old: Keep, next: Keep): Promise<boolean> {
  const list = await unwrap(api.GET(`${PATH}/snapshots`)).catch(() => undefined);
  const times = list?.snapshots.map(({ created_at }) => Date.parse(created_at ?? ''));
  if (!times || times.some(Number.isNaN)) return true;
  // The next backup is made between now and the end of the interval.
  return [0, schedule.interval_minutes ?? DAY_MINUTES].some((minutes) =>
    keepsFewer([Date.now() + minutes * 60_000, ...times], old, next),
  );
}

async function findEffects(schedule: Schedule, form: FormData) {
  const [old, next] = [{ ...KEEP_DEFAULTS }, { ...KEEP_DEFAULTS }];
  for (const name of KEEP_NAMES) {
    old[name] = schedule[name] ?? old[name];
    next[name] = formNumber(form, name) ?? old[name];
  }
  const lowered = KEEP_NAMES.filter((name) => next[name] < old[name]).map(
    (name) => `${text.keep[name]} (${formatNumber(old[name])} → ${formatNumber(next[name])})`,
  );
  const deletes = lowered.length > 0 && (await deletesBackups(schedule, old, next));
  return [deletes && effectsText.fewerBackups(lowered.join(', '))];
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
      onSubmit={(form) => save(form, schedule, recoveryKey)}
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
