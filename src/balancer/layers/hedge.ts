import { checkClock, checkNumber, checkOptions, type Cancel, type Clock } from '../../core/index.js';
import { isOwnFault, isSameEverywhere, type RetryBudget } from '../../resilience/index.js';
import { checkSignal, onAbort } from '../../waiting/index.js';
import type { Balancer, Lease } from '../balancer.js';
import type { HttpRequest } from '../keys/http-request.js';
import { attemptOf, AttemptNodes, isTooLate, withContext, type CookieSend, type Send } from './attempts.js';
import { budgetOf } from './budget-of.js';
import type { CookieSessions } from './sessions/cookie-sessions.js';

/** Options of {@link hedged}. */
export interface HedgeOptions {
  /** Confirms that it does no harm to send the request twice. */
  readonly idempotent: true;
  /**
   * Limits hedges and retries, for all requests to the same servers together.
   *
   * @defaultValue one for each balancer, with the defaults of `RetryBudget`
   */
  readonly budget?: RetryBudget;
  /**
   * When a second attempt is made if there is no answer yet. Choose what 95 % of the requests do not reach, so that one in
   * twenty is hedged.
   */
  readonly delayMs: number;
  /** How often a request is sent at most. @defaultValue 2 */
  readonly maxAttempts?: number;
  /** Ends all attempts when it aborts. */
  readonly signal?: AbortSignal | undefined;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/**
 * Sends a request to a server, and to another one when the first has not answered after `delayMs`, or has failed. The first
 * answer counts, and the other attempts are aborted (Dean & Barroso 2013, "The Tail at Scale"). It makes the slowest
 * requests quicker for little more load.
 *
 * Only for idempotent requests, and while not all servers are slow. Takes the same arguments as `retrying`.
 *
 * @param send - rejects when the server is at fault
 * @throws what the last attempt rejects with when all do; NoNodeError; the reason of the signal; InvalidOptionError
 */
export function hedged<Context, T>(
  balancer: Balancer<Context>,
  context: Context,
  send: Send<T>,
  options: HedgeOptions,
): Promise<T>;
export function hedged<T>(balancer: Balancer, send: Send<T>, options: HedgeOptions): Promise<T>;
export function hedged<Context, T>(
  sessions: CookieSessions<Context>,
  request: Context | Pick<HttpRequest, 'headers'>,
  send: CookieSend<T>,
  options: HedgeOptions,
): Promise<T>;
export async function hedged<Context, T>(
  balancer: Balancer<Context> | CookieSessions<Context>,
  ...call: readonly unknown[]
): Promise<T> {
  const [context, send, options] = withContext(call) as [Context, Send<T>, HedgeOptions];
  checkOptions('options', options, 'an object with a delayMs');
  const { delayMs, maxAttempts = 2, signal } = options;
  const clock = checkClock(options.clock);
  checkNumber('delayMs', delayMs, { min: 0, integer: false });
  checkNumber('maxAttempts', maxAttempts, { min: 1 });
  const nodes = new AttemptNodes(balancer as Balancer<Context>, context, send, signal);
  const budget = budgetOf(balancer, clock, options.budget);
  checkSignal(signal);
  budget.deposit();
  return new Hedge(nodes, send, { budget, delayMs, maxAttempts, signal, clock }).run();
}

/** The options, without those that are left out. */
interface Hedging {
  readonly budget: RetryBudget;
  readonly delayMs: number;
  readonly maxAttempts: number;
  readonly signal: AbortSignal | undefined;
  readonly clock: Clock;
}

/** One request. */
class Hedge<Context, T> {
  readonly #nodes: AttemptNodes<Context>;
  readonly #send: Send<T>;
  readonly #options: Hedging;
  readonly #underWay = new Set<AbortController>();
  #attempts = 0;
  #answered = false;
  #ended = false;
  #stopTimer: Cancel = () => {};
  #resolve!: (value: T) => void;
  #reject!: (error: unknown) => void;

  constructor(nodes: AttemptNodes<Context>, send: Send<T>, options: Hedging) {
    this.#nodes = nodes;
    this.#send = send;
    this.#options = options;
  }

  async run(): Promise<T> {
    const { signal } = this.#options;
    const first = await this.#nodes.acquireNext();
    if (signal?.aborted) {
      first.done({ aborted: true }); // aborted while it was served
      throw signal.reason;
    }
    const answer = new Promise<T>((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    const unwatch = signal && onAbort(signal, () => this.#end(() => this.#reject(signal.reason)));
    this.#begin(first);
    return answer.finally(unwatch);
  }

  /** The delay counts from here: what waits for a node is not helped by waiting twice. */
  #begin(lease: Lease): void {
    const { delayMs, clock } = this.#options;
    const controller = new AbortController();
    this.#underWay.add(controller);
    this.#stopTimer();
    this.#stopTimer = clock.after(delayMs, () => void this.#beginAnother(() => this.#nodes.tryUntried()));
    this.#attempt(lease, ++this.#attempts, controller.signal).then(
      (value) => {
        this.#underWay.delete(controller);
        this.#end(() => this.#resolve(value));
      },
      (error: unknown) => {
        this.#underWay.delete(controller);
        if (this.#ended || (!isSameEverywhere(error) && this.#beginAnother(() => this.#nodes.tryAny()))) return;
        if (this.#underWay.size === 0) this.#end(() => this.#reject(error));
      },
    );
  }

  /** Pays only for an attempt that has a node. */
  #beginAnother(nextNode: () => Lease | undefined): boolean {
    const { maxAttempts, budget } = this.#options;
    const lease = this.#attempts < maxAttempts && budget.balance >= 1 ? nextNode() : undefined;
    if (lease === undefined) return false;
    budget.withdraw();
    this.#begin(lease);
    return true;
  }

  async #attempt(picked: Lease, attempt: number, signal: AbortSignal): Promise<T> {
    let [failed, aborted] = [true, false];
    try {
      const value = await this.#send(picked.node, attemptOf(picked, attempt, signal));
      failed = false;
      aborted = this.#answered; // in the same moment
      this.#answered = true;
      return value;
    } catch (error) {
      aborted = isOwnFault(error);
      throw error;
    } finally {
      const late = failed && !this.#answered && isTooLate(attempt, this.#options.signal);
      aborted = !late && (aborted || signal.aborted);
      picked.done({ failed: failed && !aborted, aborted });
    }
  }

  #end(settle: () => void): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#stopTimer();
    settle();
    for (const controller of this.#underWay)
      controller.abort(new Error('another attempt has answered, or the caller gave up'));
  }
}
