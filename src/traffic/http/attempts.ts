import { isQuorateError } from '../../base/core/errors.js';
import type { Lease } from '../balancer/balancer.js';
import type { HttpRequest } from '../balancer/keys/http-request.js';
import { AttemptNodes } from '../balancer/layers/attempts.js';
import { NoAnswerError, type FailedAttempt } from './errors.js';
import { mayRepeatCall, parseErrorField } from './failed-calls.js';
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
 * What of a request may be repeated after its first attempt has failed, and what the caller is told when none succeeds.
 */
export class Attempts {
  readonly #pool: ServerPool;
  readonly #request: Repeatable;
  readonly #nodes: AttemptNodes<HttpRequest>;
  readonly #failed: FailedAttempt[] = [];
  /** Servers that got the request, and did not answer in time. */
  readonly #tooSlow = new Set<string>();
  #mayHaveHappened = false;

  /** @param deadline - when the time of the request is up, by the clock of the pool */
  constructor(pool: ServerPool, request: Repeatable, deadline: number, first: Turn, balancer = pool.balancer) {
    const { budget, maxAttempts, defaults, clock } = pool;
    this.#pool = pool;
    this.#request = request;
    this.#nodes = new AttemptNodes<HttpRequest>(balancer, request, { budget, maxAttempts, defaults, clock, deadline });
    this.#nodes.note(first.server.url);
  }

  /** How much time is left for further attempts. */
  get leftMs(): number {
    return this.#nodes.leftMs;
  }

  /**
   * An attempt has failed without an answer. Returns a server for the next one if that is safe: one that was not tried,
   * or any when there is no other; but a server that was too slow is not given the same work twice.
   *
   * @param notSent - whether it is known that the server saw nothing of it
   * @param signal - ends the wait for a free server, if the pool has a queue
   */
  afterError(
    turn: Turn,
    error: unknown,
    notSent: boolean,
    signal?: AbortSignal,
  ): Turn | undefined | Promise<Turn | undefined> {
    if (notSent) this.#nodes.unreachable.add(turn.server.url);
    this.#mayHaveHappened ||= !notSent;
    if (!notSent && isQuorateError(error, 'timeout')) this.#tooSlow.add(turn.server.url);
    this.#note(turn, error);
    if (!(notSent ? this.#request.canRepeat : isRepeatable(this.#request))) return undefined;
    if (this.#pool.queue !== undefined && this.#tooSlow.size === 0)
      return this.#another(() => this.#nodes.tryOther()) ?? this.#waitForAnother(signal);
    return this.#another(() => this.#nodes.tryOther() ?? this.#nodes.tryOther(this.#tooSlow));
  }

  /**
   * A server has answered with this status. Returns another server if it says that this one cannot answer now, and it is safe to ask
   * another. An RPC server says so by its error, others by 502, 503 or 504.
   *
   * @param errorField - the `ERROR_FIELD` of the answer
   */
  afterAnswer(turn: Turn, status: number, errorField?: string | null): Turn | undefined {
    const error = parseErrorField(errorField);
    const mayRepeat =
      error === undefined
        ? status >= 502 && status <= 504 && isRepeatable(this.#request)
        : this.#request.canRepeat && mayRepeatCall(error, isRepeatable(this.#request));
    if (!mayRepeat) return undefined;
    this.#mayHaveHappened ||= error?.outcome !== 'failed';
    this.#note(turn, error ?? new Error(`answered ${status}`));
    return this.#another(() => this.#nodes.tryOther());
  }

  /** The `ERROR_FIELD` of the last answer, as the caller gets it: an earlier attempt may have had an effect. */
  errorField(last: string): string {
    return this.#mayHaveHappened ? last.replace(/; failed$/, '; unknown') : last;
  }

  /** What the caller is told when there is no answer. Without the query, which may hold secrets. */
  error(): NoAnswerError {
    const request = `${this.#request.method} ${this.#request.url.split('?', 1)[0]}`;
    return new NoAnswerError(request, this.#failed, this.#mayHaveHappened ? 'unknown' : 'failed');
  }

  #note({ server }: Turn, error: unknown): void {
    server.lastError = error;
    this.#failed.push({ server: server.url, error });
  }

  /** Resolves with undefined if no server becomes free. The caller then gets the errors of the attempts. */
  async #waitForAnother(signal: AbortSignal | undefined): Promise<Turn | undefined> {
    if (!this.#nodes.payToWait()) return undefined;
    const picker = { pick: () => this.#nodes.pickReachable() };
    return this.#pool.acquire(this.#request, this.leftMs, signal, picker).catch(() => undefined);
  }

  #another(pick: () => Lease | undefined): Turn | undefined {
    const lease = this.#pool.isClosed ? undefined : this.#nodes.another(pick);
    return lease && this.#pool.turnOf(lease);
  }
}
