import { OverloadedError, QuorateError } from '../../../base/core/errors.js';
import { checkNumber } from '../../../base/core/options.js';
import type { Answer } from '../../../replication/state/call-result.js';
import type { StateCall } from '../../../replication/state/command.js';
import type { LocalQueries } from '../../../replication/state/define.js';
import { ROW_BYTES } from './history.js';
import type { SizeLimit } from './size-limit.js';
import type { storeState } from './state.js';
import type { Operation, Transaction } from './transaction.js';
import { MAX_BYTES } from './write.js';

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

/** @throws InvalidOptionError */
export function checkMaxBytes({ maxBytes = MAX_BYTES }: StoreLimits): number {
  return checkNumber('maxBytes', maxBytes, { min: 1, max: MAX_BYTES });
}

/** No command adds more than this for each of its own bytes: the shortest `put` has 20. */
const MOST_GROWTH = 6;

/** Commands up to this size wait for larger ones only if those might fill the store. */
const SMALL_BYTES = 4096;

/** What a {@link Room} needs. */
export interface RoomOptions {
  readonly local: LocalQueries<typeof storeState>;
  readonly limit: SizeLimit;
  /** Whether this member leads. */
  readonly leads: () => boolean;
  /** The calls in a command or a batch that have not been applied before. */
  readonly callsIn: (command: Uint8Array) => readonly StateCall[];
}

/**
 * Keeps commands out of the log that the store has no room for. The leader decides alone, before it proposes: what is in the log has the
 * same effect on all members, whatever their limits and versions are.
 */
export class Room {
  readonly #options: RoomOptions;
  /** The bytes of the commands that were let in, and have no answer yet. */
  #pending = 0;
  /** Those of small commands among them. */
  #pendingSmall = 0;
  /** `null` when something was applied since the last look. */
  #size: { readonly bytes: number; readonly leases: number } | null = null;

  constructor(options: RoomOptions) {
    this.#options = options;
  }

  /** To be called each time that the member has applied something. */
  applied(): void {
    this.#size = null;
  }

  /** Proposes a command or a batch of clients, or rejects with `store-full` or `overloaded`. */
  admit(command: Uint8Array, propose: () => Promise<Answer>): Promise<Answer> {
    const refusal = this.#refusalOf(command);
    if (refusal !== null && this.#options.leads()) return Promise.reject(refusal);
    const { length } = command;
    const answer = propose();
    const ended = (): void => this.#count(-length);
    this.#count(length);
    answer.then(ended, ended);
    return answer;
  }

  #count(change: number): void {
    this.#pending += change;
    if (Math.abs(change) <= SMALL_BYTES) this.#pendingSmall += change;
  }

  #refusalOf(command: Uint8Array): QuorateError | null {
    const { local, limit, callsIn } = this.#options;
    const { bytes, leases } = (this.#size ??= local.size());
    const allowsLease = limit.allowsLease(leases);
    const isBusy = (command.length <= SMALL_BYTES ? this.#pendingSmall : this.#pending) >= limit.share;
    const promised = bytes + MOST_GROWTH * this.#pending;
    if (!isBusy && allowsLease && promised + MOST_GROWTH * command.length <= limit.maxBytes(bytes)) return null; // as most are
    const calls = callsIn(command);
    if (!allowsLease && calls.some(({ name }) => name === 'grant')) {
      const remedy = 'close sessions, or raise maxBytes and the heap of the members';
      return new QuorateError('store-full', `the store has ${leases} leases, the most that maxBytes allows; ${remedy}`);
    }
    const growth = calls.reduce((sum, call) => sum + Math.max(growthOf(local, call), 0), 0);
    const maxBytes = limit.maxBytes(bytes, promised - bytes + growth);
    if (growth > 0 && bytes + growth > maxBytes) {
      const found = `the store holds ${bytes} bytes, and ${growth} more exceed its limit of ${maxBytes}`;
      return new QuorateError('store-full', `${found}; delete keys, or raise maxBytes and the heap of the members`);
    }
    // Those under way may take the room, and what they replace stays until it is compacted. The client sends this one again.
    const mustWait = (growth > 0 && promised + growth > maxBytes) || (isBusy && calls.some(mayStore));
    return mustWait ? new OverloadedError('the size of pending writes in bytes', this.#pending) : null;
  }
}

type Local = RoomOptions['local'];

function mayStore({ name }: StateCall): boolean {
  return name === 'put' || name === 'enqueue' || name === 'transact';
}

/** How many bytes a call would add at most to what is there now. */
function growthOf(local: Local, { name, args }: StateCall): number {
  try {
    if (name === 'put') return growthOfPut(local, args[0] as string, args[1] as string);
    if (name === 'enqueue') return growthOfPut(local, args[1] as string, args[2] as string);
    return name === 'transact' ? growthOfTransaction(local, args[0] as Transaction, new Set()) : 0;
  } catch {
    return 0; // its arguments are wrong, so the state refuses it
  }
}

function growthOfPut(local: Local, key: string, value: string | null): number {
  return value === null ? 0 : key.length + value.length + ROW_BYTES - bytesOf(local, key);
}

function bytesOf(local: Local, key: string): number {
  const row = local.get(key);
  return row === null ? 0 : key.length + row[0].length + ROW_BYTES;
}

/**
 * Of the branch that adds more, since commands before it may decide which one runs.
 *
 * @param seen - keys whose bytes are counted off. Gets those of both branches, so that later steps do not count them again
 */
function growthOfTransaction(local: Local, { success, failure }: Transaction, seen: Set<string>): number {
  const seenBefore = [...seen];
  const ofBranch = (operations: readonly Operation[]): number => {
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
  return Math.max(ofBranch(success), ofBranch(failure));
}
