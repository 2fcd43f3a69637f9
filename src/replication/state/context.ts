import { QuorateError } from '../../core/errors.ts';
import { nextRandom, seedRandom, type RandomState } from '../../core/random.ts';

/** The context that a query gets along with the collections. */
export interface QueryContext {
  /** Milliseconds since the Unix epoch, by this member's clock. Never earlier than the time of the last command. */
  readonly time: number;
}

/** The context that a command gets along with the collections. */
export interface CommandContext {
  /**
   * Milliseconds since the Unix epoch, by the clocks of the members. This time never goes backwards and never stops.
   * While it is ahead of the members' clocks, it runs 1 % slower than they do.
   */
  readonly time: number;
  /** The number of the command. It increases with each command, so it can serve as a fencing token. It has gaps. */
  readonly index: number;
  /** An id unique to this command, such as `'lw3k9d2p-1f'`. Use it to name what the command creates. */
  readonly id: string;
  /** Returns a random number in [0, 1). It is predictable, so do not use it for secrets. */
  random(): number;
}

/** One context object, reused for all commands of a state. Its id and random generator are computed on demand. */
export class StateContext implements CommandContext {
  time = 0;
  index = 0;
  #random: RandomState | null = null;

  /**
   * Adds a job to a queue. This default throws; a state that has job queues replaces it. `quorate/app` declares its
   * type.
   */
  addJob: (...args: readonly unknown[]) => string = () => {
    const remedy = 'open the state with openApp of quorate/app, or in tests with openTestApp';
    throw new QuorateError('not-supported', `context.addJob needs queues in the log of the state; ${remedy}`);
  };

  /** Resets the context before a command runs or reruns. */
  begin(index: number, time: number): void {
    this.index = index;
    this.time = time;
    this.#random = null;
  }

  get id(): string {
    return `${this.time.toString(36)}-${this.index.toString(36)}`;
  }

  random(): number {
    this.#random ??= seedRandom(this.index, Math.floor(this.index / 2 ** 32));
    return nextRandom(this.#random);
  }
}
