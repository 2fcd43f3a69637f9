/**
 * Session guarantees on replicas, such as read-your-writes. A client sends a token with the positions that it has seen,
 * and the replica delays the call until it has caught up with them.
 */
import type { Clock } from '../../core/clock.ts';
import { ClosedError, OverloadedError, QuorateError, type Outcome } from '../../core/errors.ts';
import { isPlain } from '../../core/is-plain.ts';
import { inMicrotask } from '../../core/microtask.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { afterEffects, afterUserCode } from '../../core/outcome.ts';
import { systemClock } from '../../core/system.ts';
import { checkSignal, Lifetime, PendingCalls } from '../../core/waiting/index.ts';
import {
  comparePositions,
  droppedShardsOf,
  formatToken,
  MAX_SHARDS,
  parseToken,
  withRetired,
  type Position,
  type SessionToken,
} from './token.ts';

/** Options of {@link SessionReplica}. */
export interface SessionReplicaOptions {
  /**
   * Returns the position up to which each shard of this replica has applied all changes, by shard name. Called often,
   * so it must be fast. It gets the names of the shards that the session has seen, for replicas that discover shards
   * over time.
   */
  readonly positions: (shards: readonly string[]) => SessionToken;
  /**
   * Calls `listener` whenever a position may have changed; returns a function that removes the listener. For a
   * replicated state: `(listener) => member.onApplied(listener)`.
   */
  readonly onChange: (listener: () => void) => () => void;
  /**
   * Runs a call, and resolves once `positions` includes the call's changes. Set it if the replica forwards writes, and
   * may get the answer before it has applied the change.
   *
   * @defaultValue a function that only runs the call, which is correct if the replica changes its own data
   */
  readonly settle?: <Value>(call: () => Value | Promise<Value>) => Promise<Value>;
  /**
   * Resolves when everything that `positions` now includes would survive a crash. Without this guarantee, sessions
   * could wait for changes that a crash has lost. Called after each call, including reads.
   *
   * @defaultValue none, which is correct if `positions` includes only durable changes, as with a Raft log
   */
  readonly flush?: () => Promise<void>;
  /**
   * Given a shard and one of its earlier epochs, returns the last index of that epoch that is still part of the shard's
   * history. Sessions that saw a later index get the error `session-lost`.
   * @defaultValue none: no change counts as lost, which is correct unless the shard is restored from a backup
   */
  readonly endOf?: (shard: string, epoch: number) => number | undefined;
  /**
   * Whether no replica will ever have to wait for this shard again: all replicas have its changes, or `positions`
   * includes them under another name. Answers then tell sessions to drop the shard. Returning `true` by mistake breaks
   * the session guarantees.
   *
   * @defaultValue none: no shard is retired, which is correct if the set of shards never changes
   */
  readonly isRetired?: (shard: string) => boolean;
  /**
   * The maximum size of the token in an answer, in bytes. Set it where a longer token would be dropped silently: 4000
   * for cookies.
   *
   * @defaultValue no limit in bytes; a token has at most 1000 shards
   */
  readonly maxTokenBytes?: number;
  /**
   * How long a call waits for this replica to catch up, in milliseconds.
   * @defaultValue 1000: above the usual lag within one site, and short enough to try another replica afterwards
   */
  readonly timeoutMs?: number;
  /**
   * How many calls may wait for this replica to catch up.
   * @defaultValue 1000, because the replica checks all waiting calls after each change
   */
  readonly maxWaiting?: number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/**
 * The `positions` callback as a CRDT replica (`MergeReplica`) implements it, with two extra flags per shard.
 * `isCovered`: the other shards' positions imply this position, so the token can omit it. `isLost`: no replica still
 * has the changes that the session has seen in this shard.
 */
type CausalPositions = (
  shards: readonly string[],
  needed: SessionToken,
) => Readonly<Record<string, Position & { readonly isCovered?: true; readonly isLost?: true }>>;

const OPTION_KEYS = 'positions onChange settle flush endOf isRetired maxTokenBytes timeoutMs maxWaiting clock';

/**
 * Rejects unknown option keys. A replica may be passed as the options, or spread into them, so its own fields are
 * allowed.
 */
function checkKeys(options: SessionReplicaOptions): void {
  const replicaFields = { data: undefined, onRemoteChange: undefined, _events: undefined, _eventsCount: undefined };
  if (isPlain(options))
    checkOptionKeys<SessionReplicaOptions, typeof OPTION_KEYS>(
      'SessionReplica',
      { ...options, ...replicaFields },
      OPTION_KEYS,
    );
}

/** What {@link SessionReplica.run} resolves with. */
export interface SessionAnswer<Value> {
  readonly value: Value;
  /** The token to send back to the client, for its `Session`. */
  readonly token: string;
}

/**
 * The server side of a session: runs each call once this replica has everything that the session has seen. A client
 * that moves between replicas then reads its own writes and never sees older data than before (read your writes,
 * monotonic reads). Its writes are ordered after its earlier reads and writes (writes follow reads, monotonic writes).
 *
 * This is weaker than linearizability: a session may miss writes of other clients that it has not seen yet.
 *
 * A replica keeps its positions under 1,500 bytes by omitting the shards that a newer one implies, and tells the
 * session to drop them.
 */
export class SessionReplica {
  readonly #options: Required<Omit<SessionReplicaOptions, 'onChange'>>;
  readonly #waiting = new PendingCalls();
  readonly #stopListening: () => void;
  #isCheckScheduled = false;
  readonly #lifetime = new Lifetime('the replica');

