// What the forms of quotas and budgets have in common.

import { useState } from 'react';

import type { Schemas } from '../api/client';
import { useMe } from '../api/queries';
import { Select } from '../components/Field';
import { NumberField } from '../forms/Fields';
import { type Choice, Picker, requireChoice } from '../forms/Picker';
import { formNumber } from '../forms/values';
import { adminText as text } from '../messages';
import { LIMIT_SETTERS, useActsAs } from './roles';

type Level = Schemas['QuotaTarget'];

export interface LimitTarget<L extends Level = Level> {
  target_type: L;
  target_id: string;
  target_name: string;
}

/** The fields that choose whom a limit applies to, unless `fixed` says so already. */
export function useTargetFields<L extends Level>(
  levels: [L, ...L[]],
  fixed?: LimitTarget<L>,
  labels: Partial<Record<Level, string>> = {},
) {
  const me = useMe();
  const actsAs = useActsAs();
  const [level, setLevel] = useState(levels[0]);
  const [choice, setChoice] = useState<Choice | null>(null);
  const chosen: Level = level;
  const read = (): LimitTarget<L> => {
    if (fixed) return fixed;
    if (chosen === 'tenant' || chosen === 'partner')
      return {
        target_type: level,
        target_id: me[`${chosen}_id`],
        target_name: text.ownLevels[chosen],
      };
    const { id, name } = requireChoice(choice);
    return { target_type: level, target_id: id, target_name: name };
  };
  const options = levels
    .filter((one) => actsAs(LIMIT_SETTERS[one]))
    .map((value) => ({ value, label: labels[value] ?? text.ownLevels[value] }));
  const fields = !fixed && (
    <div className="choices">
      <Select
        data-autofocus
        label={text.appliesTo}
        options={options}
        value={level}
        onChange={(event) => {
          setLevel(event.target.value as L);
          setChoice(null);
        }}
      />
      {chosen !== 'tenant' && chosen !== 'partner' && (
        <Picker
          key={chosen}
          label={text.levels[chosen]}
          hideLabel
          only={chosen}
          value={choice}
          onChange={setChoice}
        />
      )}
    </div>
  );
  return { fields, read, chosen: (fixed ?? choice) ? read() : undefined };
}

const THRESHOLDS = { warning_threshold_1: 70, warning_threshold_2: 85, warning_threshold_3: 95 };
type Thresholds = typeof THRESHOLDS;
const NAMES = Object.keys(THRESHOLDS) as (keyof Thresholds)[];

export function ThresholdFields({ values = THRESHOLDS }: { values?: Thresholds }) {
  return (
    <div className="columns columns-tight">
      {NAMES.map((name, at) => (
        <NumberField
          key={name}
          name={name}
          label={text.thresholds[at] ?? ''}
          defaultValue={values[name]}
          max={100}
          required
        />
      ))}
    </div>
  );
}

export function readThresholds(form: FormData): Thresholds {
  return Object.fromEntries(NAMES.map((name) => [name, formNumber(form, name)])) as Thresholds;
}
