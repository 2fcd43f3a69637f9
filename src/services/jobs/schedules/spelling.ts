/** Times that mean one thing to their writer and another here. Only new definitions are checked: stored ones run on. */
import { InvalidOptionError } from '../../../base/core/errors.js';
import { warn, type LogOptions } from '../../../base/core/report.js';

/** What BullMQ, pg-boss, node-cron and Kubernetes call the option `zone`. */
const ZONE_ALIASES = ['tz', 'timezone', 'timeZone'];

/** Abbreviations that the platform reads as a far-away zone, each with the zone that people mean. */
const MISREAD_ZONES: Readonly<Record<string, string>> = {
  ACT: 'Australia/Sydney',
  ART: 'America/Buenos_Aires',
  AST: 'America/Halifax',
  BST: 'Europe/London',
  ECT: 'America/Guayaquil',
  NST: 'America/St_Johns',
  SST: 'Pacific/Pago_Pago',
};

/** Zones that are right for some writers and wrong for others. */
const UNCLEAR_ZONES: readonly (readonly [RegExp, string])[] = [
  [/^[EM]ST$/i, 'has no summer time'],
  [/^CST$/i, 'is read as America/Chicago'],
  [/^IST$/i, 'is read as Asia/Kolkata'],
  [/^Etc\/GMT[+-][1-9]/i, 'has a reversed sign (Etc/GMT+2 is two hours behind UTC)'],
];

/** The zone that a definition gives under the name that another library has for the option. */
export function aliasedZone(given: object, logging: LogOptions): string | undefined {
  for (const alias of ZONE_ALIASES) {
    const zone: unknown = Reflect.get(given, alias);
    if (typeof zone !== 'string' || zone === '') continue;
    warn(logging, 'unknown-option', `the ${alias} of a schedule is used as its zone; rename the option to zone`);
    return zone;
  }
  return undefined;
}

/** Refuses a zone that would be misread, and warns of one that may be. @throws InvalidOptionError */
export function checkZoneSpelling(zone: string, logging: LogOptions): void {
  const meant = MISREAD_ZONES[zone.toUpperCase()];
  if (meant !== undefined) {
    const read = new Intl.DateTimeFormat('en-US', { timeZone: zone }).resolvedOptions().timeZone;
    throw new InvalidOptionError('zone', zone, `a full name such as ${meant}, since ${zone} would be read as ${read}`);
  }
  const doubt = UNCLEAR_ZONES.find(([pattern]) => pattern.test(zone))?.[1];
  if (doubt !== undefined)
    warn(logging, 'invalid-option', `the zone ${zone} ${doubt}; use a full name such as America/New_York`);
}

/** Refuses an expression of AWS, and warns of weekdays that may be Quartz's. @throws InvalidOptionError */
export function checkCronSpelling(cron: string, logging: LogOptions): void {
  const fields = cron.trim().split(/\s+/);
  const weekdays = 'write weekdays as names such as MON, since 1 is Monday here';
  // AWS needs one `?`, as the day or the weekday. With seconds first, those fields would be the hour and the month.
  const marks = fields.flatMap((field, at) => (field === '?' ? [at] : [])).join();
  if (fields.length === 6 && (marks === '2' || marks === '4')) {
    const why = 'six fields begin with the second here, but end with the year in AWS';
    throw new InvalidOptionError(
      'cron',
      cron,
      `five fields such as "${fields.slice(0, 5).join(' ')}": ${why}; ${weekdays}`,
    );
  }
  if (marks === '3' && /^\d/.test(fields[5] ?? ''))
    warn(logging, 'invalid-option', `in the cron expression "${cron}", ${weekdays}, but Sunday in Quartz`);
}
