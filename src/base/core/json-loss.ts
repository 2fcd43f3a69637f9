import { warn, type LogOptions } from './report.js';

/**
 * Warns if JSON has dropped the entries of a `Map` or a `Set`.
 *
 * @param what - names the value, the same text each time
 * @param text - the value as JSON
 */
export function warnOfJsonLoss(what: string, value: unknown, text: string, options: LogOptions = {}): void {
  if (!text.includes('{}') || !hasCollection(value)) return;
  warn(options, 'not-encodable', `${what} has a Map or a Set, which is stored as {}; use an array or a plain object`);
}

function hasCollection(value: unknown): boolean {
  let isFound = false;
  JSON.stringify(value, (_, part: unknown) => {
    isFound ||= (part instanceof Map || part instanceof Set) && part.size > 0;
    return part;
  });
  return isFound;
}
