import type { Clock } from '../../../core/clock.ts';
import { reasonOf } from '../../../core/reason.ts';
import { retryForever, Lifetime } from '../../../core/waiting/index.ts';
import type { CommitCommand } from './protocol.ts';

/** Passes the result of a call to the state machine of the commit protocol. */
export type SubmitCommand = (command: CommitCommand) => void;

/** Reports a failure. The error's message names the operation, and its `cause` is the original error. */
export type ReportProblem = (transaction: string | null, error: Error) => void;

const BACK_OFF = { backoffMs: 100, maxBackoffMs: 10_000 };

/** Wraps an error with a description of the failed operation. */
export function wrapError(description: string, cause: unknown): Error {
  return new Error(`${description}: ${reasonOf(cause)}`, { cause });
}

/** Retries calls in the background after any error, until they succeed or the node closes. */
export class BackgroundRetries {
  readonly #clock: Clock;
  readonly #lifetime = new Lifetime('the node');

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Retries `call` until it succeeds. Never rejects.
   *
   * @param description - the prefix of each error message
   */
  async run(
    description: string,
    call: () => Promise<void>,
    onFailure: (error: Error, attempts: number) => void,
  ): Promise<void> {
    const { signal } = this.#lifetime;
    let attempts = 0;
    const attempt = async (): Promise<void> => {
      try {
        if (!signal.aborted) await call();
      } catch (cause) {
        throw wrapError(description, cause); // retry `closed` errors too: the user's resource may be reopened
      }
    };
    const report = (error: unknown): void => onFailure(error as Error, ++attempts);
    // The retry loop rejects only when the node closes, so the rejection is ignored.
    await retryForever({ ...BACK_OFF, clock: this.#clock, signal }, attempt, report).catch(() => {});
  }

  /** Stops all retries. A call in flight runs to completion, but its result is ignored. */
  close(): void {
    void this.#lifetime.close();
  }
}
