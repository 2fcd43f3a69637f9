import { checkOptionKeys } from '../core/index.js';

/** As `checkOptionKeys`, with the names in a record. */
export function warnOfUnknownOptions(call: string, options: object, names: Readonly<Record<string, true>>): void {
  checkOptionKeys(call, options, Object.keys(names).join(' ') as never);
}
