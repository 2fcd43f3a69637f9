/**
 * The client side of one RPC call: picks a server, and retries or hedges the call. An error's `outcome` is `failed` if
 * the call certainly had no effect, and otherwise `unknown`.
 */
import { NoNodeError, type Balancer, type Lease } from '../../balancer/balancer.ts';
import { AttemptTracker, type RetryPlan, type Send } from '../../balancer/layers/attempts.ts';
import { Hedge } from '../../balancer/layers/hedge.ts';
import { QueueTime } from '../../balancer/layers/queue-time.ts';
import { isOwnTimeout, withCallerStack } from '../../core/caller-stack.ts';
import type { RetryBudget } from '../../core/calls/retry-budget.ts';
import { isCallersMistake } from '../../core/calls/verdict.ts';
import type { Clock } from '../../core/clock.ts';
import { meaningOf } from '../../core/error-meaning.ts';
import { isQuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { withUnknownOutcome } from '../../core/outcome.ts';
import { retryAfterOf } from '../../core/reason.ts';
import type { Warner } from '../../core/report.ts';
import type { Waiter } from '../../host/requests/request.ts';
import { isApplicationError, mayRepeatCall } from '../http/failed-calls.ts';
import { markCallError } from './errors.ts';
import type { OutgoingCall } from './outgoing-call.ts';

/**
 * A balancer of any kind for an RPC client. The client passes the call's `key` option to the balancer as the context of
 * each pick.
 */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- most take no context, others take a string
export type AnyBalancer = Balancer<any>;

/** One attempt of a call. */
export interface Attempt {
  /** The server that this attempt goes to. */
  readonly to: NodeId;
  readonly input: unknown;
  readonly call: OutgoingCall;
  /** The time left for the call, in milliseconds; may be `Infinity`. */
  readonly leftMs: number;
  readonly signal: AbortSignal | undefined;
}

/**
 * Sends an attempt to its server. Both methods may throw synchronously. An error has the outcome `failed` only if the
 * attempt had no effect.
 */
export interface AttemptSender {
  /** Resolves with the output. */
  request(attempt: Attempt): Promise<unknown>;
  /** A promise-free fast path for first attempts. Returns `false` if the caller must use `request` instead. */
  begin?(attempt: Attempt, waiter: Waiter): boolean;
  /** Whether an attempt failed because the local send queue was full. No server saw it, so it is not counted. */
  isQueueFull?(error: unknown): boolean;
}

/** The settings that all calls of a client share. */
export interface AttemptsOptions {
  readonly sender: AttemptSender;
  readonly balancer: AnyBalancer;
  readonly budget: RetryBudget;
  readonly clock: Clock;
  readonly random: () => number;
  readonly maxAttempts: number;
  /** When an idempotent call is also sent to a second server; `undefined` for never. */
  readonly hedgeMs: number | undefined;
  /** Aborts when the sender closes. */
  readonly closed?: AbortSignal;
  /** Called when no server could be picked. */
  readonly onNoServer: () => void;
  /** Receives the result of each attempt, by server. */
  readonly health?: { succeeded(server: NodeId): void; failed(server: NodeId): void } | undefined;
  readonly warner: Warner;
}

/** How long a call without a timeout waits for a server. */
const SERVER_WAIT_MS = 5000;

/** The longest timeout that can be sent: 285,000 years. */
const MAX_TIMEOUT_MS = Number.MAX_SAFE_INTEGER;

/**
 * The minimum timeout of an attempt. Without it, the timeout could be negative if the deadline passed just after it was
 * checked.
 */
export const MIN_TIMEOUT_MS = 1;

/** The backoff after every server has been tried. */
const BACKOFF = { backoffMs: 10, maxBackoffMs: 500 };

/**
 * Sends one RPC call, with retries and hedging. Most calls succeed at once, and each extra promise or closure
 * measurably lowers throughput. So this object is itself the callback (`Waiter`) of the first attempt, and retry state
 * is created only after a failure. A streaming call is not retried once it is committed to a server (`call.isTaken`).
 */
export class Attempts implements Waiter {
  readonly #options: AttemptsOptions;
  readonly #input: unknown;
  readonly #call: OutgoingCall;
  readonly #start: number;
  /** The lease of the first attempt. */
  #lease: Lease | undefined;
  #queueTime: QueueTime | undefined;
  #settle!: (output: unknown) => void;
  /** Created when the call is hedged or retried. */
  #tracker: AttemptTracker<unknown> | undefined;
  /** The earliest time for a retry, from the servers' retry-after hints. */
  #notBefore = 0;

  constructor(options: AttemptsOptions, input: unknown, call: OutgoingCall) {
    this.#options = options;
    this.#input = input;
    this.#call = call;
    this.#start = options.clock.now();
  }

  /** Resolves with the output of the call. */
  send(): Promise<unknown> {
    const { budget, hedgeMs, balancer } = this.#options;
    const call = this.#call;
    budget.deposit();
    if (hedgeMs !== undefined && call.idempotent && call.stream === 'none')
      return this.#withOutcome(this.#hedge(hedgeMs));
    const output = new Promise((resolve) => (this.#settle = resolve));
    try {
      if (balancer.acquire === undefined) this.#sendFirst(balancer.pick(call.key), call.timeoutMs);
      else this.#sendQueued().catch((error: unknown) => this.reject(error));
    } catch (error) {
      this.reject(error);
    }
    return output;
  }

  /** Waits for a server that is not full. */
  async #sendQueued(): Promise<void> {
    const { key, timeoutMs, signal } = this.#call;
    const limit = timeoutMs === Infinity ? { signal } : { timeoutMs: toWireTimeout(timeoutMs), signal };
    this.#queueTime = new QueueTime(this.#options.clock);
    const lease = await this.#queueTime.measure(this.#options.balancer.acquire!(key, limit));
    this.#sendFirst(lease, this.#remainingMs);
  }

  #sendFirst(lease: Lease, remainingMs: number): void {
    const { sender } = this.#options;
    const attempt = this.#attemptOn(lease.node, this.#call.signal, remainingMs);
    this.#lease = lease;
    if (sender.begin?.(attempt, this) === true) return;
    sender.request(attempt).then(this.resolve.bind(this), this.reject.bind(this));
  }

  resolve(output: unknown): void {
    try {
      this.#lease!.done();
      this.#options.health?.succeeded(this.#lease!.node);
      this.#settle(output);
    } catch (error) {
      this.#settle(Promise.reject(error)); // a balancer's error must not propagate into the transport
    }
  }

  /**
   * Handles the failure of the first attempt. The retry starts in a microtask, so that if the server was lost, all
   * transport listeners learn that before the next server is picked.
   */
  reject(error: unknown): void {
    const retry = (): Promise<unknown> => {
      const tracker = this.#createTracker(this.#options.maxAttempts);
      if (this.#lease !== undefined) {
        tracker.recordAttempt(this.#lease.node);
        tracker.recordFailure(this.#lease, error);
        this.#recordFailure(this.#lease.node, error);
      }
      return this.#withOutcome(tracker.run(this.#retryPlan(), { error }));
    };
    this.#settle(Promise.resolve().then(retry));
  }

  async #hedge(delayMs: number): Promise<unknown> {
    const tracker = this.#createTracker(Math.max(2, this.#options.maxAttempts));
    const send: Send<unknown> = (node, { signal }) => this.#attempt(node, signal);
    const mayRetry = (lastError: unknown): boolean =>
      !wasNotAccepted(lastError) && !isCallersMistake(lastError) && !isQuorateError(lastError, 'closed');
    const mayRetrySameServer = (lastError: unknown): boolean => retryAfterOf(lastError) === undefined;
    for (let lease: Lease | undefined; ;) {
      try {
        return await new Hedge(tracker, {
          send,
          delayMs,
          maxAttempts: 2,
          mayRetry,
          mayRetrySameServer,
        }).run(lease);
      } catch (error) {
        if (!wasNotAccepted(error)) return tracker.run(this.#retryPlan(), { error });
        // No server accepted the call, so pick another server and start again, still with hedging.
        lease = await tracker.acquireRetry(error, this.#retryPlan());
      }
    }
  }

  /** How the call is retried after an error, where that is safe. */
  #retryPlan(): RetryPlan<unknown> {
    const { clock, random, closed, onNoServer: onNoneLeft } = this.#options;
    const call = this.#call;
    const send = ({ node }: Lease): Promise<unknown> => this.#attempt(node, call.signal);
    const mayRetry = (lastError: unknown): boolean => this.#mayRepeat(lastError);
    const requestedDelayMs = (): number => Math.max(0, this.#notBefore - clock.now());
    return { ...BACKOFF, send, mayRetry, random, closed, onNoneLeft, requestedDelayMs };
  }

  /** Rethrows the last error, with an outcome that reflects all attempts. */
  async #withOutcome(output: Promise<unknown>): Promise<unknown> {
    const call = this.#call;
    try {
      return await output;
    } catch (lastError) {
      const error = lastError instanceof NoNodeError && lastError.nodes === 0 ? noServersError(call) : lastError;
      markCallError(error);
      if (isOwnTimeout(error, call.signal)) withCallerStack(error);
      throw this.#tracker!.mayBeDone && error !== call.signal?.reason ? withUnknownOutcome(error) : error;
    }
  }

  async #attempt(to: NodeId, signal: AbortSignal | undefined): Promise<unknown> {
    try {
      const output = await this.#options.sender.request(this.#attemptOn(to, signal, this.#remainingMs));
      this.#options.health?.succeeded(to);
      return output;
    } catch (error) {
      this.#recordFailure(to, error);
      throw error;
    }
  }

  #recordFailure(server: NodeId, error: unknown): void {
    if (isServerFault(error)) this.#options.health?.failed(server);
    this.#notBefore = Math.max(this.#notBefore, this.#options.clock.now() + (retryAfterOf(error) ?? 0));
  }

  #mayRepeat(error: unknown): boolean {
    return !this.#call.isTaken && mayRepeatCall(error, this.#call.idempotent);
  }

  #createTracker(maxAttempts: number): AttemptTracker<unknown> {
    const { balancer, budget, clock, sender } = this.#options;
    const { key, timeoutMs, signal } = this.#call;
    const deadline = timeoutMs === Infinity ? clock.now() + SERVER_WAIT_MS : this.#start + timeoutMs;
    const rules = {
      budget,
      maxAttempts,
      clock,
      signal,
      deadline,
      queueTime: this.#queueTime,
      isAnswer: isApplicationError,
      wasNeverStarted: (error: unknown) => wasNotAccepted(error) || sender.isQueueFull?.(error) === true,
    };
    return (this.#tracker = new AttemptTracker<unknown>(balancer, key, rules));
  }

  get #remainingMs(): number {
    return Math.max(MIN_TIMEOUT_MS, this.#start + this.#call.timeoutMs - this.#options.clock.now());
  }

  #attemptOn(to: NodeId, signal: AbortSignal | undefined, remainingMs: number): Attempt {
    return { to, input: this.#input, call: this.#call, leftMs: remainingMs, signal };
  }
}

/** Rounds and caps a timeout so that it can be sent. */
export function toWireTimeout(remainingMs: number): number {
  return Math.min(Math.ceil(remainingMs), MAX_TIMEOUT_MS);
}

function noServersError({ service }: OutgoingCall): NoNodeError {
  const remedy =
    'check the option servers: the name in registry.endpoints(name) must be one that a server has registered';
  return new NoNodeError(0, `the service ${service} has no servers; ${remedy}`);
}

/**
 * Whether an error counts against a server's health: the server accepted the call and then failed it. Timeouts and
 * overload do not count, because ejecting a busy server would overload the others.
 */
function isServerFault(error: unknown): boolean {
  if (isQuorateError(error, 'timeout') || isQuorateError(error, 'overloaded')) return false;
  return !isApplicationError(error) && !wasNotAccepted(error) && !isQuorateError(error, 'connection-lost');
}

/** Whether the call never reached a handler, and so can be sent to any other server. */
function wasNotAccepted(error: unknown): boolean {
  return isQuorateError(error) && error.outcome === 'failed' && meaningOf(error).kind === 'not-taken';
}
