import { MalformedError } from '../core/errors.ts';
import { checkNodeId, type NodeId } from '../core/node-id.ts';
import { checkNumber } from '../core/options.ts';
import { isCount } from '../core/parsing.ts';

/** A timestamp of a {@link LamportClock}. Plain data. Timestamps are unique as long as node ids are unique. */
export interface LamportTimestamp {
  /** The value of the clock's counter at the event: a whole number from 1. */
  readonly time: number;
  readonly node: NodeId;
}

/** Options of a {@link LamportClock}. */
export interface LamportClockOptions {
  /** The id of this node. Timestamps with the same time are ordered by id. */
  readonly id: NodeId;
  /**
   * The time of the last timestamp that this node created or received before it restarted.
   *
   * @defaultValue 0, for a node that starts for the first time
   */
  readonly after?: number;
}

/**
 * A logical clock based on a counter (Lamport, 1978). An effect always comes after its cause, and all nodes put all
 * events in the same order. The numbers are unrelated to wall-clock time: use a `HybridClock` for that.
 */
export class LamportClock {
  readonly #node: NodeId;
  #time: number;

  /** @throws InvalidOptionError */
  constructor(options: LamportClockOptions) {
    const { id, after = 0 } = options;
    this.#node = checkNodeId('id', id);
    this.#time = checkNumber('after', after, { min: 0 });
  }

  /** The time of the last event; 0 before the first. */
  get time(): number {
    return this.#time;
  }

  /** Returns a timestamp for a local event, such as a sent message. */
  tick(): LamportTimestamp {
    return { time: ++this.#time, node: this.#node };
  }

  /**
   * Advances the clock past the timestamp of a received message, and returns a timestamp for the arrival.
   *
   * @throws MalformedError if the received time is not a whole number from 0 to 2^52. A correct node never reaches that
   * limit
   */
  receive({ time }: LamportTimestamp): LamportTimestamp {
    if (!isCount(time) || time > MAX_TIME)
      throw new MalformedError('the received time must be a whole number from 0 to 2^52');
    this.#time = Math.max(this.#time, time);
    return this.tick();
  }
}

/**
 * The largest time accepted from a peer. It is half the safe integer range, so that a faulty peer cannot make this
 * node's counter overflow.
 */
const MAX_TIME = 2 ** 52;

/** A total order: by time, then by id. Negative if `a` is earlier, positive if `b` is earlier, 0 if they are equal. */
export function compareLamportTimestamps(a: LamportTimestamp, b: LamportTimestamp): number {
  return a.time - b.time || (a.node < b.node ? -1 : Number(a.node > b.node));
}
