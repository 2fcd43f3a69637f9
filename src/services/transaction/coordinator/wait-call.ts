/** The calls with which a saga function waits, and the validation of their arguments. */
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber } from '../../../core/options.ts';
import { LIKELY_TIMESTAMP_MS } from '../../../core/waiting/retry-decision.ts';
import type { SagaSelectOptions } from './select.ts';
import { causesOf, checkStepName, type ExecutedStep } from './step.ts';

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

/**
 * Returns a problem if an open wait would take this call's event, and may have lost a race: this call follows from a
 * step that was called together with that wait, or from a different wait. Calls that are made together, or by parallel
 * chains of steps, take one event each.
 */
export function findRacedWait(
  wait: WaitCall,
  open: readonly WaitCall[],
  isWait: (step: ExecutedStep) => boolean,
): string | undefined {
  const eventsOf = ({ type, name, events = [] }: Wait): readonly string[] => (type === 'event' ? [name] : events);
  const isWanted = (event: string): boolean => wait.type === 'close' || eventsOf(wait).includes(event);
  const mayHaveLost = ({ step: earlier }: WaitCall): boolean => {
    const shared = new Set(causesOf(earlier.cause));
    return causesOf(wait.step.cause).some(
      (step) => !shared.has(step) && (step.cause === earlier.cause || isWait(step)),
    );
  };
  const rival = open.find((other) => other !== wait && eventsOf(other).some(isWanted) && mayHaveLost(other));
  const remedy = "instead of racing a wait, use the option timeoutMs of select, or a step's option cancelOn";
  return (
    rival &&
    `it asks for the event ${eventsOf(rival).find(isWanted)} while an earlier wait is open, which would take it; ${remedy}`
  );
}