  /** @throws InvalidOptionError */
  constructor(options: SessionReplicaOptions) {
    const { positions, onChange, settle, endOf, isRetired, maxTokenBytes, timeoutMs, maxWaiting, clock } = options;
    checkKeys(options);
    this.#options = {
      positions,
      flush: async () => options.flush?.(), // called as a method, because CRDT replicas need `this`
      settle: settle ?? (async (call) => call()),
      endOf: endOf ?? (() => undefined),
      isRetired: isRetired ?? (() => false),
      maxTokenBytes: maxTokenBytes === undefined ? Infinity : checkNumber('maxTokenBytes', maxTokenBytes, { min: 2 }),
      timeoutMs: checkNumber('timeoutMs', timeoutMs ?? 1000, { min: 0, integer: false }),
      maxWaiting: checkNumber('maxWaiting', maxWaiting ?? 1000, { min: 1 }),
      clock: clock ?? systemClock,
    };
    this.#stopListening = onChange(() => this.#scheduleCheck());
  }

  /** How many calls wait for this replica to catch up. */
  get waiting(): number {
    return this.#waiting.size;
  }

  /**
   * Waits until this replica has caught up with the token, makes the call, and returns its value and a new token. If
   * the call throws an error about the data, such as "not found", send this replica's `token` with the error. An error
   * that the call only passes on gets the outcome `unknown`.
   *
   * @param token - what the client sent; `undefined` or the empty string if it sent none
   * @throws ReplicaBehindError when the replica is still behind after `timeoutMs`; the call was not made
   * @throws QuorateError with code `session-lost` when data that the session saw is lost; also with code
   * `token-too-large`, `overloaded` or `closed`
   * @throws MalformedError for an invalid token
   */
  async run<Value>(
    token: string | undefined,
    call: () => Value | Promise<Value>,
    options?: { readonly signal?: AbortSignal | undefined },
  ): Promise<SessionAnswer<Value>> {
    const signal = checkSignal(checkOptionKeys('run', options, 'signal')?.signal);
    const seen = parseToken(token ?? '');
    await this.#waitForCatchUp(seen, signal);
    this.#format(this.#options.positions([]), 'failed'); // fail before the call if the token would be too large
    let value: Value;
    try {
      value = await this.#options.settle(call);
    } catch (error) {
      throw afterUserCode(error);
    }
    const answer = { value, token: this.#tokenFor(seen, token ?? '') };
    try {
      await this.#options.flush();
    } catch (error) {
      throw afterEffects(true, error);
    }
    return answer;
  }

  /** The current positions of this replica, as a token. @throws QuorateError with code `token-too-large` */
  get token(): string {
    return this.#format(this.#options.positions([]), 'failed');
  }

  /** Rejects the calls that wait for this replica to catch up. Closing twice is harmless. */
  close(): void {
    if (this.#lifetime.isClosed) return;
    void this.#lifetime.close();
    this.#stopListening();
    this.#waiting.rejectAll(new ClosedError('the replica'));
  }

  /** Closes the replica, for `using`. */
  [Symbol.dispose](): void {
    this.close();
  }

  /**
   * Builds the token for an answer: this replica's positions, plus markers for the shards that the session can drop.
   */
  #tokenFor(seen: SessionToken, text: string): string {
    const { isRetired, maxTokenBytes } = this.#options;
    const positions = this.#options.positions([]);
    const omitted = Object.entries(seen).filter(
      ([shard, { epoch, index }]) => epoch + index > 0 && !Object.hasOwn(positions, shard),
    );
    const answer = this.#format(positions, 'unknown');
    if (omitted.length === 0) return answer;
    const retired = omitted.map(([shard]) => shard).filter((shard) => isRetired(shard));
    const [known, dropped] = [this.#positionsFor(seen), droppedShardsOf(text)];
    const covered = omitted.filter(([shard]) => known[shard]?.isCovered && !dropped.has(shard));
    return withRetired(answer, retired, maxTokenBytes, Object.fromEntries(covered));
  }

  #positionsFor(token: SessionToken): ReturnType<CausalPositions> {
    return (this.#options.positions as CausalPositions)(Object.keys(token), token);
  }

  #format(positions: SessionToken, outcome: Outcome): string {
    const { maxTokenBytes } = this.#options;
    const shards = Object.keys(positions).length;
    if (shards > MAX_SHARDS)
      throw tokenTooLargeError(`would name ${shards} shards, but the limit is ${MAX_SHARDS}`, outcome);
    const text = formatToken(positions);
    if (text.length <= maxTokenBytes) return text;
    throw tokenTooLargeError(`would take ${text.length} bytes, and maxTokenBytes is ${maxTokenBytes}`, outcome);
  }

  async #waitForCatchUp(token: SessionToken, signal: AbortSignal | undefined): Promise<void> {
    this.#lifetime.requireOpen();
    const { clock, timeoutMs, maxWaiting } = this.#options;
    if (this.#laggingShard(token) === null) return;
    if (this.#waiting.size >= maxWaiting)
      throw new OverloadedError('the queue of calls waiting for this replica', maxWaiting);
    const hasCaughtUp = (): true | undefined => this.#laggingShard(token) === null || undefined;
    if (await this.#waiting.until({ clock, timeoutMs, signal }, hasCaughtUp)) return;
    const behind = this.#laggingShard(token);
    if (behind !== null) throw new ReplicaBehindError(behind.shard, behind.position, token[behind.shard]!, timeoutMs);
  }

  /**
   * The first shard that is behind the token; `null` if none is. Shards that this replica does not have are ignored.
   */
  #laggingShard(token: SessionToken): { readonly shard: string; readonly position: Position } | null {
    const positions = this.#positionsFor(token);
    for (const [shard, needed] of Object.entries(token)) {
      const position = Object.hasOwn(positions, shard) ? positions[shard] : undefined;
      if (position === undefined) continue;
      if (position.isLost) throw sessionLostError(shard, needed, position.index);
      if (comparePositions(position, needed) < 0)
        return { shard, position: { epoch: position.epoch, index: position.index } };
      const end = position.epoch > needed.epoch ? this.#options.endOf(shard, needed.epoch) : undefined;
      if (end !== undefined && needed.index > end) throw sessionLostError(shard, needed, end);
    }
    return null;
  }

  /**
   * Rechecks the waiting calls in a microtask, once for all changes of this tick. An immediate check would see the old
   * position, because a log calls its listeners before it advances its applied index.
   */
  #scheduleCheck(): void {
    if (this.#isCheckScheduled || this.#waiting.size === 0) return;
    this.#isCheckScheduled = true;
    inMicrotask(() => {
      this.#isCheckScheduled = false;
      this.#waiting.check();
    });
  }
}

/**
 * The replica has not caught up with the session. Code `replica-behind`, outcome `failed`: the call was not made. Try
 * another replica, or the one that accepts writes.
 */
export class ReplicaBehindError extends QuorateError {
  static override get name(): string {
    return 'ReplicaBehindError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** The shard that is behind. */
  readonly shard: string;
  /** The position that the replica has reached. */
  readonly position: Position;
  /** The position that the session has seen. */
  readonly needed: Position;

  constructor(shard: string, position: Position, needed: Position, timeoutMs: number) {
    const [has, needs] = [position, needed].map(({ epoch, index }) => `index ${index} of epoch ${epoch}`);
    const problem = `shard ${JSON.stringify(shard)} is still at ${has} on this replica after ${timeoutMs} ms, but the session has seen ${needs}`;
    super('replica-behind', `${problem}; ask another replica, or the one that takes the writes`);
    this.shard = shard;
    this.position = position;
    this.needed = needed;
  }
}

/** Changes that the session has seen are permanently lost. Code `session-lost`. */
function sessionLostError(shard: string, { epoch, index }: Position, end: number): QuorateError {
  const problem = `the session has seen index ${index} of epoch ${epoch} of shard ${JSON.stringify(shard)}, but that epoch ended at ${end}`;
  return new QuorateError(
    'session-lost',
    `${problem}: the later changes were lost; begin a new session with an empty token`,
  );
}

/**
 * The replica's positions do not fit into a token, and truncating it would weaken the guarantees. Code
 * `token-too-large`.
 */
function tokenTooLargeError(problem: string, outcome: Outcome): QuorateError {
  const remedy = 'use fewer shards, or raise maxTokenBytes';
  return new QuorateError('token-too-large', `the session token ${problem}: ${remedy}`, { outcome });
}

/** The methods that {@link positionsOf} needs. Members of `quorate/state` have them. */
export interface AppliedLogMember {
  /** Returns the last index that the member has applied. */
  readonly status: () => { readonly appliedIndex: number };
  /** Calls the listener whenever the member has applied entries. Returns a function that removes the listener. */
  readonly onApplied: (listener: () => void) => () => void;
  /**
   * Runs a call, and resolves once the member has applied the call's changes. If the member lacks this method, calls
   * must not send their writes to other members.
   */
  readonly applied?: NonNullable<SessionReplicaOptions['settle']>;
}

/**
 * The positions of a member of a replicated state, for {@link SessionReplica}:
 * `new SessionReplica(positionsOf(member))`.
 *
 * @param shard - the name of this state in tokens; set it if sessions use several states
 * @param epoch - raise it on all members when the state is restored from a backup
 */
export function positionsOf(
  member: AppliedLogMember,
  shard = 'state',
  epoch = 0,
): Pick<SessionReplicaOptions, 'positions' | 'onChange' | 'settle'> {
  return {
    positions: () => ({ [shard]: { epoch, index: member.status().appliedIndex } }),
    onChange: (listener) => member.onApplied(listener),
    settle: (call) => (member.applied === undefined ? Promise.resolve(call()) : member.applied(call)),
  };
}
