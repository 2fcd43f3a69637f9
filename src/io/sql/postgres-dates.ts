/**
 * Makes the package `postgres` treat a `Date` as `pg` does, so that a URL gives the same results with either driver: a
 * column without a time zone holds the local time of the process. On its own, `postgres` would use UTC.
 */
/* eslint-disable no-restricted-globals -- conversions read no clock */

/** Formats a `Date`, or the milliseconds that the driver also accepts. The server reads any other value. */
function serialize(value: unknown): string {
  const isDate = Object.prototype.toString.call(value) === '[object Date]';
  if (!isDate && !Number.isFinite(value)) return String(value);
  const date = new Date(value as Date | number);
  const local = new Date(0);
  local.setUTCFullYear(date.getFullYear(), date.getMonth(), date.getDate());
  local.setUTCHours(date.getHours(), date.getMinutes(), date.getSeconds(), date.getMilliseconds());
  const year = date.getFullYear();
  const yearText = String(year > 0 ? year : 1 - year).padStart(4, '0');
  return `${yearText}${local.toISOString().slice(-20, -1)}${year > 0 ? '' : ' BC'}`;
}

const ISO_STYLE = /^(\d+)-(\d\d)-(\d\d)(?: (\d\d):(\d\d):(\d\d)(?:\.(\d{1,3})\d*)?)?( BC)?$/;

function parse(text: string): Date | number {
  if (text.endsWith('infinity')) return text.startsWith('-') ? -Infinity : Infinity;
  const [, year, month, day, hour = 0, minute = 0, second = 0, fraction = '', era] = ISO_STYLE.exec(text) ?? [];
  if (year === undefined) return new Date(text); // the server has another `DateStyle`
  const date = new Date(2000, 0, 1, 12);
  date.setFullYear(era ? 1 - Number(year) : Number(year), Number(month) - 1, Number(day));
  date.setHours(Number(hour), Number(minute), Number(second), Number(fraction.padEnd(3, '0')));
  return date;
}

/** The driver's option `types` for `date` and `timestamp`. */
export const LOCAL_TIME_TYPES = {
  localDate: { to: 1082, from: [1082], serialize, parse },
  localTimestamp: { to: 1114, from: [1114], serialize, parse },
};
