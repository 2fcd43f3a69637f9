import { parseFaultOptions, type FaultOptions } from '../helpers/faults.ts';
import { FAULTS } from './faults.ts';

/**
 * Parses the command-line arguments. `--help` prints the usage and exits.
 *
 * @throws UsageError
 */
export function parseOptions(args: readonly string[]): FaultOptions {
  const description = 'Customers move money between two banks.';
  const exitCodes = '0 every balance is right, 1 money was lost or made';
  return parseFaultOptions({ folder: 'transfer', description, faults: FAULTS, exitCodes, canKill: true }, args);
}
