import { parseFaultOptions, type FaultOptions } from '../helpers/faults.js';
import { FAULTS } from './faults.js';

/**
 * Reads the arguments behind the name of the program. `--help` prints and ends the process.
 *
 * @throws UsageError
 */
export function parseOptions(args: readonly string[]): FaultOptions {
  const description = 'A shop of three services.';
  const exitCodes = '0 no order failed, 1 some did';
  return parseFaultOptions({ folder: 'rpc-shop', description, faults: FAULTS, exitCodes }, args);
}
