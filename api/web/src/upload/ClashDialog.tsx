import { useState } from 'react';

import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { isFile, modifiedAt, splitPath } from '../files/items';
import { formatBytes, formatDateTime } from '../format';
import { errorsText, uploadText as text } from '../messages';
import { LastAuthor } from '../sharing/Visitor';
import type { Choice, Clash } from './plan';
import type { Question } from './uploads';

/** Further files get their turn when these are decided, unless all are ticked. */
const ROWS_MAX = 100;

function Versions({ entry, item }: Clash) {
  const chosenAt = formatDateTime(new Date(entry.lastModified).toISOString());
  const isSpelledAlike = item.name.normalize() === splitPath(entry.path)[1].normalize();
  return (
    <span className="grow">
      <span>{entry.path}</span>
      {!isSpelledAlike && <span className="small">{errorsText.caseClash(item.name)}</span>}
      <span className="small muted">{text.chosen(chosenAt, formatBytes(entry.size))}</span>
      <span className="small muted">
        {isFile(item)
          ? text.stored(formatDateTime(modifiedAt(item)), formatBytes(item.size))
          : text.storedFolder}{' '}
        · <LastAuthor item={item} />
      </span>
    </span>
  );
}

/** Asks about files that exist with other content. A button decides on the ticked ones. */
export default function ClashDialog({ clashes, answer }: Omit<Question, 'id'>) {
  const [decided, setDecided] = useState(new Map<Clash, Choice>());
  const [unticked, setUnticked] = useState<Clash[]>([]);
  const open = clashes.filter((clash) => !decided.has(clash));
  const shown = open.slice(0, ROWS_MAX);
  const ticked = unticked.length > 0 ? shown.filter((one) => !unticked.includes(one)) : open;
  const decide = (choice: Choice, chosen: Clash[]) => {
    const next = new Map([...decided, ...chosen.map((clash) => [clash, choice] as const)]);
    if (next.size === clashes.length) return answer(clashes.map((one) => next.get(one) ?? choice));
    setDecided(next);
    setUnticked([]);
  };
  const toggle = (clash: Clash, isTicked: boolean) =>
    setUnticked(isTicked ? unticked.filter((one) => one !== clash) : [...unticked, clash]);
  const choose = (choice: Choice) => ({
    disabled: ticked.length === 0,
    onClick: () => decide(choice, ticked),
  });
  return (
    <Dialog
      title={text.existsTitle(open.length, splitPath(open[0]?.entry.path ?? '')[1])}
      onClose={() => decide('later', open)}
      footer={
        <>
          <Button {...choose('skip')}>{text.skip}</Button>
          <Button {...choose('keep')}>{text.keepBoth}</Button>
          <Button variant="primary" data-autofocus {...choose('replace')}>
            {text.replace}
          </Button>
        </>
      }
    >
      <p>
        {text.existsHint} {open.length > 1 && text.tickedHint}
      </p>
      <ul className="plain-list clashes">
        {shown.map((clash) => (
          <li key={clash.entry.index}>
            {open.length > 1 ? (
              <label className="checkbox">
                <input
                  type="checkbox"
                  checked={!unticked.includes(clash)}
                  onChange={(event) => toggle(clash, event.target.checked)}
                />
                <Versions {...clash} />
              </label>
            ) : (
              <Versions {...clash} />
            )}
          </li>
        ))}
        {open.length > ROWS_MAX && (
          <li className="small muted">{text.more(open.length - ROWS_MAX)}</li>
        )}
      </ul>
    </Dialog>
  );
}
