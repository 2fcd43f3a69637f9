import { withDatesAsStrings } from '../../../core/codec/stored-json.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber } from '../../../core/options.ts';
import { encode } from '../../engine-client/strings.ts';
import { MAX_BATCH, MAX_TEXT_BYTES } from '../engine.ts';
import { MAX_MS } from '../rules.ts';
import { decode } from '../values.ts';
import { foreignSyntaxError } from './foreign-syntax.ts';
import { timingOf, type Trigger } from './timing.ts';

/** What a schedule does with its slots, the times at which it is due. */
export interface ScheduleRules<Input = unknown> {
  /** The input of each run, stored as JSON. In a queue the input may take about 1,300 bytes. @defaultValue none */
  readonly input?: Input;
  /**
   * What to do with missed slots: those that passed while no replica ran, or that are more than 30 seconds late. `skip`
   * runs none, `latest` runs the last one, and `all` runs the last `maxBacklog`. Slots that do not run are counted and
   * reported. With `skip`, slots are also missed while the queue is paused.
   *
   * @defaultValue `'latest'`
   */
  readonly missed?: 'skip' | 'latest' | 'all';
  /**
   * What to do with a slot while an earlier run is unfinished. `skip` drops it, `wait` runs it afterwards, and `allow`
   * runs both at once.
   *
   * @defaultValue `'wait'`
   */
  readonly overlap?: 'skip' | 'wait' | 'allow';
  /**
   * The maximum number of runs that may accumulate because of `missed: 'all'` or `overlap: 'wait'`; at most 1,000.
   *
   * @defaultValue 100
   */
  readonly maxBacklog?: number;
  /**
   * The version number of this definition. A definition always replaces a stored one whose version is lower, and never
   * one whose version is higher. Leave it out if a rollback of your code should roll the schedule back too.
   *
   * @defaultValue 0
   */
  readonly version?: number;
  /**
   * Which processes add the jobs of a schedule in a queue. `definers`: those that have defined it, while they run.
   * `workers`: any worker of the queue, until `unschedule`. Use `workers` for schedules that are made at run time.
   *
   * @defaultValue `'definers'`
   */
  readonly runBy?: 'definers' | 'workers';
}

/** When a schedule is due, and the rules for its runs. */
export type ScheduleDefinition<Input = unknown> = ScheduleRules<Input> &
  (
    | {
        /**
         * Five fields (minute, hour, day, month, weekday), six with seconds first, or a name such as `@daily`.
         * Weekday 1 is Monday, unlike in Quartz.
         */
        readonly cron: string;
        /**
         * A full name such as `Europe/Berlin`. Abbreviations are ambiguous: `EST` has no daylight saving time, and
         * `BST` is refused. `Etc/GMT+2` is two hours behind UTC.
         *
         * @defaultValue `'UTC'`, not the zone of the machine
         */
        readonly zone?: string;
        readonly everyMs?: undefined;
      }
    | {
        /**
         * The interval in milliseconds; at least 10. Slots are multiples of it since the Unix epoch, so the first one
         * may come sooner than a full interval.
         */
        readonly everyMs: number;
        readonly cron?: undefined;
        readonly zone?: undefined;
      }
  );

type Rules = Required<Omit<ScheduleRules, 'input' | 'runBy'>> & {
  readonly input?: unknown;
  readonly runBy?: 'workers';
};

/** A definition with its defaults, as it is stored. */
export type Definition = Trigger & Rules;

export const DEFINITION_KEYS = 'cron zone everyMs input missed overlap maxBacklog version runBy';

/**
 * Validates and normalizes a definition, so that equal definitions have the same JSON.
 *
 * @throws InvalidOptionError; QuorateError with code `not-encodable` or `too-large`
 */
export function checkDefinition(options: ScheduleDefinition): Definition {
  const trigger = triggerOf(options);
  if ('cron' in trigger) {
    try {
      timingOf(trigger); // throws for a wrong expression or an unknown zone
    } catch (error) {
      throw foreignSyntaxError({ cron: trigger.cron, zone: 'UTC' }) ?? error;
    }
  }
  return { ...trigger, ...checkRules(options) };
}

/**
 * Validates a schedule's options other than its timing, and fills in the defaults.
 *
 * @throws as {@link checkDefinition}
 */
export function checkRules(options: ScheduleRules): Rules {
  const { input, missed = 'latest', overlap = 'wait', maxBacklog = 100, version = 0, runBy = 'definers' } = options;
  if (!['skip', 'latest', 'all'].includes(missed))
    throw new InvalidOptionError('missed', missed, 'skip, latest or all');
  if (!['skip', 'wait', 'allow'].includes(overlap))
    throw new InvalidOptionError('overlap', overlap, 'skip, wait or allow');
  if (!['definers', 'workers'].includes(runBy)) throw new InvalidOptionError('runBy', runBy, 'definers or workers');
  return {
    missed,
    overlap,
    maxBacklog: checkNumber('maxBacklog', maxBacklog, { min: 1, max: MAX_BATCH }),
    version: checkNumber('version', version, { min: 0 }),
    ...(input !== undefined && { input: decode(encode('the input', input, MAX_TEXT_BYTES)) }),
    ...(runBy === 'workers' && { runBy }), // Stored format: the default is omitted, and checksums depend on that
  };
}

/**
 * Whether two definitions with equal checksums differ in that only `given` has dates. Stored format: 1.1.0 writes them
 * as strings each time it stores a schedule.
 */
export function restoresDates(given: Definition, stored: Definition): boolean {
  return withDatesAsStrings(given.input) !== given.input && withDatesAsStrings(stored.input) === stored.input;
}

/** Extracts a definition's cron expression or interval. @throws InvalidOptionError */
export function triggerOf({ cron, zone, everyMs }: ScheduleDefinition): Trigger {
  if (everyMs === undefined) {
    if (typeof cron === 'string') return { cron, zone: zone ?? 'UTC' };
    throw new InvalidOptionError('cron', cron, 'a cron expression such as "0 3 * * *", unless everyMs is given');
  }
  if (cron !== undefined) throw new InvalidOptionError('cron', cron, 'left out with everyMs');
  if (zone !== undefined) throw new InvalidOptionError('zone', zone, 'left out with everyMs; use cron for local times');
  return { everyMs: checkNumber('everyMs', everyMs, { min: 10, max: MAX_MS }) };
}
