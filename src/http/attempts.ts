import type { HttpRequest } from '../balancer/index.js';
import { isQuorateError, isShortage } from '../core/index.js';
import { NoAnswerError, wasNotConnected, type FailedAttempt } from './errors.js';
import type { ServerPool } from './server-pool.js';
import type { Turn } from './server.js';

/** Methods that do the same when they are done twice (RFC 9110, section 9.2.2). */
const IDEMPOTENT: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE']);

/** What must be known of a request to repeat it. */
export interface Repeatable extends HttpRequest {
  readonly url: string;
  /** In capitals. */
  readonly method: string;
  /** Whether all of it can be sent again. */
  readonly canRepeat: boolean;
}

/** Whether a request can be sent again although a server may have done what it asks. */
export function isRepeatable({ canRepeat, method }: Repeatable): boolean {
  return canRepeat && IDEMPOTENT.has(method);
}

/**
 * The attempts of a request of which the first has failed: whether there is another one, on which server, and what is said when none
 * has succeeded.
 */
export class Attempts {
  readonly #pool: ServerPool;
  readonly #request: Repeatable;
  readonly #until: number;
  readonly #failed: FailedAttempt[] = [];
  #mayHaveHappened = false;

  /** @param until - when the time of the request is up, by the clock of the pool */
  constructor(pool: ServerPool, request: Repeatable, until: number) {
    this.#pool = pool;
    this.#request = request;
    this.#until = until;
  }

  /** How much time is left for further attempts. */
  get leftMs(): number {
    return Math.max(0, this.#until - this.#pool.clock.now());
  }

  /**
   * An attempt has failed without an answer. Returns a server for the next one if that is safe and the budget allows it: one that was
   * not tried, or any when there is no other; but a server that was too slow is not given the same work twice.
   */
  afterError(turn: Turn, error: unknown): Turn | undefined {
    const notSent = wasNotConnected(error, turn.server.url) || isShortage(error);
    this.#mayHaveHappened ||= !notSent;
    this.#note(turn, error);
    if (!(notSent ? this.#request.canRepeat : isRepeatable(this.#request)) || !this.#mayTryAgain()) return undefined;
    const tooSlow = this.#failed.filter((one) => isQuorateError(one.error, 'timeout'));
    return this.#other(this.#failed) ?? this.#other(tooSlow);
  }

  /**
   * A server has answered with this status. Returns another server if it says that this one cannot answer now (502, 503, 504), and it
   * is safe to ask another.
   */
  afterAnswer(turn: Turn, status: number): Turn | undefined {
    if (status < 502 || status > 504 || !isRepeatable(this.#request)) return undefined;
    this.#mayHaveHappened = true;
    this.#note(turn, new Error(`answered ${status}`));
    return this.#mayTryAgain() ? this.#other(this.#failed) : undefined;
  }

  /** What the caller is told when there is no answer. */
  error(): NoAnswerError {
    const request = `${this.#request.method} ${this.#request.url}`;
    return new NoAnswerError(request, this.#failed, this.#mayHaveHappened ? 'unknown' : 'failed');
  }

  #note({ server }: Turn, error: unknown): void {
    server.lastError = error;
    this.#failed.push({ server: server.url, error });
  }

  #mayTryAgain(): boolean {
    const { maxAttempts, budget } = this.#pool;
    return this.#failed.length < maxAttempts && this.leftMs > 0 && budget.withdraw();
  }

  #other(than: readonly FailedAttempt[]): Turn | undefined {
    return this.#pool.pickOther(this.#request, new Set(than.map(({ server }) => server)));
  }
}
