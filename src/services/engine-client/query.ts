import { checkFunction } from '../../core/options.ts';
import type { DriverQuery } from '../../engines/sql/query.ts';

/**
 * Checks the option `query` of a call that has the key. The types accept `query: undefined`, which would otherwise
 * write outside the caller's transaction. @throws InvalidOptionError
 */
export function requireQuery(query: DriverQuery | undefined): DriverQuery {
  return checkFunction('query', query!);
}
