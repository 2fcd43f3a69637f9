import { NoNodeError, type Balancer, type Lease, type RequestResult } from '../balancer/index.js';
import { hedged, pickExcept, type RetryBudget, type Send } from '../balancer/layers.js';
import { isQuorateError, type Clock, type NodeId } from '../core/index.js';
import { tracesRequests, type ChannelRequests, type Waiter } from '../host/internal.js';
import { holdProcess, pauseInBackground } from '../waiting/index.js';
import { decodeOutput, encodeValue } from './coded-values.js';
import { streamsInput, streamsOutput } from './contract.js';
import type { Endpoint } from './endpoint.js';
import { noteCallError } from './errors.js';
import type { Agreed, Negotiation } from './negotiation.js';
import type { OutgoingCall } from './outgoing-call.js';
import type { CallBody } from './wire.js';

/** A balancer of any kind; the key of the call is its context. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- most take no context, others a text
export type AnyBalancer = Balancer<any>;

/** What {@link Attempts} work with. */
export interface AttemptsOptions {
  readonly endpoint: Endpoint;
  readonly balancer: AnyBalancer;
  readonly budget: RetryBudget;
  readonly clock: Clock;
  readonly random: () => number;
  readonly maxAttempts: number;
  /** When an idempotent call is also sent to a second server; `undefined` for never. */
  readonly hedgeMs: number | undefined;
  /** Finds how values are written; `undefined` when all go as MessagePack. */
  readonly negotiation: Negotiation | undefined;
  /** No server could be picked. */
  readonly onNoServer: () => void;
}

/** The call never reached a handler, so that it can go anywhere else: such attempts do not count. */
const NOT_TAKEN: readonly string[] = ['no-node', 'unreachable', 'not-served', 'draining'];

/** Another server may do better. */
const WORTH_REPEATING: readonly string[] = ['overloaded', 'unavailable', 'unknown-method', 'connection-lost'];

/** What says something of the health of a server, and not of the call. */
const FAULTS: readonly string[] = [...NOT_TAKEN, ...WORTH_REPEATING, 'timeout', 'internal', 'reply-dropped'];

/** How long a stream without a time limit waits for a server. */
const START_MS = 5000;

/** The longest time limit that can be sent: 285,000 years. */
const FOR_EVER_MS = Number.MAX_SAFE_INTEGER;

/** What an attempt gets that begins in the last moment: time passes between two looks at the clock. */
const LEAST_MS = 1;

const MIN_PAUSE_MS = 10;
const MAX_PAUSE_MS = 500;

/** Sends calls to servers, each to another one as long as it has no answer and that is safe. */
export class Attempts {
  readonly #options: AttemptsOptions;

  constructor(options: AttemptsOptions) {
    this.#options = options;
  }

  /** Resolves with the output of a call. */
  readonly send = (input: unknown, call: OutgoingCall): Promise<unknown> => {
    const { clock, budget, hedgeMs, balancer } = this.#options;
    const start = clock.now();
    budget.deposit();
    if (hedgeMs !== undefined && call.idempotent && call.stream === 'none') {
      return this.#hedge(input, call, hedgeMs).catch((error: unknown) => this.repeat(error, input, call, start));
    }
    if (balancer.acquire !== undefined) return this.#sendInTurn(input, call, start);
    try {
      return this.attempt(balancer.pick(call.key), input, call, call.timeoutMs, start);
    } catch (error) {
      return this.repeat(error, input, call, start);
    }
  };

