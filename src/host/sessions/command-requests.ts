import { isQuorateError, QuorateError, type Clock } from '../../core/index.js';
import type { CallOptions } from '../call-options.js';
import { tracesRequests } from '../traced.js';
import type { SessionAnswer } from './answer.js';
import type { Proposer } from './attempts.js';
import { Batcher, type BatcherOptions } from './batcher.js';

/** How long commands go one by one after a batch did not work, in milliseconds. */
const SINGLY_MS = 10_000;

/** Sends commands as one request. Rejects with code `no-batches` where the member takes none. */
type ProposeBatch<Result> = BatcherOptions<SessionAnswer<Result>>['proposeBatch'];

/** Sends commands that a program makes together as one request, since a request costs more than a command. */
export class CommandRequests<Result> implements Proposer<Result> {
  readonly #clock: Clock;
  readonly #batcher: Batcher<SessionAnswer<Result>>;
  #singlyUntil: number | null = null;

  constructor(route: Proposer<Result>, proposeBatch: ProposeBatch<Result>, clock: Clock) {
    this.#clock = clock;
    this.#batcher = new Batcher({
      propose: (command, options) => route.propose(command, options),
      proposeBatch: (commands) => proposeBatch(commands).catch((error: unknown) => this.#failed(error)),
    });
  }

  propose(command: Uint8Array, options?: CallOptions): Promise<SessionAnswer<Result>> {
    if (this.#singlyUntil !== null && this.#clock.now() >= this.#singlyUntil) this.#singlyUntil = null;
    const goesAlone = this.#singlyUntil !== null || tracesRequests(); // a request belongs to one trace
    return this.#batcher.propose(command, options ?? (goesAlone ? {} : undefined));
  }

  #failed(error: unknown): never {
    if (!isQuorateError(error, 'no-batches') && !isQuorateError(error, 'reply-dropped')) throw error;
    this.#singlyUntil = this.#clock.now() + SINGLY_MS;
    // Without the reason: answers that were too large together are worth asking for again.
    throw new QuorateError(error.code, error.message, { outcome: error.outcome });
  }
}
