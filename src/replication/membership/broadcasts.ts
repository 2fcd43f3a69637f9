/**
 * Messages that an application sends to all members by gossip. A broadcast is one-way, and a query collects an answer
 * from each member. The membership machine calls both "events".
 */
import { copyBytes } from '../../core/bytes.ts';
import type { Clock } from '../../core/clock.ts';
import { messagePackCodec } from '../../core/codec/messagepack.ts';
import { InvalidOptionError, OverloadedError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { checkSignal, waitAtMost } from '../../core/waiting/index.ts';
import type { MembershipCommand } from './commands.ts';
import { MAX_EVENTS } from './dissemination.ts';
import type { MembershipMachine } from './machine.ts';
import { isLive, utf8Length } from './member.ts';
import { MAX_EVENT_BYTES, MAX_RELAYS, type GroupEvent } from './messages.ts';

/** A message that a member sent to the whole group. */
export interface Broadcast {
  readonly name: string;
  /** The value that was sent. It is untrusted: validate it before use. */
  readonly value: unknown;
  readonly from: NodeId;
}

/** Options of `query`. */
export interface QueryOptions {
  /** A signal that cancels the wait. */
  readonly signal?: AbortSignal | undefined;
  /**
   * How long to wait for all answers, in milliseconds.
   * @defaultValue twice the time that gossip takes to reach all members: 6.4 s among 10 members, 12.8 s among 100
   */
  readonly timeoutMs?: number;
  /**
   * How many other members relay a copy of each answer, at most 8. Use it on networks that lose messages.
   * @defaultValue 0
   */
  readonly relays?: number;
}

/** The keys of {@link QueryOptions}. */
export const QUERY_KEYS = 'signal timeoutMs relays';

/** What members answered to a query. */
export interface QueryResult {
  /** The answers by member name. They are untrusted: validate them before use. */
  readonly answers: ReadonlyMap<NodeId, unknown>;
  /** The members that were in the group at the time of the query and did not answer. */
  readonly missing: readonly NodeId[];
}

/** Answers a query. Return `undefined` to send no answer. */
export type QueryHandler = (value: unknown, from: NodeId) => unknown;

/** A query that waits for answers. */
interface PendingQuery {
  readonly answers: Map<NodeId, unknown>;
  readonly missing: Set<NodeId>;
  /** Whether the caller has stopped waiting for answers. */
  isAbandoned: boolean;
  readonly done: () => void;
}

/**
 * Gossip reaches all members within this many rounds, multiplied by log10 of the group size. Serf uses the same value.
 */
const QUERY_ROUNDS = 16;

/** Application broadcasts and queries: encodes and decodes their values, and matches answers to queries. */
export class Broadcasts {
  readonly #machine: Pick<MembershipMachine, 'size' | 'self' | 'takesEvent' | 'members'>;
  readonly #command: (command: MembershipCommand) => void;
  readonly #clock: Clock;
  readonly #gossipIntervalMs: number;
  readonly #codec = messagePackCodec();
  readonly #handlers = new Map<string, QueryHandler>();
  /**
   * Queries that were submitted to the machine but not yet processed, oldest first. Each moves to `#queriesByTime` once
   * the machine has assigned its logical time, which serves as the query's id.
   */
  readonly #unsentQueries: PendingQuery[] = [];
  readonly #queriesByTime = new Map<number, PendingQuery>();
  /** The number of local events that have not reached the machine's queue yet. */
  #unqueuedCount = 0;

  constructor(
    machine: Pick<MembershipMachine, 'size' | 'self' | 'takesEvent' | 'members'>,
    command: (command: MembershipCommand) => void,
    clock: Clock,
    gossipIntervalMs: number,
  ) {
    this.#machine = machine;
    this.#command = command;
    this.#clock = clock;
    this.#gossipIntervalMs = gossipIntervalMs;
  }

  /**
   * Sends an event to all members.
   *
   * @throws InvalidOptionError if the event is too large, OverloadedError if the queue is full, QuorateError with code
   *   `not-encodable`
   */
  broadcast(name: string, value: unknown): void {
    this.#tell(name, this.#encode(name, value), null);
  }

  #encode(name: string, value: unknown): Uint8Array {
    if (typeof name !== 'string' || name === '' || !name.isWellFormed())
      throw new InvalidOptionError('name', name, 'a non-empty string without lone surrogates');
    const body = this.#codec.encode(value);
    const bytes = utf8Length(name) + body.length;
    if (bytes <= MAX_EVENT_BYTES) return body;
    const allowed = `at most ${MAX_EVENT_BYTES} bytes including the event name, but has ${bytes}`;
    throw new InvalidOptionError('value', value, allowed);
  }

  /** Submits an event to the machine. The event is a query if `relays` is set. */
  #tell(name: string, body: Uint8Array, relays: number | null): void {
    if (!this.#machine.takesEvent(this.#unqueuedCount)) throw new OverloadedError('the broadcast queue', MAX_EVENTS);
    this.#command({ type: 'tell', name, body, relays });
    this.#unqueuedCount++;
  }

  /** @param awaitJoin - given while the member is still joining, and so does not know whom to wait for */
  async query(
    name: string,
    value: unknown,
    options: QueryOptions,
    awaitJoin?: () => Promise<void>,
  ): Promise<QueryResult> {
    checkOptionKeys('query', options, QUERY_KEYS);
    const signal = checkSignal(options.signal);
    const relays = checkNumber('relays', options.relays ?? 0, { min: 0, max: MAX_RELAYS });
    const body = this.#encode(name, value);
    if (awaitJoin !== undefined) await awaitJoin();
    const rounds = QUERY_ROUNDS * Math.ceil(Math.log10(this.#machine.size + 1));
    const { timeoutMs = 2 * rounds * this.#gossipIntervalMs } = options;
    checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false });
    this.#tell(name, body, relays);
    const others = Array.from(this.#machine.members()).filter(isLive);
    const missing = new Set([this.#machine.self, ...others].map((member) => member.name));
    const answered = Promise.withResolvers<void>();
    const pending: PendingQuery = { answers: new Map(), missing, isAbandoned: false, done: answered.resolve };
    this.#unsentQueries.push(pending);
    try {
      await waitAtMost({ clock: this.#clock, timeoutMs, signal }, answered.promise);
    } finally {
      pending.isAbandoned = true;
      for (const [time, other] of this.#queriesByTime) if (other.isAbandoned) this.#queriesByTime.delete(time);
    }
    return { answers: pending.answers, missing: [...missing] };
  }

  /** Registers the handler for queries with this name. */
  answer(name: string, handler: QueryHandler): void {
    this.#handlers.set(name, handler);
  }

  /**
   * Decodes a received broadcast, or answers a query and returns `null`.
   *
   * @throws MalformedError, or the handler's error
   */
  async receive(event: GroupEvent, isOwn: boolean): Promise<Broadcast | null> {
    const { name, origin: from, relays, time } = event;
    if (isOwn) this.#unqueuedCount--;
    const pending = isOwn && relays !== null ? this.#unsentQueries.shift() : undefined;
    if (pending?.isAbandoned === false) this.#queriesByTime.set(time, pending);
    // Decoded bytes point into the body, which is still gossiped.
    const decode = (): unknown => this.#codec.decode(copyBytes(event.body));
    if (relays === null) return { name, value: decode(), from };
    const value = await this.#handlers.get(name)?.(decode(), from);
    if (value === undefined) return null;
    const body = this.#codec.encode(value);
    if (body.length > MAX_EVENT_BYTES)
      throw new InvalidOptionError(`the answer to ${name}`, value, `at most ${MAX_EVENT_BYTES} bytes`);
    this.#command({ type: 'answer', event, body });
    return null;
  }

  /** Records an answer to a query. Ignores an answer that cannot be decoded. */
  receiveAnswer(time: number, by: NodeId, body: Uint8Array): void {
    const pending = this.#queriesByTime.get(time);
    if (pending === undefined || pending.answers.has(by)) return;
    try {
      pending.answers.set(by, this.#codec.decode(body));
    } catch {
      return;
    }
    pending.missing.delete(by);
    if (pending.missing.size === 0) pending.done();
  }

  /** Resolves all pending queries with the answers received so far. */
  close(): void {
    for (const { done } of [...this.#unsentQueries, ...this.#queriesByTime.values()]) done();
  }
}
