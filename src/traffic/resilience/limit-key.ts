import { warnOfValue } from '../../base/core/returned.js';

/** Warns of an object as the key of a limit: equal objects are not counted together, nor different ones kept apart. */
export function warnIfObject(key: unknown): void {
  if (typeof key === 'object' && key !== null) warnOfValue('the key of a limit', key, 'a string');
}
