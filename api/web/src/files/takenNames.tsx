// Asks what to do when the destination of a move has items with the same names.

import { queryClient } from '../api/queries';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { formatBytes, formatDateTime } from '../format';
import { accessText, errorsText, uploadText } from '../messages';
import { foldName } from '../upload/entry';
import { fetchNeighbours } from './caseClash';
import { isFile, type Item, modifiedAt, type MovedItem, numberedName, type Place } from './items';
import { nameQuestion } from './nameQuestion';
import { permissionsQuery, resourceOf } from './queries';

const ROWS_MAX = 20;

type Choice = 'skip' | 'keep' | 'replace';

interface Clash {
  item: MovedItem;
  /** Absent if another of the moved items takes the name. */
  existing?: Item;
  freeName: string;
}

const nameOf = (item: MovedItem) => item.newName ?? item.name;
const isReplaceable = ({ item, existing }: Clash) => isFile(item) && isFile(existing);

/** The server still refuses a name that is taken by an item that this does not see. */
export async function findClashes(items: MovedItem[], place: Place): Promise<Clash[]> {
  const neighbours = await fetchNeighbours(place).catch(() => []);
  const stored = new Map(neighbours.map((item) => [foldName(item.name), item]));
  const taken = new Set([...stored.keys(), ...items.map((item) => foldName(nameOf(item)))]);
  const arrived = new Set<string>();
  return items.flatMap((item) => {
    const key = foldName(nameOf(item));
    const isRepeated = arrived.has(key);
    arrived.add(key);
    const existing = isRepeated ? undefined : stored.get(key);
    if (!isRepeated && (!existing || existing.id === item.id)) return [];
    let freeName = nameOf(item);
    for (let number = 2; taken.has(foldName(freeName)); number++)
      freeName = numberedName(nameOf(item), number, item.type);
    taken.add(foldName(freeName));
    return [{ item, existing, freeName }];
  });
}

function Row({ item, existing }: Clash) {
  const facts = (file: Item & { size: number }) =>
    [formatDateTime(modifiedAt(file)), formatBytes(file.size)] as const;
  const isSpelledOtherwise = existing && existing.name.normalize() !== nameOf(item).normalize();
  return (
    <li className="wrap-anywhere">
      <p>{nameOf(item)}</p>
      {isSpelledOtherwise && <p className="small">{errorsText.caseClash(existing.name)}</p>}
      {isFile(item) && <p className="small muted">{uploadText.chosen(...facts(item))}</p>}
      {existing && (
        <p className="small muted">
          {isFile(existing) ? uploadText.stored(...facts(existing)) : uploadText.storedFolder}
        </p>
      )}
    </li>
  );
}

interface QuestionProps {
  clashes: Clash[];
  mayDelete: boolean;
  answer: (choice?: Choice) => void;
}

function Question({ clashes, mayDelete, answer }: QuestionProps) {
  const canReplace = mayDelete && clashes.every(isReplaceable);
  const names = clashes.map(({ item }) => nameOf(item));
  return (
    <Dialog
      title={
        names.length === 1
          ? uploadText.existsTitle(1, names.join())
          : accessText.namesTaken(names.length)
      }
      onClose={() => answer()}
      footer={
        <>
          <Button onClick={() => answer('skip')}>{uploadText.skip}</Button>
          {canReplace && <Button onClick={() => answer('replace')}>{uploadText.replace}</Button>}
          <Button variant="primary" data-autofocus onClick={() => answer('keep')}>
            {uploadText.keepBoth}
          </Button>
        </>
      }
    >
      <div className="stack">
        {canReplace && <p>{accessText.replaceHint}</p>}
        <ul className="plain-list stack">
          {clashes.slice(0, ROWS_MAX).map((clash) => (
            <Row key={clash.item.id} {...clash} />
          ))}
          {clashes.length > ROWS_MAX && (
            <li className="small muted">{uploadText.more(clashes.length - ROWS_MAX)}</li>
          )}
        </ul>
      </div>
    </Dialog>
  );
}

/**
 * Returns the items to move, each with a name that is free, and by their ids the files that they
 * replace. Closing the question leaves nothing to move.
 */
export async function settleNames(items: MovedItem[], place: Place) {
  const clashes = await findClashes(items, place);
  const replaced = new Map<string, Item>();
  if (clashes.length === 0) return { items, replaced };
  const may = await queryClient.fetchQuery(permissionsQuery(resourceOf(place))).catch(() => null);
  const choice = await new Promise<Choice | undefined>((answer) =>
    nameQuestion.set(<Question mayDelete={!!may?.can_delete} {...{ clashes, answer }} />),
  );
  nameQuestion.set(null);
  if (!choice) return { items: [], replaced };
  const freeNames = new Map(clashes.map(({ item, freeName }) => [item.id, freeName]));
  if (choice === 'skip') return { items: items.filter(({ id }) => !freeNames.has(id)), replaced };
  for (const { item, existing } of clashes)
    if (choice === 'replace' && existing) replaced.set(item.id, existing);
  const rename = (item: MovedItem) => ({
    ...item,
    newName: freeNames.get(item.id) ?? item.newName,
  });
  return { items: items.map(rename), replaced };
}
