/**
 * Enforces the size limit of an embedded store. Before the leader proposes a command, it estimates how many bytes the
 * command adds, and reserves them until the command completes. A command that does not fit is rejected.
 */
import { OverloadedError, QuorateError } from '../../../core/errors.ts';
import { checkNumber } from '../../../core/options.ts';
import { parseSessionCommand } from '../../../host/sessions/session-command.ts';
import { splitBatch } from '../../../replication/state/batch.ts';
import type { CommandAnswer } from '../../../replication/state/call-result.ts';
import type { StateCall } from '../../../replication/state/command.ts';
import type { LocalQueries } from '../../../replication/state/define.ts';
import { ROW_BYTES } from './history.ts';
import { lanesBySize, TINY_BYTES, type WriteLane } from './lanes.ts';
import type { SizeLimit } from './size-limit.ts';
import type { storeState } from './state.ts';
import type { Operation, Transaction } from './transaction.ts';
import { MAX_BYTES } from './write.ts';

/** The size limit of an embedded store. */
export interface StoreLimits {
  /**
   * The limit on the total size of keys and values, in bytes; at most 2 GiB. Each key counts as 100 extra bytes. Above
   * the limit, writes that add bytes reject with `store-full`. The leader's limit applies, so give all members the same
   * value. Allow a heap of four times this size: a member also keeps former values for watches, and a second copy of
   * the data while it receives a snapshot.
   *
   * @defaultValue 2 GiB. With `openStore`: about a quarter of the Node.js heap limit at first. Beyond that, the member
   * warns, and raises the limit while the process uses less than three quarters of its heap, up to 2 GiB.
   */
  readonly maxBytes?: number;
}

/** Validates the `maxBytes` option, and returns it or its default. @throws InvalidOptionError */
export function checkMaxBytes({ maxBytes = MAX_BYTES }: StoreLimits): number {
  return checkNumber('maxBytes', maxBytes, { min: 1, max: MAX_BYTES });
}

/**
 * A command grows the store by at most this multiple of its own size. The worst case is the shortest `put`: it is only
 * 20 bytes long, but still adds the fixed overhead of a row.
 */
const MAX_GROWTH_FACTOR = 6;

/**
 * The in-flight bytes allowed per lane (a queue for writes of similar size). This bounds how long large writes can
 * delay the smaller commands of other sessions.
 */
const WINDOW_BYTES = 8 * 1024 ** 2;

/** A store without rows, against which every put counts as a new key. */
const EMPTY_STORE: RowReader = { get: () => null };

/** Options of {@link StoreQuota}. */
export interface StoreQuotaOptions {
  /** Queries on this member's local copy of the store. */
  readonly local: LocalQueries<typeof storeState>;
  readonly limit: SizeLimit;
  readonly isLeader: () => boolean;
  /** Returns the calls in a command or batch that have not been applied before. */
  readonly decodeNewCalls: (command: Uint8Array) => readonly StateCall[];
}

/**
 * Admission control: keeps commands that would exceed the size limit out of the log. Only the leader checks, before
 * proposing, so that log entries have the same effect on all members regardless of their limits and versions.
 */
export class StoreQuota {
  readonly #options: StoreQuotaOptions;
  readonly #writeQueueFor: (bytes: number) => WriteLane;
  /**
   * The lane of each session's last queued command. The session's next command uses the same lane, to preserve order.
   */
  readonly #lastQueued = new Map<number | undefined, { readonly lane: WriteLane }>();
  /** An upper bound on the bytes that in-flight proposals may add to the store. */
  #reservedBytes = 0;
  /** The cached size of the store, or `null` if entries have been applied since it was read. */
  #size: { readonly bytes: number; readonly leases: number } | null = null;

  constructor(options: StoreQuotaOptions) {
    const windowBytes = Math.min(WINDOW_BYTES, options.limit.budgetBytes);
    this.#options = options;
    this.#writeQueueFor = lanesBySize(windowBytes, windowBytes);
  }

  /** Invalidates the cached store size. Call it each time the member has applied log entries. */
  onApplied(): void {
    this.#size = null;
  }

