import type { Cancel, Clock } from '../core/index.js';
import { onDeadline } from '../waiting/index.js';

/** What a {@link TimeLimit} can hold: it keeps its place in the line itself, in one line at a time. */
export class Timed {
  /** @internal */
  due = 0;
  /** How long it may take, in milliseconds. */
  limitMs = 0;
  /** Those before and after it; undefined when it is in no line. @internal */
  before: Timed | undefined = undefined;
  /** @internal */
  after: Timed | undefined = undefined;
}

/**
 * Ends what takes too long. The limit is the same for almost all, so that who began first is due first: they stand in a line, and one
 * timer does for all. To begin and to end costs some nanoseconds; who has less time than others walks past those that are due later.
 */
export class TimeLimit<Item extends Timed> {
  readonly #clock: Clock;
  readonly #limitMs: number;
  readonly #expire: (item: Item) => void;
  /** Stands between the last and the first. */
  readonly #end = new Timed();
  #cancel: Cancel | undefined;
  /** When the timer fires. */
  #wakeAt = 0;

  constructor(clock: Clock, limitMs: number, expire: (item: Item) => void) {
    this.#clock = clock;
    this.#limitMs = limitMs;
    this.#expire = expire;
    this.#end.before = this.#end.after = this.#end;
    this.#end.due = -Infinity; // also before what is due at a negative time, which clocks may show
  }

  /** Its time begins, also when it had begun already. Who has just read the clock can say what it showed. */
  begin(item: Item, limitMs = this.#limitMs, now = this.#clock.now()): void {
    this.end(item);
    const due = now + limitMs;
    let before = this.#end.before!;
    while (before.due > due) before = before.before!;
    item.due = due;
    item.limitMs = limitMs;
    item.before = before;
    item.after = before.after!;
    before.after = item.after.before = item;
    this.#arm(now);
  }

  /** It has ended. Returns whether its time had begun, and was not up. */
  end(item: Item): boolean {
    const { before, after } = item;
    if (before === undefined) return false;
    before.after = after;
    after!.before = before;
    item.before = item.after = undefined;
    return true;
  }

  /** Ends all at once, and stops the timer. */
  expireAll(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#expireUntil(Infinity);
  }

  /** Sets the timer for the first in the line, unless it fires by then. */
  #arm(now: number): void {
    const first = this.#end.after!;
    if (first === this.#end || (this.#cancel !== undefined && this.#wakeAt <= first.due)) return;
    this.#cancel?.();
    this.#wakeAt = first.due;
    this.#cancel = onDeadline(this.#clock, Math.max(0, first.due - now), (firedAt) => {
      this.#cancel = undefined;
      this.#expireUntil(firedAt);
      this.#arm(firedAt);
    });
  }

  #expireUntil(now: number): void {
    for (let item = this.#end.after!; item !== this.#end && item.due <= now; item = this.#end.after!) {
      this.end(item as Item);
      this.#expire(item as Item);
    }
  }
}