  /** Waits for a server that is not full. */
  async #sendInTurn(input: unknown, call: OutgoingCall, start: number): Promise<unknown> {
    const { balancer, clock } = this.#options;
    const { key, timeoutMs, signal } = call;
    let lease: Lease;
    try {
      lease = await balancer.acquire!(key, timeoutMs === Infinity ? { signal } : { timeoutMs, signal });
    } catch (error) {
      return this.repeat(error, input, call, start);
    }
    return this.attempt(lease, input, call, Math.max(LEAST_MS, start + timeoutMs - clock.now()), start);
  }

  /**
   * Has one server answer.
   *
   * @param start - when the call began, if it is to be repeated where that is safe
   */
  attempt(lease: Lease, input: unknown, call: OutgoingCall, timeoutMs: number, start?: number): Promise<unknown> {
    const { endpoint, negotiation } = this.#options;
    const attempt = new Attempt(this, lease, input, call, start);
    try {
      if (call.stream === 'none' && negotiation === undefined && !tracesRequests()) {
        attempt.send(endpoint.requests, wholeMs(timeoutMs));
      } else attempt.follow(this.#request(lease.node, input, call, timeoutMs, call.signal));
    } catch (error) {
      lease.done({ aborted: true }); // the call is wrong, and was not sent
      throw error;
    }
    return attempt.output;
  }

  /** Goes on after the first attempt has failed, where that is safe. */
  async repeat(error: unknown, input: unknown, call: OutgoingCall, start: number, node?: NodeId): Promise<unknown> {
    try {
      if (!isWorthRepeating(error, call)) throw error;
      return await new Repetition(this, this.#options, call, start).run(input, error, node);
    } catch (last) {
      const told = last instanceof NoNodeError && last.nodes === 0 ? noServers(call) : last;
      noteCallError(told);
      throw told;
    }
  }

  #hedge(input: unknown, call: OutgoingCall, delayMs: number): Promise<unknown> {
    const { balancer, budget, clock } = this.#options;
    const deadline = clock.now() + call.timeoutMs;
    const send: Send<unknown> = (node, { signal }) =>
      this.#request(node, input, call, Math.max(LEAST_MS, deadline - clock.now()), signal);
    const options = { idempotent: true, delayMs, budget, clock, ...(call.signal && { signal: call.signal }) } as const;
    return hedged(balancer, call.key, send, options);
  }

  #request(
    to: NodeId,
    input: unknown,
    call: OutgoingCall,
    leftMs: number,
    signal: AbortSignal | undefined,
  ): Promise<unknown> {
    const { negotiation, clock } = this.#options;
    const agreed = negotiation?.choose(to, call);
    if (agreed === undefined) return this.#sendTo(to, input, call, leftMs, signal);
    const start = clock.now();
    return this.#sendTo(to, input, call, leftMs, signal, agreed).catch((error: unknown) => {
      if (!negotiation!.isRefusal(error, to, call, agreed)) throw error;
      return this.#request(to, input, call, Math.max(LEAST_MS, leftMs - (clock.now() - start)), signal);
    });
  }

  #sendTo(
    to: NodeId,
    input: unknown,
    call: OutgoingCall,
    leftMs: number,
    signal: AbortSignal | undefined,
    codecs?: Agreed,
  ): Promise<unknown> {
    const { metadata, stream } = call;
    const { endpoint } = this.#options;
    const timeoutMs = wholeMs(leftMs);
    const options = signal === undefined ? { timeoutMs } : { timeoutMs, signal };
    const value = streamsInput(stream) ? null : (input ?? null);
    const sent = codecs === undefined ? value : encodeValue(codecs.input, value);
    const body: CallBody = [(codecs ?? call).head.with(metadata), sent, timeoutMs];
    const answer =
      stream === 'none'
        ? endpoint.requests.request(to, body, options)
        : endpoint.streams.request(endpoint.requests, to, { body, input, call, options, codecs });
    if (codecs === undefined || streamsOutput(stream)) return answer;
    return answer.then((output) => decodeOutput(codecs.output, output));
  }
}

/** A call at one server. It hears of its end by itself: each further promise and closure shows in the rate of calls. */
class Attempt implements Waiter {
  readonly output: Promise<unknown>;
  readonly #attempts: Attempts;
  readonly #lease: Lease;
  readonly #input: unknown;
  readonly #call: OutgoingCall;
  readonly #start: number | undefined;
  #settle!: (output: unknown) => void;

