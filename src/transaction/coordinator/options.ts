import {
  checkClock,
  checkFunction,
  checkList,
  checkNumber,
  checkOptions,
  InvalidOptionError,
  systemRandom,
  type Clock,
} from '../../core/index.js';
import { checkStore } from '../store/check.js';
import type { TransactionStore } from '../store/store.js';
import { warnings } from '../../host/internal.js';
import type { AnySaga } from './saga.js';

/** Options of `openCoordinator`. */
export interface CoordinatorOptions {
  /** Where transactions are kept. Coordinators that share it go on with those of one that died. */
  readonly store: TransactionStore;
  /** What this process can run. It leaves other transactions to others. */
  readonly transactions: readonly AnySaga[];
  /** How many run at once; the others wait in the store. @defaultValue 1000 */
  readonly maxRunning?: number;
  /** How many calls wait for the end of transactions at most. @defaultValue 10,000 */
  readonly maxWaiting?: number;
  /** After how long others go on with the transactions of a process that died. @defaultValue 10,000 */
  readonly leaseMs?: number;
  /** How often it looks for transactions that are due, and for the end of those that others run. @defaultValue 1000 */
  readonly pollMs?: number;
  /** How long transactions are kept after their end, and with them their ids and results. @defaultValue 7 days */
  readonly keepMs?: number;
  /** Told when a transaction needs attention; without an id when the store does not answer, or transactions wait that no process runs. @defaultValue each is printed as a warning */
  readonly onProblem?: (problem: { readonly id: string | null; readonly message: string }) => void;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** Spreads attempts, and names the coordinator. @defaultValue the platform's */
  readonly random?: () => number;
}

/** Checks options, and fills in what is missing. @throws InvalidOptionError */
export function checkCoordinatorOptions(options: CoordinatorOptions): Required<CoordinatorOptions> {
  const { store, transactions, onProblem, random = systemRandom, clock, ...numbers } = checkOptions('options', options);
  const { maxRunning = 1000, maxWaiting = 10_000, leaseMs = 10_000, pollMs = 1000, keepMs = 7 * 86_400_000 } = numbers;
  const definitions = checkList('transactions', transactions, 'transactions');
  const isSaga = (definition: unknown): boolean => typeof (Object(definition) as Partial<AnySaga>).run === 'function';
  if (!definitions.every(isSaga))
    throw new InvalidOptionError('transactions', transactions, 'a list of what saga() returns');
  const names = definitions.map(({ name }) => name);
  const twice = names.find((name, at) => names.indexOf(name) !== at);
  if (twice !== undefined) throw new InvalidOptionError('transactions', twice, 'a list in which each name is once');
  checkNumber('leaseMs', leaseMs, { min: 100 });
  const warn = warnings(checkClock(clock));
  return {
    store: checkStore(store),
    transactions: definitions,
    maxRunning: checkNumber('maxRunning', maxRunning, { min: 1 }),
    maxWaiting: checkNumber('maxWaiting', maxWaiting, { min: 1 }),
    leaseMs,
    pollMs: Math.min(checkNumber('pollMs', pollMs, { min: 1 }), leaseMs / 4), // it also keeps its claims
    keepMs: checkNumber('keepMs', keepMs, { min: 0 }),
    onProblem: checkFunction('onProblem', onProblem ?? (({ message }) => warn(message))),
    clock: checkClock(clock),
    random: checkFunction('random', random),
  };
}
