/**
 * Issues unique ids in blocks, by advancing a counter in the store with compare-and-set. If the counter may have lost
 * updates, as after a restore from backup, it can skip ahead so that ids do not repeat.
 */
import { describeValue, MalformedError, OverloadedError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { type LogOptions, Reporter, type Warner } from '../../../core/report.ts';
import { unlessAborted, holdProcessUntil } from '../../../core/waiting/index.ts';
import { nullOnError } from '../../../engines/client/errors.ts';
import { MIN_RESTORED_INDEX } from '../../../host/log/restored-index.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { checkName } from '../checks.ts';
import type { Entry } from '../entry.ts';
import { internalsOf } from '../internals.ts';
import type { CoordinationStore } from '../store.ts';
import { signalOf } from '../waits.ts';

/** Options of {@link IdBlocks}. */
export interface IdBlocksOptions extends LogOptions {
  /**
   * How many numbers a block has; 1 to 1,000,000,000. Larger blocks need fewer requests, but leave larger gaps when a
   * process ends.
   *
   * @defaultValue 1000
   */
  readonly size?: number;
  /**
   * The first number to issue, unless the stored counter is higher. If you give it, the numbers do not jump ahead on
   * Redis or after a restore. So on Redis it needs `unsafe`, and after the store has lost data, you must raise it above
   * all issued numbers.
   *
   * @defaultValue 1
   */
  readonly first?: number;
  /**
   * Applies only to an engine that may lose acknowledged writes, such as Redis. With `true`, numbers start at `first`,
   * and can be issued twice after such a loss. With `false`, a new counter starts at the current time in microseconds
   * since 1970, which makes repeated numbers rare, and `first` or a stored counter with small numbers is refused.
   *
   * @defaultValue `false`
   */
  readonly unsafe?: boolean;
}

/** A range of numbers reserved for one process: from `first` to `last`, inclusive. */
export interface IdBlock {
  readonly first: number;
  readonly last: number;
}

/**
 * A counter at or above this value is assumed to have been initialized from the clock, in microseconds since 1970. The
 * value corresponds to the year 2001.
 */
const MIN_CLOCK_BASED = 1e15;

/** If this many revisions have passed since a counter was written, the store was probably restored in between. */
const RESTORE_GAP = 1e7;

/**
 * A gap that only a restore explains. A restore advances the revision by one for each microsecond since 2020, or since
 * the previous restore.
 */
const CERTAIN_RESTORE_GAP = 1e9;

/** Returns the first free id that a counter's entry holds, or `null` if the entry is not an id counter. */
export function parseCounter({ key, text }: Entry): number | null {
  return key.startsWith('ids/') && /^\d{1,16}$/.test(text) ? Number(text) : null;
}

/**
 * Returns how many ids a counter must skip if the store was restored from a backup after the counter's last write, and
 * 0 otherwise.
 */
export function skipAfterRestore({ engine }: CoordinationStore, revision: bigint, counter: Entry): number {
  const gap = Number(revision - counter.revision);
  return engine === 'quorate' && revision >= MIN_RESTORED_INDEX && gap >= RESTORE_GAP ? gap : 0;
}

/**
 * Issues numbers that are unique across processes. Each process reserves a block at a time, so most calls of `next`
 * need no request. Numbers increase within a process, but not across processes, and there can be gaps. After an
 * embedded store is restored from a backup, the numbers jump ahead to 15-digit values, to skip those issued since the
 * backup, unless you give `first`.
 *
 * On Redis, a new counter starts from the current time (16 digits), so that it stays ahead of old ids after data loss.
 * Since Redis can lose writes in any failover, small numbers, as for a 32-bit column, need `unsafe: true` there.
 */
export class IdBlocks {
  readonly #store: CoordinationStore;
  readonly #key: string;
  readonly #size: number;
  readonly #first: number;
  readonly #hasFirstOption: boolean;
  readonly #warner: Warner;
  readonly #mayLoseWrites: boolean;
  /** The end of the last block that this process took. */
  #reservedEnd = 0;
  #block: IdBlock = { first: 1, last: 0 };
  #refilling: Promise<void> | null = null;

  /**
   * @throws InvalidOptionError
   * @throws QuorateError with code `no-fencing` for `first` without `unsafe`, on an engine that may lose writes
   */
  constructor(store: CoordinationStore, name: string, options: IdBlocksOptions = {}) {
    const { size = 1000, first = 1, unsafe = false } = options;
    checkOptionKeys('IdBlocks', options, 'size first unsafe log');
    this.#store = store;
    this.#key = `ids/${checkName(name)}`;
    this.#size = checkNumber('size', size, { min: 1, max: 1_000_000_000 });
    this.#first = checkNumber('first', first, { min: 0 });
    this.#hasFirstOption = options.first !== undefined;
    this.#warner = new Reporter({ log: options.log ?? internalsOf(store).log });
    this.#mayLoseWrites = store.caps.fencing === 'none' && !unsafe;
    if (!this.#mayLoseWrites) return;
    if (this.#hasFirstOption) throw this.#unsafeError(`count from first (${first})`, 'leave out first, ');
    const problem = `${store.engine} may lose writes, so the ids of ${JSON.stringify(name)} follow the clock (16 digits)`;
    this.#warner.warn('no-fencing', `${problem}; keep the clocks synchronized, or ids can repeat after a failover`);
  }

  /**
   * Returns the next unique number.
   *
   * @throws whatever {@link IdBlocks.take} throws, when a new block is needed
   */
  async next(options?: CallOptions): Promise<number> {
    const signal = signalOf('next', options, this.#warner);
    for (;;) {
      const { first, last } = this.#block;
      if (first <= last) {
        this.#block = { first: first + 1, last };
        return first;
      }
      await unlessAborted((this.#refilling ??= this.#refill()), signal); // an abort does not affect other callers
    }
  }

  async #refill(): Promise<void> {
    try {
      this.#block = await this.take();
    } finally {
      this.#refilling = null;
    }
  }

  /**
   * Reserves a whole block of numbers, and returns its range.
   *
   * @throws QuorateError with code `unavailable` or `timeout` if the engine does not answer. It is safe to call `take`
   * again: no number is issued twice.
   * @throws QuorateError with code `went-back` if the stored counter is below numbers that this process has already
   * reserved, or if the store was restored from a backup and `first` has not been raised above its counter
   * @throws QuorateError with code `no-fencing` for a counter with small numbers on an engine that may lose writes
   * @throws OverloadedError when all numbers are used up
   */
  async take(options?: CallOptions): Promise<IdBlock> {
    return holdProcessUntil(this.#store.clock, this.#reserveBlock({ signal: signalOf('take', options, this.#warner) }));
  }

  async #reserveBlock(options: CallOptions): Promise<IdBlock> {
    for (;;) {
      const reservedEnd = this.#reservedEnd; // capture first: the read may miss a block that is reserved concurrently
      const { entry, skipped } = await this.#readCounter(options);
      const counter = entry === null ? null : this.#parse(entry.text);
      const mayJump = this.#mayJump(counter);
      const first = this.#firstFree(counter) + (mayJump ? skipped : 0);
      if (first < reservedEnd) throw this.#rollbackError(first);
      const isOutdated = !mayJump && skipped >= CERTAIN_RESTORE_GAP && counter !== null && counter > this.#first;
      if (isOutdated) throw new QuorateError('went-back', this.#describeRestore(first));
      const end = first + this.#size;
      if (end > Number.MAX_SAFE_INTEGER) throw new OverloadedError(this.#key, Number.MAX_SAFE_INTEGER);
      const put = this.#store.put(this.#key, `${end}`, { ...options, ifRevision: entry?.revision ?? 0n });
      if ((await nullOnError('conflict', put)) === null) continue; // another process was faster
      this.#reservedEnd = Math.max(this.#reservedEnd, end);
      // A counter that is new or long unused looks the same as one that the backup lacks.
      if (!mayJump && skipped >= RESTORE_GAP) this.#warner.warn('went-back', this.#describeRestore(first));
      return { first, last: end - 1 };
    }
  }

  /**
   * Reads the counter, and computes how many ids to skip. After a restore from backup, the counter may be outdated or
   * missing, so ids could repeat. A restore makes the embedded store's revision jump far ahead, so in a restored store
   * one id is skipped for each revision since the counter was written.
   */
  async #readCounter(options: CallOptions): Promise<{ readonly entry: Entry | null; readonly skipped: number }> {
    if (this.#store.engine !== 'quorate') return { entry: await this.#store.get(this.#key, options), skipped: 0 };
    const { entries, revision } = await this.#store.list(this.#key, { ...options, limit: 1 });
    const entry = entries.find(({ key }) => key === this.#key) ?? null;
    return { entry, skipped: revision < MIN_RESTORED_INDEX ? 0 : Number(revision - (entry?.revision ?? 0n)) };
  }

  /**
   * Returns the first unreserved id. On an engine that may lose writes, the id is at least the current time in
   * microseconds, so that a lost counter update is unlikely to repeat ids. A counter that started with small ids cannot
   * be raised, because its ids may have to fit in 32 bits.
   */
  #firstFree(counter: number | null): number {
    if (!this.#mayLoseWrites) return Math.max(this.#first, counter ?? 0);
    const nowUs = Math.floor(1000 * this.#store.clock.wall()); // small on a test's virtual clock
    if (counter !== null && counter < MIN_CLOCK_BASED && nowUs >= MIN_CLOCK_BASED)
      throw this.#unsafeError(`continue at ${counter}`, 'delete the key to get ids of 16 digits, ');
    return Math.max(this.#first, counter ?? 0, nowUs);
  }

  /** Whether the counter may skip ahead after a restore. If the user set `first`, it must have done so before. */
  #mayJump(counter: number | null): boolean {
    const hasJumped = Math.max(counter ?? 0, this.#reservedEnd) >= MIN_RESTORED_INDEX;
    return !this.#hasFirstOption || (this.#first < MIN_RESTORED_INDEX && hasJumped);
  }

  #describeRestore(first: number): string {
    const problem = `the store was restored from a backup, and the counter ${this.#key} would continue at ${first}`;
    return `${problem}; set the option \`first\` above all ids issued so far, or they will repeat`;
  }

  #unsafeError(action: string, remedy: string): QuorateError {
    const problem = `${this.#store.engine} may lose writes, so ${this.#key} cannot ${action} without repeating ids after a failover or a restart`;
    return new QuorateError('no-fencing', `${problem}; ${remedy}use another engine, or pass unsafe: true`);
  }

  #parse(text: string): number {
    if (/^\d{1,16}$/.test(text) && Number(text) <= Number.MAX_SAFE_INTEGER) return Number(text);
    const remedy = 'delete the key, and set the option `first` above all issued ids';
    throw new MalformedError(`the key ${this.#key} holds ${describeValue(text)}, which is not a counter; ${remedy}`);
  }

  #rollbackError(first: number): QuorateError {
    const problem = `the counter ${this.#key} in ${this.#store.engine} decreased from ${this.#reservedEnd} to ${first}`;
    return new QuorateError('went-back', `${problem}; set the option \`first\` above all ids issued so far`);
  }
}
