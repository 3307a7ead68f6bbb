// Merges two edits of one text by line. The `diff` package finds each side's changes.
import { diffArrays } from 'diff';

export type Side = 'current' | 'other';
/** What to keep where both sides changed the same lines. */
export type Choice = Side | 'both';

export type Region =
  | { kind: 'same'; lines: string[] }
  | { kind: Side; lines: string[]; removed: string[] }
  | { kind: 'overlap'; current: string[]; other: string[] };

/** Replaces the base's lines from `start` up to `end`. */
interface Hunk {
  side: Side;
  start: number;
  end: number;
  lines: string[];
}

/** A side that changes more lines than this counts as one change, which bounds the time. */
const EDITS_MAX = 4000;

function hunksOf(base: string[], edited: string[], side: Side): Hunk[] {
  const changes = diffArrays(base, edited, { maxEditLength: EDITS_MAX });
  if (!changes) return [{ side, start: 0, end: base.length, lines: edited }];
  const hunks: Hunk[] = [];
  let at = 0;
  for (const { added, removed, value } of changes) {
    const start = at;
    if (!added) at += value.length;
    if (!added && !removed) continue;
    const last = hunks.at(-1);
    const hunk = last?.end === start ? last : { side, start, end: at, lines: [] };
    if (hunk !== last) hunks.push(hunk);
    hunk.end = at;
    if (added) hunk.lines = value;
  }
  return hunks;
}

/**
 * Changes to neighbouring lines do not overlap, unless their order is open or both add the same
 * line, which would then appear twice.
 */
function overlaps(earlier: Hunk, later: Hunk): boolean {
  if (later.start !== earlier.end) return later.start < earlier.end;
  if (earlier.start === later.end) return true;
  const added = new Set(earlier.lines);
  return later.lines.some((line) => line.trim() !== '' && added.has(line));
}

function groupOverlapping(hunks: Hunk[]): Hunk[][] {
  const groups: Hunk[][] = [];
  let furthest: Hunk | undefined;
  for (const hunk of hunks.sort((one, two) => one.start - two.start || one.end - two.end)) {
    if (furthest && overlaps(furthest, hunk)) groups.at(-1)?.push(hunk);
    else groups.push([hunk]);
    if (!furthest || hunk.end >= furthest.end) furthest = hunk;
  }
  return groups;
}

/** Returns what the hunks make of the base's lines from `start` up to `end`. */
function applyHunks(base: string[], hunks: Hunk[], start: number, end: number): string[] {
  const parts = hunks.flatMap((hunk, at) => [
    base.slice(hunks[at - 1]?.end ?? start, hunk.start),
    hunk.lines,
  ]);
  return [...parts, base.slice(hunks.at(-1)?.end ?? start, end)].flat();
}

/** Splits the merged text into regions. Lines end in "\n" in all three texts. */
export function mergeLines(baseText: string, currentText: string, otherText: string): Region[] {
  const base = baseText.split('\n');
  const hunks = [
    ...hunksOf(base, currentText.split('\n'), 'current'),
    ...hunksOf(base, otherText.split('\n'), 'other'),
  ];
  const regions: Region[] = [];
  let done = 0;
  for (const group of groupOverlapping(hunks)) {
    const start = Math.min(...group.map((hunk) => hunk.start));
    const end = Math.max(...group.map((hunk) => hunk.end));
    if (start > done) regions.push({ kind: 'same', lines: base.slice(done, start) });
    done = end;
    const of = (side: Side) => group.filter((hunk) => hunk.side === side);
    const current = applyHunks(base, of('current'), start, end);
    const other = applyHunks(base, of('other'), start, end);
    const removed = base.slice(start, end);
    const isAgreed =
      current.length === other.length && current.every((line, at) => line === other[at]);
    if (of('current').length === 0) regions.push({ kind: 'other', lines: other, removed });
    else if (of('other').length === 0 || isAgreed)
      regions.push({ kind: 'current', lines: current, removed });
    else regions.push({ kind: 'overlap', current, other });
  }
  if (done < base.length) regions.push({ kind: 'same', lines: base.slice(done) });
  return regions;
}

/** Returns the merged text, unless an overlap lacks a choice. Choices are by region. */
export function joinRegions(
  regions: Region[],
  choices: Partial<Record<number, Choice>>,
): string | undefined {
  const parts: string[][] = [];
  for (const [at, region] of regions.entries()) {
    const choice = choices[at];
    if (region.kind !== 'overlap') parts.push(region.lines);
    else if (choice === 'both') parts.push(region.current, region.other);
    else if (choice) parts.push(region[choice]);
    else return undefined;
  }
  return parts.flat().join('\n');
}
