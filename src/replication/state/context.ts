import { nextRandom, seedRandom, type RandomState } from '../../base/core/random.js';

/** What a query may ask for besides the collections. */
export interface QueryContext {
  /** Milliseconds since the Unix epoch: the time of this member, and at least that of the last command. */
  readonly time: number;
}

/** What a command may ask for besides the collections. */
export interface CommandContext {
  /**
   * Milliseconds since the Unix epoch, by the clocks of the members. It never goes back, and never stands still: while it is ahead
   * of those clocks, it runs 1 % slower.
   */
  readonly time: number;
  /** The number of the command. It grows with each one, as a fencing token must, and not without gaps. */
  readonly index: number;
  /** A name that no other command has, such as `'lw3k9d2p-1f'`, for what this one creates. */
  readonly id: string;
  /** Draws a number from 0 to below 1. Others can foretell it: not for secrets. */
  random(): number;
}

/** One for all commands of a state: what they ask for is worked out when they do. */
export class StateContext implements CommandContext {
  time = 0;
  index = 0;
  #random: RandomState | null = null;

  /** A command begins, or begins again. */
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
