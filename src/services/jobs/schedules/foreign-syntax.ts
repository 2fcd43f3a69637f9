/**
 * Detects cron expressions and time zones from other systems that would be misread here. Only new definitions are
 * checked: stored ones keep running.
 */
import { InvalidOptionError } from '../../../core/errors.ts';
import { timingOf, type Trigger } from './timing.ts';

/** Abbreviations that the platform reads as a far-away zone, each with the zone that people mean. */
const MISREAD_ZONES: Readonly<Record<string, string>> = {
  ART: 'America/Buenos_Aires',
  AST: 'America/Halifax',
  BST: 'Europe/London',
  NST: 'America/St_Johns',
  SST: 'Pacific/Pago_Pago',
};

const WEEKDAY_HINT = 'write weekdays as names such as MON, since 1 is Monday here';

/** Whether the fields are valid in AWS: a minute, an hour, a day, a month, a weekday and a year. */
function isValidAwsCron(fields: readonly string[]): boolean {
  if (fields.length !== 6 || !/^(\*|\d{4})/.test(fields[5]!)) return false;
  try {
    timingOf({ cron: fields.slice(0, 5).join(' '), zone: 'UTC' });
    return true;
  } catch {
    return false;
  }
}

/** The error for an AWS-style cron expression, or for a zone that would be misread. */
export function foreignSyntaxError(trigger: Trigger): InvalidOptionError | undefined {
  if ('everyMs' in trigger) return undefined;
  const { cron, zone } = trigger;
  const fields = cron.trim().split(/\s+/);
  const questionMarks = fields.flatMap((field, index) => (field === '?' ? [index] : [])).join();
  // An AWS expression has exactly one `?`: at index 2 (day) or 4 (weekday). In this library's six-field format, those
  // indexes are the hour and the month, where `?` makes no sense.
  if ((questionMarks === '2' || questionMarks === '4') && isValidAwsCron(fields)) {
    const why = 'six fields begin with the second here, but end with the year in AWS';
    return new InvalidOptionError(
      'cron',
      cron,
      `five fields such as "${fields.slice(0, 5).join(' ')}": ${why}; ${WEEKDAY_HINT}`,
    );
  }
  const intended = MISREAD_ZONES[zone.toUpperCase()];
  if (intended === undefined) return undefined;
  const resolvedZone = new Intl.DateTimeFormat('en-US', { timeZone: zone }).resolvedOptions().timeZone;
  return new InvalidOptionError(
    'zone',
    zone,
    `a full name such as ${intended}, since ${zone} would be read as ${resolvedZone}`,
  );
}
