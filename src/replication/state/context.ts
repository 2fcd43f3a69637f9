import { nextRandom, seedRandom, type RandomState } from '../../base/core/random.js';
import type { Agenda } from './agenda.js';
import type { Plain } from './plain.js';

/** What a query may ask for besides the collections. */
export interface QueryContext {
  /** Milliseconds since the Unix epoch: the time of this member, and at least that of the last command. */
  readonly time: number;
}

/** When a scheduled command runs. Give `delayMs` or `at`. */
export interface ScheduleOptions {
  /** After so many milliseconds. */
  readonly delayMs?: number;
  /** When `context.time` reaches this. */
  readonly at?: number;
  /** What `cancel` finds it by. It replaces a call with the same id that still waits. @defaultValue a new id */
  readonly id?: string;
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
  /**
   * Has a command of this state run once at a later time, whichever member leads by then. If it throws then, nothing of it happens,
   * and `onError` of the member that ran it gets the error.
   *
   * @param args - plain data
   * @returns its id
   * @throws InvalidOptionError
   */
  schedule<const Args extends readonly unknown[]>(command: string, args: Plain<Args>, options: ScheduleOptions): string;
  /** Cancels a scheduled command. Returns whether it was still waiting. */
  cancel(id: string): boolean;
}

/** One for all commands of a state: what they ask for is worked out when they do. */
export class StateContext implements CommandContext {
  time = 0;
  index = 0;
  #random: RandomState | null = null;
  readonly #agenda: () => Agenda;

  constructor(agenda: () => Agenda) {
    this.#agenda = agenda;
  }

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

  schedule(command: string, args: readonly unknown[], options: ScheduleOptions): string {
    return this.#agenda().schedule(command, args, options);
  }

  cancel(id: string): boolean {
    return this.#agenda().cancel(id);
  }
}
