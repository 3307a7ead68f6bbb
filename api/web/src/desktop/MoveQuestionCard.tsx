import { Users } from 'lucide-react';

import { desktopText } from '../messages';
import { Issue } from './Issue';
import { lastName, useShortPath } from './local';
import type { AffectedReaders, Folder, MoveQuestion } from './model';
import { ActionButton } from './parts';
import { actOn } from './process';

const text = desktopText.moveQuestion;
const ITEM_ROWS = 6;

function Readers(props: { title: string; readers: AffectedReaders; folder: string }) {
  const { title, readers, folder } = props;
  if (!readers.has_users && !readers.has_links) return null;
  const more = (readers.user_count ?? 0) - readers.names.length;
  const names = readers.names.join(', ') + (more > 0 ? ` ${text.more(more)}` : '');
  return (
    <div>
      <strong>{title}</strong>
      <ul className="plain-list" aria-label={title}>
        {readers.has_users && <li>{names || text.people(folder)}</li>}
        {readers.has_guests && <li>{text.guests}</li>}
        {readers.has_links && <li>{text.links(folder)}</li>}
      </ul>
    </div>
  );
}

/**
 * Asks about a drag that changes who can see its items, or about unsent changes that a colleague's
 * move would bring to new readers.
 */
export function MoveQuestionCard({ folder, question }: { folder: Folder; question: MoveQuestion }) {
  const { id, paths, count, change, is_incoming: isIncoming } = question;
  const wording = isIncoming ? desktopText.incomingMove : text;
  const from = useShortPath(question.from);
  const to = useShortPath(question.to);
  const title =
    count === 1 ? wording.one(lastName(paths[0] ?? ''), to) : wording.several(count, to);
  const answer = (allow: boolean) => actOn(folder, 'questions', { id, allow });
  return (
    <Issue icon={Users} title={title} hint={wording.hint(from)}>
      {count > 1 && (
        <div className="notice small">
          <ul className="plain-list">
            {paths.slice(0, ITEM_ROWS).map((path) => (
              <li key={path}>{lastName(path)}</li>
            ))}
            {count > ITEM_ROWS && <li className="muted">{desktopText.attention.andMore}</li>}
          </ul>
        </div>
      )}
      <Readers title={wording.gaining} readers={change.gaining} folder={lastName(to)} />
      {/* No answer undoes a colleague's move, so none decides who loses access. */}
      {!isIncoming && (
        <Readers title={text.losing} readers={change.losing} folder={lastName(from)} />
      )}
      {!isIncoming && change.ends_links && <p>{text.endsLinks}</p>}
      {change.changes_owner && <p>{wording.owner(lastName(to))}</p>}
      {!change.is_complete && <p>{wording.uncertain}</p>}
      <div className="row wrap">
        <ActionButton variant="primary" action={() => answer(false)}>
          {wording.undo}
        </ActionButton>
        <ActionButton action={() => answer(true)}>{wording.allow}</ActionButton>
      </div>
    </Issue>
  );
}
