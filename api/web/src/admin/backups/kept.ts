// Which backups a schedule keeps. It follows `Retention::select` of the server.

import { DAY_MS } from '../../forms/retentionEffects';

export const KEEP_DEFAULTS = { keep_last: 3, keep_daily: 7, keep_weekly: 4, keep_monthly: 6 };

export type Keep = typeof KEEP_DEFAULTS;

const dayOf = (time: number) => Math.floor(time / DAY_MS);

/** `times` are those of the backups, newest first. Periods are in UTC. */
function selectKept(times: number[], keep: Keep): number[] {
  const newestOf = (count: number, periodOf: (time: number) => unknown) => {
    const seen = new Set();
    return times
      .filter((time) => !seen.has(periodOf(time)) && seen.add(periodOf(time)))
      .slice(0, count);
  };
  return [
    ...times.slice(0, keep.keep_last),
    ...newestOf(keep.keep_daily, dayOf),
    // Day 0 was a Thursday.
    ...newestOf(keep.keep_weekly, (time) => Math.floor((dayOf(time) + 3) / 7)),
    ...newestOf(keep.keep_monthly, (time) => new Date(time).toISOString().slice(0, 7)),
  ];
}

/** Whether `next` deletes a backup that `old` keeps. */
export function keepsFewer(times: number[], old: Keep, next: Keep): boolean {
  const kept = new Set(selectKept(times, next));
  return selectKept(times, old).some((time) => !kept.has(time));
}