  /** Proposes a client's command or batch, or rejects with `store-full` or `overloaded`. */
  admit(command: Uint8Array, propose: () => Promise<CommandAnswer>): Promise<CommandAnswer> {
    const { limit, isLeader, decodeNewCalls } = this.#options;
    const laneForSize = this.#writeQueueFor(command.length);
    // The session matters only for ordering queued commands, so skip parsing it when nothing is or will be queued.
    const session = laneForSize.hasCapacity && this.#lastQueued.size === 0 ? undefined : sessionOf(command);
    const previous = this.#lastQueued.get(session);
    const lane = previous?.lane ?? laneForSize;
    // In a full lane, reject commands that add data. Others skip the queue, unless their session has a queued command.
    if (lane.bytes >= limit.budgetBytes) {
      if (isLeader() && decodeNewCalls(command).some(mayAddData))
        return Promise.reject(overloadedError(limit.budgetBytes));
      if (previous === undefined) return this.#propose(command, propose);
    }
    const queueEntry = { lane };
    if (session !== undefined) this.#lastQueued.set(session, queueEntry);
    return lane.run(command.length, () => {
      if (this.#lastQueued.get(session) === queueEntry) this.#lastQueued.delete(session);
      return this.#propose(command, propose);
    });
  }

  #propose(command: Uint8Array, propose: () => Promise<CommandAnswer>): Promise<CommandAnswer> {
    const reservation = this.#reservationFor(command);
    if (typeof reservation !== 'number') return this.#options.isLeader() ? Promise.reject(reservation) : propose();
    const answer = propose();
    const release = (): void => void (this.#reservedBytes -= reservation);
    this.#reservedBytes += reservation;
    answer.then(release, release);
    return answer;
  }

  /**
   * Returns the bytes to reserve for a command, or the error to reject it with. Decodes the command only if the store
   * is near its limit.
   */
  #reservationFor(command: Uint8Array): number | QuorateError {
    const { local, limit, decodeNewCalls } = this.#options;
    const { bytes, leases } = (this.#size ??= local.size());
    const allowsLease = limit.allowsLease(leases);
    const estimate = MAX_GROWTH_FACTOR * command.length;
    // The estimate is usually far too high. Larger commands may therefore use it only while the store is well below its
    // limit, or their reservations would leave no space for tiny commands.
    const headroom = command.length > TINY_BYTES ? limit.budgetBytes : 0;
    if (allowsLease && bytes + this.#reservedBytes + estimate + headroom <= limit.maxBytes(bytes)) return estimate;
    const calls = decodeNewCalls(command);
    if (!allowsLease && calls.some(({ name }) => name === 'grant')) {
      const remedy = 'close sessions, or raise maxBytes and the heap of the members';
      return new QuorateError('store-full', `the store has ${leases} leases, the most that maxBytes allows; ${remedy}`);
    }
    const growth = growthOfAll(local, calls);
    const maxBytes = limit.maxBytes(bytes, this.#reservedBytes + growth);
    if (growth > 0 && bytes + growth > maxBytes) {
      const problem = `the store holds ${bytes} bytes, and ${growth} more exceed its limit of ${maxBytes}`;
      return new QuorateError('store-full', `${problem}; delete keys, or raise maxBytes and the heap of the members`);
    }
    if (growth > 0 && bytes + this.#reservedBytes + growth > maxBytes) return overloadedError(maxBytes - bytes);
    // Reserve as if every key were new, since earlier commands may delete the rows that this command overwrites.
    return Math.min(growthOfAll(EMPTY_STORE, calls), estimate);
  }
}

type RowReader = Pick<StoreQuotaOptions['local'], 'get'>;

/** Returns the session id of a command or batch. All commands in a client's batch have the same session. */
function sessionOf(data: Uint8Array): number | undefined {
  const command = parseSessionCommand(splitBatch(data)[0] ?? data);
  return command !== null && 'session' in command ? command.session : undefined;
}

/** Creates an error that makes the client retry the command. */
function overloadedError(limitBytes: number): QuorateError {
  return new OverloadedError('the size of pending writes in bytes', limitBytes);
}

/**
 * Returns the total bytes that the calls would add to the store. A call with arguments of the wrong type yields `NaN`,
 * and is counted as 0.
 */
function growthOfAll(local: RowReader, calls: readonly StateCall[]): number {
  return calls.reduce((sum, call) => sum + Math.max(growthOf(local, call) || 0, 0), 0);
}

function mayAddData({ name }: StateCall): boolean {
  return name === 'put' || name === 'enqueue' || name === 'transact';
}

/** Returns an upper bound on the bytes that a call would add to the current data. */
function growthOf(local: RowReader, { name, args }: StateCall): number {
  try {
    if (name === 'put') return growthOfPut(local, args[0] as string, args[1] as string);
    if (name === 'enqueue') return growthOfPut(local, args[1] as string, args[2] as string);
    return name === 'transact' ? growthOfTransaction(local, args[0] as Transaction, new Set()) : 0;
  } catch {
    return 0; // the arguments are invalid, so the state will reject the call
  }
}

function growthOfPut(local: RowReader, key: string, value: string | null): number {
  return value === null ? 0 : key.length + value.length + ROW_BYTES - bytesOf(local, key);
}

function bytesOf(local: RowReader, key: string): number {
  const row = local.get(key);
  return row === null ? 0 : key.length + row[0].length + ROW_BYTES;
}

/**
 * Returns an upper bound on the bytes that a transaction would add. It counts the larger of the two branches, since it
 * is not yet known which will run.
 *
 * @param seen - keys whose current size was already subtracted. The keys of both branches are added, so that later
 *   steps do not subtract them again
 */
function growthOfTransaction(local: RowReader, { success, failure }: Transaction, seen: Set<string>): number {
  const seenBefore = [...seen];
  const branchGrowth = (operations: readonly Operation[]): number => {
    const keys = new Set(seenBefore);
    const freed = (key: string): number => (keys.has(key) ? 0 : (keys.add(key), bytesOf(local, key)));
    let growth = 0;
    for (const step of operations) {
      if (step.type === 'transaction') growth += Math.max(growthOfTransaction(local, step.transaction, keys), 0);
      else if (step.type === 'delete' && step.range.to === `${step.range.from}\0`) growth -= freed(step.range.from);
      else if (step.type === 'put' && step.value !== null)
        growth += step.key.length + step.value.length + ROW_BYTES - freed(step.key);
    }
    for (const key of keys) seen.add(key);
    return growth;
  };
  return Math.max(branchGrowth(success), branchGrowth(failure));
}
