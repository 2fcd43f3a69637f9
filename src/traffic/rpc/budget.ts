/**
 * Bounds the memory that an RPC server spends on large messages. Calls reserve bytes from a shared budget, and wait
 * while it is exhausted. A call whose transfer stalls is evicted when others need the memory.
 *
 * A call can wait at three points: before it reads or encodes a large message (`reserve`), before its handler starts
 * (`reserve` with 0 bytes), and after its handler has returned a large response (`untilMayExceed`).
 */
import type { Cancel, Clock } from '../../core/clock.ts';
import { onDeadline } from '../../core/waiting/index.ts';

/** The memory that a server may use for large messages, in each direction. */
export const BUDGET_BYTES = 256 << 20;

/** Messages up to this size are not counted: the limit on open calls bounds their memory. */
export const SMALL_BYTES = 64 << 10;

/** For fairness, one connection may use at most this fraction of the memory that other connections are not using. */
const MAX_CONNECTION_SHARE = 3 / 4;

/**
 * A response that is already encoded may exceed the budget, up to this multiple of it. Its memory is already allocated,
 * so making it wait would save nothing.
 */
const OVERDRAFT_FACTOR = 4;

/**
 * A message counts as stalled if fewer than `PROGRESS_BYTES` were transferred in this many seconds. Sending gets
 * longer, because clients may pause between items. `overdrawn` applies when usage is far above the budget.
 */
const STALL_SECONDS = { receiving: 5, sending: 60, overdrawn: 5 };
const PROGRESS_BYTES = 16 << 10;

/**
 * For calls that can wait in `untilMayExceed`, the short `STALL_SECONDS.overdrawn` timeout applies only after responses
 * have been queueing for memory for this many seconds.
 */
const MAX_DELAY_SECONDS = 15;

/**
 * Handlers that waited for memory are started gradually: one for each call that finishes, plus this many per second.
 * The fixed rate ensures progress when the running calls are long polls, which rarely finish.
 */
const STARTS_PER_SECOND = 64;

/** A call that reserves memory from a budget, for one message at a time. */
export interface BudgetHolder {
  /**
   * The connection to which the call's memory is charged. If it is unknown, this is the call itself, and the
   * per-connection cap of `#cappedBytes` does not apply.
   */
  readonly connection: object;
  /** The called method, if the call may wait in `untilMayExceed`. */
  readonly path?: string;
  /** Called when the call's message has stalled and other calls need the memory. */
  stalled(): void;
}

/**
 * Counts the bytes of large messages in one direction, and makes calls wait for free memory. See
 * `docs/decisions/0046-large-messages-wait.md`.
 */
export class Budget {
  readonly maxBytes: number;
  readonly #clock: Clock;
  readonly #stallSeconds: number;
  /** Each call's reservation, oldest first. */
  readonly #reservations = new Map<BudgetHolder, { bytes: number; movedBytes: number; idleSeconds: number }>();
  readonly #waiting = new Map<BudgetHolder, { readonly bytes: number; readonly resolve: () => void }>();
  /** The waiting calls whose handlers have already returned, and the total size of their outputs by method. */
  readonly #waitingResponses = new Set<BudgetHolder>();
  readonly #waitingResponseBytes = new Map<string | undefined, number>();
  /** The reserved bytes of each connection. */
  readonly #byConnection = new WeakMap<object, number>();
  #bytes = 0;
  /**
   * The reserved bytes, counting at most `MAX_CONNECTION_SHARE` of the budget for each connection. Admission uses this
   * total, so that one connection that is over its share cannot block the others.
   */
  #cappedBytes = 0;
  /** For how many consecutive stall checks `#waitingResponses` has not been empty. */
  #responseWaitSeconds = 0;
  #cancelCheck: Cancel | undefined;