  constructor(attempts: Attempts, lease: Lease, input: unknown, call: OutgoingCall, start: number | undefined) {
    this.output = new Promise((resolve) => (this.#settle = resolve));
    this.#attempts = attempts;
    this.#lease = lease;
    this.#input = input;
    this.#call = call;
    this.#start = start;
  }

  /** Sends a call without streams, codecs and spans, as most are. @throws InvalidOptionError for wrong metadata */
  send(requests: ChannelRequests, timeoutMs: number): void {
    const { head, metadata, signal } = this.#call;
    const body: CallBody = [head.with(metadata), this.#input ?? null, timeoutMs];
    try {
      requests.begin(this.#lease.node, body, { timeoutMs, signal }, this);
    } catch (error) {
      this.reject(error);
    }
  }

  /** Ends as a request that was sent in another way. */
  follow(answer: Promise<unknown>): void {
    answer.then(this.resolve.bind(this), this.reject.bind(this));
  }

  resolve(output: unknown): void {
    try {
      this.#lease.done();
      this.#settle(output);
    } catch (error) {
      this.#settle(Promise.reject(error)); // of a balancer, which the transport must not get
    }
  }

  /** Not at once: all who listen to the transport hear first that a server is gone. */
  reject(error: unknown): void {
    this.#settle(Promise.resolve().then(() => this.#failed(error)));
  }

  #failed(error: unknown): Promise<unknown> {
    this.#lease.done(resultOf(error, this.#call));
    if (this.#start === undefined) throw error;
    return this.#attempts.repeat(error, this.#input, this.#call, this.#start, this.#lease.node);
  }
}

/** The further attempts of a call of which the first has failed. */
class Repetition {
  readonly #attempts: Attempts;
  readonly #options: AttemptsOptions;
  readonly #call: OutgoingCall;
  readonly #deadline: number;
  readonly #tried = new Set<NodeId>();
  #pauseMs = MIN_PAUSE_MS;

  constructor(attempts: Attempts, options: AttemptsOptions, call: OutgoingCall, start: number) {
    this.#attempts = attempts;
    this.#options = options;
    this.#call = call;
    this.#deadline = start + (call.timeoutMs === Infinity ? START_MS : call.timeoutMs);
  }

  /** Goes on until there is an answer, or no time is left, or another attempt would do harm. */
  async run(input: unknown, first: unknown, node: NodeId | undefined): Promise<unknown> {
    const { budget, maxAttempts } = this.#options;
    if (node !== undefined) this.#tried.add(node);
    let [last, made] = [first, 1];
    for (;;) {
      const counts = !isNotTaken(last);
      if (counts && (made++ >= maxAttempts || !budget.withdraw())) throw last;
      const lease = await this.#pick(last);
      this.#tried.add(lease.node);
      try {
        return await this.#attempts.attempt(lease, input, this.#call, Math.max(LEAST_MS, this.#leftMs));
      } catch (error) {
        if (!isWorthRepeating(error, this.#call)) throw error;
        last = error;
      }
    }
  }

  get #leftMs(): number {
    return this.#call.timeoutMs === Infinity ? Infinity : this.#deadline - this.#options.clock.now();
  }

  /** A server that was not tried; after a pause any, since those that could not be reached or were busy may be back. */
  async #pick(last: unknown): Promise<Lease> {
    const { balancer, clock, random, onNoServer } = this.#options;
    const { signal, key } = this.#call;
    for (;;) {
      signal?.throwIfAborted();
      if (this.#leftMs <= 0) throw last;
      try {
        return pickExcept(balancer, key, this.#tried);
      } catch (error) {
        if (!isQuorateError(error, 'no-node')) throw error;
      }
      onNoServer();
      const pauseMs = this.#pauseMs * (1 - random() / 2);
      if (clock.now() + pauseMs >= this.#deadline) throw last;
      const releaseProcess = holdProcess(clock);
      await pauseInBackground(clock, pauseMs, signal);
      releaseProcess();
      this.#pauseMs = Math.min(2 * this.#pauseMs, MAX_PAUSE_MS);
      this.#tried.clear();
    }
  }
}

function wholeMs(leftMs: number): number {
  return Math.min(Math.ceil(leftMs), FOR_EVER_MS);
}

function noServers({ service }: OutgoingCall): NoNodeError {
  const remedy =
    'check the option servers: the name in registry.endpoints(name) must be one that a server has registered';
  return new NoNodeError(0, `the service ${service} has no servers; ${remedy}`);
}

function isNotTaken(error: unknown): boolean {
  return isQuorateError(error) && NOT_TAKEN.includes(error.code);
}

function isWorthRepeating(error: unknown, { idempotent, signal, isTaken }: OutgoingCall): boolean {
  if (!isQuorateError(error) || signal?.aborted === true || isTaken) return false;
  if (error.outcome === 'unknown' && !idempotent) return false;
  return NOT_TAKEN.includes(error.code) || WORTH_REPEATING.includes(error.code);
}

function resultOf(error: unknown, { signal }: OutgoingCall): RequestResult {
  if (signal?.aborted === true) return { aborted: true };
  return { failed: isQuorateError(error) && FAULTS.includes(error.code) };
}
