import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import { expect, test } from 'vitest';

import { eitherSignal } from '../src/signals.js';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

function combine() {
  const timeout = AbortSignal.timeout(60_000);
  const inner = eitherSignal(new AbortController().signal, timeout);
  const outer = eitherSignal(inner, new AbortController().signal);
  return { outer, timeout: new WeakRef(timeout) };
}

test('a combined signal keeps a timeout that nothing else refers to', async () => {
  const { outer, timeout } = combine();
  await setImmediate();
  collectGarbage();
  expect(timeout.deref()).toBeDefined();
  expect(outer?.aborted).toBe(false);
});

test('a source does not keep the signals that were combined from it', async () => {
  const lasting = new AbortController();
  const combined = new WeakRef(eitherSignal(lasting.signal, new AbortController().signal) ?? {});
  await setImmediate();
  collectGarbage();
  expect(combined.deref()).toBeUndefined();
  expect(lasting.signal.aborted).toBe(false);
});
