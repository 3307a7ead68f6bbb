import { FolderOpen } from 'lucide-react';

import { Button } from '../components/Button';
import { FormDialog } from '../components/Dialog';
import { formText, TextField } from '../components/Field';
import { splitPath } from '../files/items';
import type { Dialogs } from '../forms/Forms';
import { commonText, decisionsText, desktopText } from '../messages';
import { isKept, KeptButtons } from './KeptButtons';
import { LocalTrash } from './LocalTrash';
import type { Folder, SkipCause, Skipped, SkippedGroup } from './model';
import { ActionButton, FileLabel, LongList } from './parts';
import { PatternsDialog } from './PatternsDialog';
import { actOn, sentence } from './process';

const text = decisionsText.skipped;
const { attention } = desktopText;
/** Larger groups start collapsed. */
const OPEN_ROWS_MAX = 3;
/** All items of these causes have the same message, which the group already gives. */
const WITHOUT_DETAIL: SkipCause[] = [
  'formerly_ignored',
  'kept_local',
  'infected',
  'link',
  'own_folder',
  'beside_single_file',
  'unchecked',
];

interface FolderProps {
  folder: Folder;
  dialogs: Dialogs;
}

export function Retry({ folder }: { folder: Folder }) {
  return (
    <ActionButton action={() => actOn(folder, 'retry')} done={attention.retrying}>
      {commonText.retry}
    </ActionButton>
  );
}

function Row({
  folder,
  dialogs,
  item,
  canIgnore,
}: FolderProps & { item: Skipped; canIgnore: boolean }) {
  const { path, reason, cause, proposed_name: proposed } = item;
  const name = splitPath(path)[1];
  const rename = () =>
    dialogs.open((onClose) => (
      <FormDialog
        title={attention.renameTitle(name)}
        submitLabel={attention.rename}
        onSubmit={(form) => actOn(folder, 'rename', { path, name: formText(form, 'name') })}
        onClose={onClose}
      >
        <TextField
          label={attention.newName}
          hint={sentence(reason)}
          name="name"
          required
          defaultValue={proposed ?? name}
        />
      </FormDialog>
    ));
  return (
    <li>
      <FileLabel name={path}>
        {!WITHOUT_DETAIL.includes(cause) && sentence(reason)}
        {proposed && ` ${text.proposal(proposed)}`}
      </FileLabel>
      <div className="row wrap" role="group" aria-label={path}>
        {isKept(cause) && <KeptButtons {...{ folder, cause, path }} />}
        {proposed && (
          <>
            <ActionButton action={() => actOn(folder, 'rename', { path, name: proposed })}>
              {text.useName}
            </ActionButton>
            <Button onClick={rename}>{attention.rename}</Button>
          </>
        )}
        {canIgnore && (
          <ActionButton action={() => actOn(folder, 'ignore', { path })}>
            {attention.ignore}
          </ActionButton>
        )}
        <ActionButton
          variant="ghost"
          icon={FolderOpen}
          action={() => actOn(folder, 'open', { path })}
        >
          {desktopText.showInFolder}
        </ActionButton>
      </div>
    </li>
  );
}

function Group({ folder, dialogs, group }: FolderProps & { group: SkippedGroup }) {
  const { cause, count, can_retry: canRetry, can_ignore: canIgnore } = group;
  const items = folder.skipped.filter((item) => item.cause === cause);
  const rows = (
    <>
      <LongList className="skipped-rows" items={items}>
        {(item) => <Row key={item.path} {...{ folder, dialogs, item, canIgnore }} />}
      </LongList>
      {count > items.length && <p className="small muted">{text.more(count - items.length)}</p>}
    </>
  );
  const canIgnoreAll = canIgnore && count > 1;
  const canChooseAll = isKept(cause) && count > 1;
  return (
    <li aria-label={text.causes[cause]}>
      <div className="skipped-heading">
        <div>
          <h3>{text.causes[cause]}</h3>
          <p className="small muted">{text.advice[cause]}</p>
        </div>
        {(canRetry || canIgnoreAll || canChooseAll) && (
          <div className="row wrap">
            {canRetry && <Retry folder={folder} />}
            {canChooseAll && <KeptButtons {...{ folder, cause }} />}
            {canIgnoreAll && (
              <ActionButton
                action={() => actOn(folder, 'ignore-all', { cause })}
                done={text.ignored(count)}
              >
                {text.ignoreAll}
              </ActionButton>
            )}
          </div>
        )}
      </div>
      {cause === 'disk_full' && <LocalTrash dialogs={dialogs} />}
      {count > OPEN_ROWS_MAX ? (
        <details>
          <summary>{text.items(count)}</summary>
          {rows}
        </details>
      ) : (
        rows
      )}
    </li>
  );
}

/** The items that are not synced, by cause. */
export function SkippedList(props: FolderProps) {
  const { folder, dialogs } = props;
  const edit = () => dialogs.open((onClose) => <PatternsDialog {...{ folder, onClose }} />);
  return (
    <>
      <ul className="plain-list issue-rows">
        {folder.skipped_groups.map((group) => (
          <Group key={group.cause} {...props} group={group} />
        ))}
      </ul>
      <div>
        <Button variant="ghost" className="accent" onClick={edit}>
          {decisionsText.patterns.open}
        </Button>
      </div>
    </>
  );
}
