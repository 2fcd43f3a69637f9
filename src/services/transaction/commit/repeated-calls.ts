import type { Clock } from '../../../base/core/clock.js';
import { reasonOf } from '../../../base/core/reason.js';
import { retryForever } from '../../../base/waiting/index.js';
import type { CommitCommand } from './protocol.js';

/** Gives the result of a call to the machine. */
export type Answer = (command: CommitCommand) => void;

/** Reports that something failed: the message says what, and `cause` is the error. */
export type ReportProblem = (transaction: string | null, error: Error) => void;

const BACK_OFF = { backoffMs: 100, maxBackoffMs: 10_000 };

/** An error that says what failed. */
export function problemOf(what: string, cause: unknown): Error {
  return new Error(`${what}: ${reasonOf(cause)}`, { cause });
}

/** Calls that a node repeats in the background after any error, until they succeed or the node closes. */
export class RepeatedCalls {
  readonly #clock: Clock;
  readonly #closing = new AbortController();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Never rejects. @param what - begins the message of each error */
  async run(what: string, call: () => Promise<void>, failed: (error: Error, attempts: number) => void): Promise<void> {
    const { signal } = this.#closing;
    let attempts = 0;
    const attempt = async (): Promise<void> => {
      try {
        if (!signal.aborted) await call();
      } catch (cause) {
        throw problemOf(what, cause); // also for `closed`: the user's own resource may be opened again
      }
    };
    const report = (error: unknown): void => failed(error as Error, ++attempts);
    await retryForever({ ...BACK_OFF, clock: this.#clock, signal }, attempt, report).catch(() => {}); // it was closed
  }

  /** Repeats nothing from now on. A call that is under way ends, and its answer counts for nothing. */
  close(): void {
    this.#closing.abort();
  }
}