  constructor(direction: 'receiving' | 'sending', clock: Clock, maxBytes = BUDGET_BYTES) {
    this.maxBytes = maxBytes;
    this.#clock = clock;
    this.#stallSeconds = STALL_SECONDS[direction];
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  reservedBytes(call: BudgetHolder): number {
    return this.#reservations.get(call)?.bytes ?? 0;
  }

  /**
   * Whether a call may reserve memory now. The size of its message is ignored, so that small messages cannot starve
   * large ones. The call with the oldest reservation is always admitted, which prevents deadlock.
   */
  hasCapacity(call: BudgetHolder): boolean {
    return (
      this.#isWithinShare(call, this.maxBytes - this.#cappedBytes) || this.#reservations.keys().next().value === call
    );
  }

  /** Whether the call may reserve memory beyond the budget, up to `OVERDRAFT_FACTOR` times its size. */
  mayExceed(call: BudgetHolder): boolean {
    return this.reservedBytes(call) > 0 || this.#isWithinShare(call, OVERDRAFT_FACTOR * this.maxBytes - this.#bytes);
  }

  /** Waits until `mayExceed` is true, and then reserves bytes. `release` also ends the wait. */
  untilMayExceed(call: BudgetHolder, bytes: number): Promise<void> {
    if (this.#waitingResponses.size === 0) this.#responseWaitSeconds = 0;
    this.#waitingResponses.add(call);
    this.#countWaitingResponse(call, bytes);
    return new Promise((resolve) => this.#waiting.set(call, { bytes, resolve }));
  }

  /**
   * Whether a unary handler must wait before it starts. It must if its connection alone holds `maxBytes`. It also must
   * if `maxBytes` of the same method's responses are already waiting for memory, and its own response would have to
   * wait too.
   */
  isBacklogged(call: BudgetHolder): boolean {
    if (this.#bytes < this.maxBytes) return false;
    if (this.#connectionBytes(call) >= this.maxBytes) return true;
    return (this.#waitingResponseBytes.get(call.path) ?? 0) >= this.maxBytes && !this.mayExceed(call);
  }

  /**
   * Reserves bytes once capacity is free. A request for 0 bytes waits only until `isBacklogged` is false.
   * Returns a promise only if the call must wait. `release` also ends the wait.
   */
  reserve(call: BudgetHolder, bytes: number): Promise<void> | undefined {
    if (this.#admits(call, bytes)) return void this.take(call, bytes);
    return new Promise((resolve) => this.#waiting.set(call, { bytes, resolve }));
  }

  /** Sets how many bytes the call holds. */
  take(call: BudgetHolder, bytes: number): void {
    this.#adjustTotals(call, bytes - this.reservedBytes(call));
    this.#reservations.set(call, { movedBytes: 0, idleSeconds: 0, ...this.#reservations.get(call), bytes });
    this.#scheduleCheck();
  }

  /** Records that a part of the call's message was received or sent. */
  recordProgress(call: BudgetHolder, bytes: number): void {
    const reservation = this.#reservations.get(call);
    if (reservation === undefined) return;
    reservation.movedBytes += bytes;
    if (reservation.movedBytes >= PROGRESS_BYTES) reservation.movedBytes = reservation.idleSeconds = 0;
  }

  /** Ends the call's wait, and frees its bytes for waiting calls. */
  release(call: BudgetHolder): void {
    this.#endWait(call);
    if (!this.#reservations.has(call)) return;
    this.#adjustTotals(call, -this.reservedBytes(call));
    this.#reservations.delete(call);
    this.#serveWaiting();
    if (this.#reservations.size > 0) return;
    this.#cancelCheck?.();
    this.#cancelCheck = undefined;
  }

  #admits(call: BudgetHolder, bytes: number): boolean {
    if (this.#waitingResponses.has(call)) return this.mayExceed(call);
    return bytes === 0 ? !this.isBacklogged(call) : this.hasCapacity(call);
  }

  #connectionBytes({ connection }: BudgetHolder): number {
    return this.#byConnection.get(connection) ?? 0;
  }

  #isWithinShare(call: BudgetHolder, freeBytes: number): boolean {
    const connectionBytes = this.#connectionBytes(call);
    return connectionBytes < MAX_CONNECTION_SHARE * (connectionBytes + freeBytes);
  }

  #adjustTotals(call: BudgetHolder, change: number): void {
    const connectionBytes = this.#connectionBytes(call);
    const share = call.connection === call ? Infinity : MAX_CONNECTION_SHARE * this.maxBytes;
    this.#bytes += change;
    this.#cappedBytes += Math.min(connectionBytes + change, share) - Math.min(connectionBytes, share);
    this.#byConnection.set(call.connection, connectionBytes + change);
  }

  #countWaitingResponse({ path }: BudgetHolder, change: number): void {
    this.#waitingResponseBytes.set(path, (this.#waitingResponseBytes.get(path) ?? 0) + change);
  }

  #endWait(call: BudgetHolder): void {
    if (this.#waitingResponses.delete(call)) this.#countWaitingResponse(call, -this.#waiting.get(call)!.bytes);
    this.#waiting.get(call)?.resolve();
    this.#waiting.delete(call);
  }

  /**
   * Admits the waiting calls for which there is now enough memory.
   *
   * @param maxStarts - the maximum number of waiting handlers to start. If all started at once, their responses would
   *   exceed the budget again
   */
  #serveWaiting(maxStarts = 1): void {
    for (const [call, { bytes }] of this.#waiting) {
      if (!this.#admits(call, bytes) || (bytes === 0 && maxStarts-- <= 0)) continue;
      this.take(call, bytes);
      this.#endWait(call);
    }
  }

  #shouldEvict(call: BudgetHolder, idleSeconds: number): boolean {
    const isUrgent = call.path === undefined || this.#responseWaitSeconds > MAX_DELAY_SECONDS;
    if (isUrgent && this.#bytes > MAX_CONNECTION_SHARE * OVERDRAFT_FACTOR * this.maxBytes)
      return idleSeconds > STALL_SECONDS.overdrawn;
    if (idleSeconds <= this.#stallSeconds) return false;
    return [...this.#waiting.keys()].some(({ connection }) => connection !== call.connection);
  }

  /**
   * Schedules the stall check. It counts ticks, not elapsed time, so that a pause of this process is not blamed on
   * clients.
   */
  #scheduleCheck(): void {
    this.#cancelCheck ??= onDeadline(this.#clock, 1000, () => {
      this.#cancelCheck = undefined;
      this.#scheduleCheck();
      this.#serveWaiting(STARTS_PER_SECOND);
      this.#responseWaitSeconds = this.#waitingResponses.size === 0 ? 0 : this.#responseWaitSeconds + 1;
      for (const [call, reservation] of [...this.#reservations]) {
        if (reservation.bytes === 0 || this.#waiting.has(call) || !this.#shouldEvict(call, ++reservation.idleSeconds))
          continue;
        call.stalled();
        this.release(call);
      }
    });
  }
}
