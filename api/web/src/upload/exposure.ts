// Finds the folders and files through which outsiders can open what a job uploads.
import { reviewOutsiders, uploadAction } from '../access/confirm';
import { resourceOf } from '../files/queries';
import { filesText } from '../messages';
import { fetchOutsiders, type Outsider } from '../sharing/SharingMarks';
import type { Entry, Job, Reached } from './entry';
import { persist } from './transport';

/** Outsiders of one kind, the outermost item that they can open, and the entries that go there. */
interface Exposure {
  outsider: Outsider;
  name: string;
  entries: Entry[];
}

function destinationOf({ job, versionOf }: Entry): Reached {
  return {
    id: versionOf ?? resourceOf(job.place).id,
    name: job.accepted?.name ?? filesText.folder,
  };
}

const chainOf = (entry: Entry) => [destinationOf(entry), ...(entry.reaches ?? [])];

async function fetchExposures(entries: Entry[]): Promise<Exposure[]> {
  const found = new Map<string, Outsider[]>();
  for (const one of await fetchOutsiders(entries.flatMap(chainOf).map(({ id }) => id)))
    found.set(one.id, [...(found.get(one.id) ?? []), one]);

  const exposures = new Map<string, Exposure>();
  for (const entry of entries) {
    const chain = chainOf(entry);
    // The innermost item decides: a folder can be restricted inside one that guests can open.
    for (const { sentence } of found.get(chain.at(-1)?.id ?? '') ?? []) {
      const isOpen = ({ id }: Reached) => found.get(id)?.some((one) => one.sentence === sentence);
      const { id, name } =
        chain[chain.findLastIndex((one) => !isOpen(one)) + 1] ?? destinationOf(entry);
      const exposure = exposures.get(id + sentence) ?? {
        outsider: { id, sentence },
        name,
        entries: [],
      };
      exposure.entries.push(entry);
      exposures.set(id + sentence, exposure);
    }
  }
  return [...exposures.values()];
}

function actionFor(entries: Entry[], folder: string) {
  return uploadAction(filesText.subject(entries.length, entries[0]?.path ?? ''), folder);
}

/** Asks about the outsiders whom the user has not accepted yet, and returns whether to go on. */
export async function reviewExposures(job: Job, entries: Entry[], signal: AbortSignal) {
  const { name = filesText.folder, outsiders: accepted = [] } = job.accepted ?? {};
  const isNew = ({ outsider: { id, sentence } }: Exposure) =>
    !accepted.some((one) => one.id === id && one.sentence === sentence);
  let current = accepted;
  const findNew = async () => {
    const exposures = await fetchExposures(entries);
    // What this check did not reach stays accepted, for the entries that are planned again.
    const checked = new Set(entries.flatMap((entry) => chainOf(entry).map(({ id }) => id)));
    current = [
      ...accepted.filter(({ id }) => !checked.has(id)),
      ...exposures.map(({ outsider }) => outsider),
    ];
    const added = exposures.filter(isNew);
    const outsiders = added.map((one) => ({
      ...one.outsider,
      paths: one.entries.map(({ path }) => path),
    }));
    // The title names the folder too, unless there are several.
    const [first] = added;
    const isOne = first && added.every(({ outsider }) => outsider.id === first.outsider.id);
    return {
      outsiders,
      ...(isOne && actionFor([...new Set(added.flatMap((one) => one.entries))], first.name)),
    };
  };
  const check = () =>
    persist(signal, findNew)
      .catch(() => ({ isUnchecked: true }))
      .finally(() => signal.throwIfAborted());
  const action = { ...actionFor(entries, name), isBackground: true };
  if (!(await reviewOutsiders(action, check))) return false;
  job.accepted = { name, outsiders: current };
  return true;
}
