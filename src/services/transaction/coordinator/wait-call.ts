/** The calls with which a saga function waits, and the validation of their arguments. */
import { InvalidOptionError } from '../../../base/core/errors.ts';
import { checkNumber } from '../../../base/core/options.ts';
import { warnerOf, type LogOptions } from '../../../base/core/report.ts';
import { LIKELY_TIMESTAMP_MS } from '../../../base/waiting/retry-decision.ts';
import type { StepPromise } from './compat-step-promise.ts';
import type { SagaSelectOptions } from './select.ts';
import { checkStepName, type ExecutedStep } from './step.ts';

/** The most event names in one `select`. */
const MAX_SELECTED = 100;

/** The arguments of `step.sleep`, `step.event`, `step.select` or `step.closeInbox`. */
export interface Wait {
  readonly type: 'sleep' | 'event' | 'select' | 'close';
  readonly name: string;
  /** The duration; `Infinity` without a timeout. */
  readonly ms: number;
  /** The names passed to `select`. Empty for `closeInbox`. */
  readonly events?: readonly string[];
  /** The option `untilAgeMs` of `select`. */
  readonly maxAgeMs?: number;
}

/** A wait that the saga function has called. */
export interface WaitCall extends Wait {
  readonly step: ExecutedStep;
  readonly promise: StepPromise;
  /**
   * Set when the outcome is delivered. `readers` counts how often the promise had been awaited by then. `isOvertaken`
   * means that the saga function had already moved on to later calls.
   */
  delivery?: { readonly readers: number; readonly isOvertaken: boolean };
}

export const CLOSE_INBOX: Wait = { type: 'close', name: 'inbox', ms: 0, events: [] };

/** @throws InvalidOptionError */
export function checkWait(type: 'sleep' | 'event', name: string, ms: number): Wait {
  checkStepName(name);
  return { type, name, ms: type === 'sleep' ? checkDuration('ms', ms) : checkLimit('timeoutMs', ms) };
}

/**
 * Validates the options of `select`. Every `select` gets the step name `inbox`, whatever its events, so that a new
 * release can add an event without breaking the replay of running sagas.
 *
 * @throws InvalidOptionError
 */
export function checkSelect({ events, timeoutMs = Infinity, untilAgeMs = Infinity }: SagaSelectOptions): Wait {
  const names = checkEventNames('events', events);
  const [ms, maxAgeMs] = [checkLimit('timeoutMs', timeoutMs), checkLimit('untilAgeMs', untilAgeMs)];
  return { type: 'select', name: 'inbox', ms, events: names, maxAgeMs };
}

/** Returns the names without duplicates. @throws InvalidOptionError */
export function checkEventNames(option: string, events: readonly string[]): string[] {
  const names = [...new Set(Array.isArray(events) ? (events as string[]) : [])];
  if (names.length === 0 || names.length > MAX_SELECTED)
    throw new InvalidOptionError(option, events, `a list of 1 to ${MAX_SELECTED} event names`);
  for (const name of names) checkStepName(name, 'an event');
  return names;
}

function checkLimit(option: string, ms: number): number {
  return ms === Infinity ? ms : checkDuration(option, ms);
}

function checkDuration(option: string, ms: number): number {
  if (Number.isFinite(ms) && ms < 0) return 0; // the deadline has passed
  if (checkNumber(option, ms, { min: 0, integer: false }) < LIKELY_TIMESTAMP_MS) return ms;
  throw new InvalidOptionError(option, ms, 'a duration; subtract the current time from a Unix time');
}

/** Warns if an earlier `select` is still open for one of the same events, as it is after it has lost a race. */
export function warnOfRacedSelect(saga: string, wait: WaitCall, open: readonly WaitCall[], logging: LogOptions): void {
  const earlier = open.filter(({ step }) => step.cause !== wait.step.cause).flatMap(({ events = [] }) => events);
  const name = earlier.find((event) => wait.events?.includes(event));
  if (name === undefined) return;
  const problem = `the saga ${saga} selects ${name} while an earlier select for it is open, which will take that event`;
  const remedy = "do not race a select: to cancel a step, use the step's option cancelOn";
  warnerOf(logging)(problem, 'unsafe-setting', () => `${problem}; ${remedy}`);
}
