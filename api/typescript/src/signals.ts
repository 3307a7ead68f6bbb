// Waiting that an `AbortSignal` can end.

let listeners: WeakMap<AbortSignal, Set<() => void>> | undefined;

/**
 * Calls `listener` when the signal aborts, or now if it has, and returns a function that undoes
 * this. A signal gets one event listener, because Node.js 20 warns about more than ten.
 */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal?.aborted) listener();
  if (!signal || signal.aborted) return () => {};
  listeners ??= new WeakMap();
  const all = listeners.get(signal) ?? new Set();
  if (!listeners.has(signal)) {
    listeners.set(signal, all);
    signal.addEventListener('abort', () => all.forEach((each) => each()), { once: true });
  }
  all.add(listener);
  return () => void all.delete(listener);
}

/** Stops waiting for `work` when the signal aborts. The work itself continues. */
export function abortable<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (!signal) return work;
  return new Promise((resolve, reject) => {
    const stop = onAbort(signal, () => reject(signal.reason as Error));
    work.finally(stop).then(resolve, reject);
  });
}

export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  let timer: ReturnType<typeof setTimeout>;
  const elapsed = new Promise<void>((resolve) => (timer = setTimeout(resolve, ms)));
  return abortable(elapsed, signal).finally(() => clearTimeout(timer));
}

let sources: WeakMap<AbortSignal, AbortSignal[]> | undefined;

/**
 * Returns a signal that aborts with the first of two. It keeps them alive: Node.js holds the
 * sources of `AbortSignal.any` only weakly, and a timeout that is collected never fires.
 */
export function eitherSignal(a?: AbortSignal, b?: AbortSignal): AbortSignal | undefined {
  if (!a || !b || a === b) return a ?? b;
  const either = AbortSignal.any([a, b]);
  (sources ??= new WeakMap()).set(either, [a, b]);
  return either;
}
