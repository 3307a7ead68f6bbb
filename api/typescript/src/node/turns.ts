// Keeps the event loop responsive between synchronous file calls.
//
// An asynchronous call costs several times the CPU time of opening or reading a small file, so
// those calls are synchronous. Calls that wait for the drive, such as `fsync`, are not.
import { setImmediate } from 'node:timers/promises';

const TURN_MS = 10;

let turnEnd = 0;

/** Lets other work run, unless that has happened in the last few milliseconds. */
export async function giveWay(): Promise<void> {
  if (performance.now() < turnEnd) return;
  await setImmediate();
  turnEnd = performance.now() + TURN_MS;
}
