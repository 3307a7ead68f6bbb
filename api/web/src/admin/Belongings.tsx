import type { Schemas } from '../api/client';
import { Checkbox } from '../components/Field';
import { type Column, Table } from '../components/Table';
import { labelOf } from '../forms/Fields';
import { belongingsText as text } from '../messages';

type Belonging = Schemas['Belonging'];

export const keyOf = ({ kind, id }: Belonging) => `${kind} ${id}`;

interface Props {
  belongings: Belonging[];
  /** The keys of those that the successor keeps. Without it, the table shows a result. */
  choice?: { kept: string[]; onChange: (kept: string[]) => void };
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
  const canKeep = (one: Belonging) => one.is_transferable && one.action !== 'hand_over';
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
      <Table label={text.title} rows={belongings} rowKey={keyOf} columns={columns} />
      {choice && belongings.some(canKeep) && <p className="small muted">{text.keepHint}</p>}
    </>
  );
}
