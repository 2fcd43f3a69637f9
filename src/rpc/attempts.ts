import { NoNodeError, type Balancer, type Lease } from '../balancer/index.js';
import type { RetryBudget, Send } from '../balancer/layers.js';
import { ABORTED, AttemptNodes } from '../balancer/layers/attempts.js';
import { Hedge } from '../balancer/layers/hedge.js';
import { isQuorateError, meaningOf, type Clock, type NodeId } from '../core/index.js';
import { tracesRequests, type ChannelRequests, type Waiter } from '../host/internal.js';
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

/** How long a call without a time limit waits for a server. */
const START_MS = 5000;

/** The longest time limit that can be sent: 285,000 years. */
const FOR_EVER_MS = Number.MAX_SAFE_INTEGER;

/** What an attempt gets that begins in the last moment: time passes between two looks at the clock. */
const LEAST_MS = 1;

/** Between two rounds of all servers. */
const PAUSES = { backoffMs: 10, maxBackoffMs: 500 };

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
    if (hedgeMs !== undefined && call.idempotent && call.stream === 'none')
      return this.#hedge(input, call, start, hedgeMs);
    if (balancer.acquire !== undefined) return this.#sendInTurn(input, call, start);
    let lease: Lease;
    try {
      lease = balancer.pick(call.key);
    } catch (error) {
      return this.repeat(error, input, call, start);
    }
    return this.#first(lease, input, call, call.timeoutMs, start);
  };

  /** Waits for a server that is not full. */
  async #sendInTurn(input: unknown, call: OutgoingCall, start: number): Promise<unknown> {
    const { key, timeoutMs, signal } = call;
    let lease: Lease;
    try {
      lease = await this.#options.balancer.acquire!(
        key,
        timeoutMs === Infinity ? { signal } : { timeoutMs: wholeMs(timeoutMs), signal },
      );
    } catch (error) {
      return this.repeat(error, input, call, start);
    }
    return this.#first(lease, input, call, this.#leftMs(call, start), start);
  }

  /** Most calls need only this one attempt, so what repeats them is made only after it has failed. */
  #first(lease: Lease, input: unknown, call: OutgoingCall, timeoutMs: number, start: number): Promise<unknown> {
    const { endpoint, negotiation } = this.#options;
    const attempt = new FirstAttempt(this, lease, input, call, start);
    try {
      if (call.stream === 'none' && negotiation === undefined && !tracesRequests()) {
        attempt.send(endpoint.requests, wholeMs(timeoutMs));
      } else attempt.follow(this.#request(lease.node, input, call, timeoutMs, call.signal));
    } catch (error) {
      lease.done(ABORTED); // the call is wrong, and was not sent
      return this.repeat(error, input, call, start);
    }
    return attempt.output;
  }

  /**
   * Goes on after the first attempt has failed, where that is safe.
   *
   * @param lease - of that attempt, if it had a server
   */
  async repeat(error: unknown, input: unknown, call: OutgoingCall, start: number, lease?: Lease): Promise<unknown> {
    const nodes = this.#nodesOf(call, start, this.#options.maxAttempts);
    if (lease !== undefined) {
      nodes.note(lease.node);
      nodes.failed(lease, error);
    }
    return this.#goOn(nodes, error, input, call, start);
  }

  async #goOn(
    nodes: AttemptNodes<unknown>,
    error: unknown,
    input: unknown,
    call: OutgoingCall,
    start: number,
  ): Promise<unknown> {
    const { random, onNoServer: onNoneLeft } = this.#options;
    const send = ({ node }: Lease): Promise<unknown> =>
      this.#request(node, input, call, this.#leftMs(call, start), call.signal);
    try {
      return await nodes.run(
        { ...PAUSES, send, mayRepeat: (last) => mayRepeat(last, call), random, onNoneLeft },
        { error },
      );
    } catch (last) {
      const told = last instanceof NoNodeError && last.nodes === 0 ? noServers(call) : last;
      noteCallError(told);
      throw told;
    }
  }

  #hedge(input: unknown, call: OutgoingCall, start: number, delayMs: number): Promise<unknown> {
    const nodes = this.#nodesOf(call, start, Math.max(2, this.#options.maxAttempts));
    const send: Send<unknown> = (node, { signal }) =>
      this.#request(node, input, call, this.#leftMs(call, start), signal);
    const hedge = new Hedge(nodes, { send, delayMs, maxAttempts: 2, mayRepeat: (error) => mayRepeat(error, call) });
    return hedge.run().catch((error: unknown) => this.#goOn(nodes, error, input, call, start));
  }

  #nodesOf({ key, timeoutMs, signal }: OutgoingCall, start: number, maxAttempts: number): AttemptNodes<unknown> {
    const { balancer, budget, clock } = this.#options;
    const deadline = timeoutMs === Infinity ? clock.now() + START_MS : start + timeoutMs;
    return new AttemptNodes<unknown>(balancer, key, {
      budget,
      maxAttempts,
      clock,
      signal,
      deadline,
      isAnswer,
      wasNotTaken,
    });
  }

  #leftMs({ timeoutMs }: OutgoingCall, start: number): number {
    return Math.max(LEAST_MS, start + timeoutMs - this.#options.clock.now());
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

/**
 * A call at its first server. It hears of its end by itself: each further promise and closure shows in the rate of
 * calls.
 */
class FirstAttempt implements Waiter {
  readonly output: Promise<unknown>;
  readonly #attempts: Attempts;
  readonly #lease: Lease;
  readonly #input: unknown;
  readonly #call: OutgoingCall;
  readonly #start: number;
  #settle!: (output: unknown) => void;

  constructor(attempts: Attempts, lease: Lease, input: unknown, call: OutgoingCall, start: number) {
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
    const repeat = (): unknown => this.#attempts.repeat(error, this.#input, this.#call, this.#start, this.#lease);
    this.#settle(Promise.resolve().then(repeat));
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

/** The call never reached a handler, so that it can go anywhere else. */
function wasNotTaken(error: unknown): boolean {
  return isQuorateError(error) && error.outcome === 'failed' && meaningOf(error).kind === 'not-taken';
}

/** It says something of the call, and nothing of the health of the server. */
function isAnswer(error: unknown): boolean {
  return !isQuorateError(error) || meaningOf(error).fault !== 'server';
}

/** Whether it is safe to send the call again, and another server may do better. A timeout leaves no time for that. */
function mayRepeat(error: unknown, { idempotent, isTaken }: OutgoingCall): boolean {
  if (isAnswer(error) || isTaken || isQuorateError(error, 'timeout')) return false;
  const { duration, outcome } = meaningOf(error);
  return duration === 'temporary' && (idempotent || outcome === 'failed');
}
