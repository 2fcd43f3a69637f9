import type { PlainInput } from '../../../core/codec/plain-type.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import type { StateCall } from '../command.ts';
import type { CollectionKind } from './collection.ts';
import { checkDuration, checkTimestamp } from './expiry.ts';
import { InsertionOrderedMap } from './map.ts';

/** When a scheduled command runs. Give `delayMs` or `at`. */
export interface ScheduleOptions {
  /** Runs the command after this many milliseconds. */
  readonly delayMs?: number;
  /** Runs the command when `context.time` reaches this time. */
  readonly at?: number;
  /** Identifies the scheduled call. A waiting call with the same id is replaced. @defaultValue a new id */
  readonly id?: string;
}

/** What queries see of a {@link ReplicatedSchedule}. */
export interface ScheduleReader {
  /** The number of scheduled calls. */
  readonly size: number;
  /** Returns when the call with this id is due, comparable to `context.time`; `undefined` if no such call waits. */
  timeOf(id: string): number | undefined;
}

/** A replicated schedule, with the methods that commands use to add and cancel calls that run later. */
export interface ReplicatedSchedule extends ScheduleReader {
  /**
   * Schedules a command of this state to run once at a later time, even if the leader changes. If the command throws,
   * it changes nothing, and `onError` of the member that ran it gets the error.
   *
   * @param args - the arguments of the command, as plain data
   * @returns the id of the call
   * @throws InvalidOptionError for an unknown command, or invalid arguments or options
   */
  add<const Args extends readonly unknown[]>(command: string, args: PlainInput<Args>, options: ScheduleOptions): string;
  /** Cancels a call. Returns whether it was still waiting. */
  delete(id: string): boolean;
}

export const SCHEDULE = 'schedule';

/**
 * Declares a schedule: calls of the state's own commands that run at a later time.
 *
 * If the running release lacks a timer's command, that is reported and the timer waits.
 *
 * Clock skew. `context.time` never goes backwards, and follows the median of the members' clocks. A member that commits
 * alone trusts its own clock. If most clocks were ahead for over 5 s, cluster time stays ahead and runs 1 % slower
 * until they catch up. Meanwhile, `status().problems` includes `clock-differs`. Delays still work, but `at` and
 * `expiresAt` fire early.
 */
export function schedule(): CollectionKind<ReplicatedSchedule, ScheduleReader> {
  return { kind: SCHEDULE, create: (changes, expiries) => new ScheduleCollection(changes, expiries) };
}

/** Scheduled calls by id. A call is stored as an expiring entry, and runs when it expires. */
class ScheduleCollection extends InsertionOrderedMap<string, StateCall> implements ReplicatedSchedule {
  timeOf(id: string): number | undefined {
    return this.expiresAt(id);
  }

  add(name: string, args: unknown, options: ScheduleOptions): string {
    this.changes.requireOpen();
    const { commands } = this.expiries!;
    checkOptionKeys('add', options, 'delayMs at id');
    const { delayMs, at, id = commands.newId() } = options;
    if (!commands.has(name)) throw new InvalidOptionError('command', name, 'the name of a command of this state');
    if (!Array.isArray(args)) throw new InvalidOptionError('args', args, 'an array of the arguments');
    if (typeof id !== 'string') throw new InvalidOptionError('id', id, 'a string');
    if ((delayMs === undefined) === (at === undefined)) {
      throw new InvalidOptionError('delayMs', delayMs, 'set if at is not set, and left out otherwise');
    }
    const expiry =
      at === undefined
        ? { ttlMs: Math.max(checkDuration('delayMs', delayMs, 0), 1) }
        : { expiresAt: checkTimestamp('at', at) };
    const trimmedArgs = args.slice(0, args.findLastIndex((arg) => arg !== undefined) + 1);
    this.set(id, { name, args: trimmedArgs }, expiry);
    return id;
  }
}
