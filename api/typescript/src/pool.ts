// Tasks that run side by side, and fail together.

export class Pool {
  readonly #running = new Set<Promise<void>>();
  readonly #failure = new AbortController();
  /** Aborts with the first failure. Tasks pass it to their requests. */
  readonly signal = this.#failure.signal;

  constructor(private readonly size: number) {}

  /** Starts a task once fewer than `size` are running. Throws if an earlier one has failed. */
  async add(task: () => Promise<void>): Promise<void> {
    while (this.#running.size >= this.size) await Promise.race(this.#running);
    this.signal.throwIfAborted();
    const running: Promise<void> = task()
      .catch((error) => this.#failure.abort(error))
      .finally(() => this.#running.delete(running));
    this.#running.add(running);
  }

  /** Waits for all tasks, and throws the first failure. */
  async finish(): Promise<void> {
    await Promise.all(this.#running);
    this.signal.throwIfAborted();
  }

  /** Aborts the tasks, and waits until they have ended. */
  async stop(): Promise<void> {
    this.#failure.abort();
    await Promise.all(this.#running);
  }
}
