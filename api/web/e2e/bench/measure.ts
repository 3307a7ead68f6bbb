// Measures wall time and CPU time, and prints them as rows. It reads /proc, so it needs Linux.
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

import type { Browser } from '@playwright/test';

import type { NodeOptions, ServerNode } from '../support/node';

/** In seconds. */
export interface Cost {
  wall: number;
  server: number;
  browser: number;
  /** Programs that the action ran to their end, such as `scaidrive`. */
  commands: number;
  /** The CPU time of all three. */
  cpu: number;
}

/** Indexing would add the same work to every row, and hide their differences. */
export const WITHOUT_SEARCH: NodeOptions = { env: { SCAIDRIVE_SEARCH_ENABLED: 'false' } };

const TICKS_PER_SECOND = 100;
/** The server counts as idle if it uses less than a tenth of such a pause. */
const PAUSE_SECONDS = 0.25;
const PAUSES_MAX = 120;

/** Returns the CPU time of a process, and that of its children which have ended. */
async function processTimes(pid: number | undefined): Promise<{ own: number; children: number }> {
  const stat = await readFile(`/proc/${pid}/stat`, 'utf8');
  // The program's name may contain spaces.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const sum = (at: number) => (Number(fields[at]) + Number(fields[at + 1])) / TICKS_PER_SECOND;
  return { own: sum(11), children: sum(13) };
}

async function serverTime(node: ServerNode): Promise<number> {
  const { own, children } = await processTimes(node.pid);
  return own + children;
}

/** Returns the server's CPU time once it has finished the work that follows a request. */
async function idleServerTime(node: ServerNode): Promise<number> {
  let time = await serverTime(node);
  for (let pauses = 0; pauses < PAUSES_MAX; pauses++) {
    const before = time;
    await sleep(PAUSE_SECONDS * 1000);
    time = await serverTime(node);
    if (time - before < PAUSE_SECONDS / 10) break;
  }
  return time;
}

async function browserTimes(browser: Browser | undefined): Promise<Map<number, number>> {
  const session = await browser?.newBrowserCDPSession();
  const processes = (await session?.send('SystemInfo.getProcessInfo'))?.processInfo ?? [];
  await session?.detach();
  return new Map(processes.map(({ id, cpuTime }) => [id, cpuTime]));
}

/** Runs an action and returns its cost. This process's own CPU time is not counted. */
export async function measure(
  { node, browser }: { node: ServerNode; browser?: Browser },
  action: () => Promise<unknown>,
): Promise<Cost> {
  const serverBefore = await idleServerTime(node);
  const browserBefore = await browserTimes(browser);
  const commandsBefore = (await processTimes(process.pid)).children;
  const start = performance.now();
  await action();
  const wall = (performance.now() - start) / 1000;
  const commands = (await processTimes(process.pid)).children - commandsBefore;
  let inBrowser = 0;
  for (const [id, time] of await browserTimes(browser))
    inBrowser += time - (browserBefore.get(id) ?? 0);
  const server = (await idleServerTime(node)) - serverBefore;
  return { wall, server, browser: inBrowser, commands, cpu: server + inBrowser + commands };
}

/** Prints a row of a Markdown table, with the ratios to a baseline if there is one. */
export function printRow(name: string, cost: Cost, baseline?: Cost, note?: string): void {
  const figure = (key: keyof Cost) =>
    `${key} ${cost[key].toFixed(2)} s` +
    (baseline && ['wall', 'cpu'].includes(key)
      ? ` (${(cost[key] / baseline[key]).toFixed(1)} x)`
      : '');
  const figures = (['wall', 'cpu', 'server', 'browser', 'commands'] as const).map(figure);
  console.log(`| ${[name, ...figures, ...(note ? [note] : [])].join(' | ')} |`);
}

/** Returns the numbers in an environment variable, such as `2000,20000`. */
export function sizesFrom(variable: string, defaults: number[]): number[] {
  return process.env[variable]?.split(',').map(Number) ?? defaults;
}
