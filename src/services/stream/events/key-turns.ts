import { OverloadedError } from '../../../base/core/errors.js';
import { deferred, withLimit } from '../../../base/waiting/index.js';
import type { StreamLink } from '../log.js';

/** How many commands may wait for one key. */
const MAX_WAITING = 10_000;

/** Runs the commands for each key one after another, in the order of their calls. */
export class KeyTurns {
  readonly #link: StreamLink;
  /** Those who wait, for each key that is at work. */
  readonly #lines = new Map<string, Set<() => void>>();

  constructor(link: StreamLink) {
    this.#link = link;
  }

  /** @throws OverloadedError, TimeoutError; the reason of the signal; what the work throws */
  async run<Result>(key: string, signal: AbortSignal | undefined, work: () => Promise<Result>): Promise<Result> {
    const line = this.#lines.get(key);
    if (line === undefined) this.#lines.set(key, new Set());
    else await this.#wait(key, line, signal);
    try {
      return await work();
    } finally {
      this.#pass(key);
    }
  }

  async #wait(key: string, line: Set<() => void>, signal: AbortSignal | undefined): Promise<void> {
    const { clock, timeoutMs } = this.#link;
    if (line.size >= MAX_WAITING) throw new OverloadedError('the queue of commands for one key', MAX_WAITING);
    const { promise, resolve } = deferred();
    line.add(resolve);
    const what = `the earlier commands for the key ${JSON.stringify(key)}`;
    await withLimit({ clock, timeoutMs, signal, what, outcome: 'failed' }, () => promise).catch((error: unknown) => {
      if (!line.delete(resolve)) this.#pass(key); // its turn came at the same moment
      throw error;
    });
  }

  #pass(key: string): void {
    const line = this.#lines.get(key)!;
    const [next] = line;
    if (next === undefined) this.#lines.delete(key);
    else if (line.delete(next)) next();
  }
}
