import type { Schemas } from '../api/client';
import { Checkbox } from '../components/Field';
import { type Column, Table } from '../components/Table';
import { formatNumber } from '../format';
import { labelOf } from '../forms/Fields';
import { belongingsText as text } from '../messages';
import { groupByKind } from './undecided';

type Belonging = Schemas['Belonging'];

export const keyOf = ({ kind, id }: Belonging) => `${kind} ${id}`;

interface Props {
  belongings: Belonging[];
  /** The keys of those that the successor keeps. Without it, the table shows a result. */
  choice?: { kept: string[]; onChange: (kept: string[]) => void };
}

const canKeep = (one: Belonging) => one.is_transferable && one.action !== 'hand_over';

/** Warns of passwords that end, and keeps all belongings of a kind at once. */
function KindChoices({ belongings, choice: { kept, onChange } }: Required<Props>) {
  const passwords = belongings.filter(
    (one) => one.kind === 'password' && !kept.includes(keyOf(one)),
  );
  const kinds = groupByKind(belongings.filter(canKeep)).filter(([, all]) => all.length > 1);
  return (
    <>
      {passwords.length > 0 && (
        <p className="notice notice-warning">{text.passwordsEnd(formatNumber(passwords.length))}</p>
      )}
      {kinds.map(([kind, all]) => {
        const keys = all.map(keyOf);
        const others = kept.filter((key) => !keys.includes(key));
        return (
          <Checkbox
            key={kind}
            label={text.keepKind(labelOf(text.kinds, kind), formatNumber(all.length))}
            checked={keys.every((key) => kept.includes(key))}
            onChange={(event) => onChange(event.target.checked ? [...others, ...keys] : others)}
          />
        );
      })}
    </>
  );
}

/** What a user has set up, and what the off-boarding does with each. */
export function Belongings({ belongings, choice }: Props) {
  if (belongings.length === 0) return null;
  const isKept = (one: Belonging) => !!choice?.kept.includes(keyOf(one));
  const actions = choice ? text.planned : text.taken;
  const columns: Column<Belonging>[] = [
    {
      header: text.title,
      cell: ({ kind, name }) => (
        <>
          <span className="identity-name wrap-anywhere">{name}</span>
          <p className="small muted">{labelOf(text.kinds, kind)}</p>
        </>
      ),
    },
    { header: text.action, cell: (one) => actions[isKept(one) ? 'hand_over' : one.action] },
  ];
  if (choice && belongings.some(canKeep)) {
    const toggle = (one: Belonging) => {
      const others = choice.kept.filter((key) => key !== keyOf(one));
      choice.onChange(isKept(one) ? others : [...others, keyOf(one)]);
    };
    columns.push({
      header: text.keep,
      hideHeader: true,
      cell: (one) =>
        canKeep(one) && (
          <Checkbox
            label={text.keep}
            aria-label={text.keepName(one.name)}
            checked={isKept(one)}
            onChange={() => toggle(one)}
          />
        ),
    });
  }
  return (
    <>
      {choice && <KindChoices {...{ belongings, choice }} />}
      <Table label={text.title} rows={belongings} rowKey={keyOf} columns={columns} />
      {choice && belongings.some(canKeep) && <p className="small muted">{text.keepHint}</p>}
    </>
  );
}
