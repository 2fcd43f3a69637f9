import { parseFaultOptions, type FaultOptions } from '../helpers/faults.ts';
import { FAULTS } from './faults.ts';

/**
 * Parses the command-line arguments. `--help` prints the usage and exits.
 *
 * @throws UsageError
 */
export function parseOptions(args: readonly string[]): FaultOptions {
  const description = 'A shop of three services.';
  const exitCodes = '0 no order failed, 1 some did';
  return parseFaultOptions({ folder: 'rpc-shop', description, faults: FAULTS, exitCodes }, args);
}
