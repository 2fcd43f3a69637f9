import { callListeners } from '../../../core/call-listener.ts';
import type { Clock } from '../../../core/clock.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { type ReportOptions, Reporter, type Warner } from '../../../core/report.ts';
import { systemRandom, systemClock } from '../../../core/system.ts';
import type { TransactionStore } from '../store/store.ts';
import { sharedTurn } from './outcome-queue.ts';
import type { AnySaga } from './saga.ts';

/**
 * Options of `openCoordinator`. `onError` gets errors of the store, and errors with code `needs-attention`.
 *
 * - A saga that ends with unread events reports them to `onError`. The check is skipped if it commits within a second
 *   and has never waited for an event.
 * - An XA step also stores step results, so that another process can continue.
 * - Up to 100 concurrent writes to the table share one commit.
 * - `operator.count()` reads all unfinished sagas.
 * - An idle coordinator writes nothing.
 * - When an embedded app's saga quota is full, the oldest finished sagas lose their step results, and then their long
 *   inputs and their events' values. Ids and results stay until `keepMs`, so a repeated `run` or `send` gets the same
 *   answer.
 */
export interface CoordinatorOptions extends ReportOptions {
  /** Where transactions are kept. Coordinators that share a store take over the transactions of one that died. */
  readonly store: TransactionStore;
  /** How many transactions run at once; the others wait in the store. @defaultValue 1000 */
  readonly maxRunning?: number;
  /** The maximum number of calls that may wait for the end of a transaction at once. @defaultValue 10,000 */
  readonly maxWaiting?: number;
  /**
   * How long until other coordinators take over the transactions of a process that died, in milliseconds.
   *
   * @defaultValue 10,000
   */
  readonly leaseMs?: number;
  /**
   * How often to poll for due transactions, and for the end of transactions that other coordinators run, in
   * milliseconds. On PostgreSQL, in an embedded app and within a process, coordinators also wake each other at once.
   *
   * @defaultValue 1000
   */
  readonly pollMs?: number;
  /** How long ended transactions are kept, with their ids and results, in milliseconds. @defaultValue 7 days */
  readonly keepMs?: number;
  /**
   * Called in place of `onError` when a transaction needs attention, aborts unexpectedly, cannot be stored or loses its claim. `id` is
   * `null` when the store does not answer, or when transactions are waiting that no process runs or has a slot for.
   *
   * @defaultValue none: problems go to `onError` or `log`
   */
  readonly onProblem?: (problem: { readonly id: string | null; readonly message: string }) => void;
  /** The clock for backoff and timeouts. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** The source of randomness for retry jitter and for the coordinator's name. @defaultValue `Math.random` */
  readonly random?: () => number;
}

/**
 * Reports one kind of problem: the message goes to `onProblem` if set, otherwise the error goes to `onError` or `log`.
 */
type ReportProblem = (id: string | null, message: string, error: unknown) => void;

/** {@link CoordinatorOptions}, validated and with defaults. */
export interface CoordinatorSettings extends Required<Omit<CoordinatorOptions, 'onProblem' | keyof ReportOptions>> {
  /** Aborts when a closing coordinator has given up on its store. */
  readonly abandoned?: AbortSignal;
  /** How long a parent of this saga may keep its slot while it waits for a child, at the coordinator's present load. */
  readonly maxStayMs?: (definition: AnySaga) => number;
  /**
   * A reporter for each kind of problem: a store outage, a failed write, a stuck transaction, a missing saga
   * definition, no free slot, a lost claim, unread events, and an unexpected abort.
   */
  readonly report: Readonly<
    Record<'store' | 'write' | 'attention' | 'missing' | 'full' | 'lost' | 'unread' | 'aborted', ReportProblem>
  >;
  /** Waits for the end of the event loop turn, together with the coordinator's other sagas. */
  readonly nextTurn: () => Promise<void>;
  /** Receives warnings about unknown options. */
  readonly warner: Warner;
}

const OPTION_KEYS = 'store maxRunning maxWaiting leaseMs pollMs keepMs onProblem clock random onError log';

/**
 * Validates the options and fills in the defaults.
 *
 * @throws InvalidOptionError
 */
export function checkCoordinatorOptions(options: CoordinatorOptions): CoordinatorSettings {
  refuseListedSagas(options, 'transactions');
  checkOptionKeys('openCoordinator', options, OPTION_KEYS);
  const { store, random = systemRandom, clock = systemClock } = options;
  const { maxRunning = 1000, maxWaiting = 10_000, leaseMs = 10_000, pollMs = 1000, keepMs = 7 * 86_400_000 } = options;
  checkNumber('leaseMs', leaseMs, { min: 100 });
  const { onProblem } = options;
  const reporter = new Reporter<[string | null]>(options);
  const problemReporter = (event: string): ReportProblem => {
    if (onProblem) return (id, message) => callListeners(() => onProblem({ id, message }));
    const report = reporter.failures(event, (id) => (id === null ? {} : { transaction: id }));
    return (id, _, error) => report(error, id);
  };
  return {
    store,
    maxRunning: checkNumber('maxRunning', maxRunning, { min: 1 }),
    maxWaiting: checkNumber('maxWaiting', maxWaiting, { min: 1 }),
    leaseMs,
    pollMs: Math.min(checkNumber('pollMs', pollMs, { min: 1 }), leaseMs / 4), // the poll loop also renews leases
    keepMs: checkNumber('keepMs', keepMs, { min: 0 }),
    clock,
    nextTurn: sharedTurn(clock),
    random,
    report: {
      store: problemReporter('the store of transactions does not answer'),
      write: problemReporter('the progress of a transaction was not stored'),
      attention: problemReporter('a transaction is stuck'),
      missing: problemReporter('a saga is missing'),
      full: problemReporter('a coordinator stays full'),
      lost: problemReporter('the claim of a transaction was lost'),
      unread: problemReporter('a saga ended with unread events'),
      aborted: problemReporter('a saga was aborted unexpectedly'),
    },
    warner: reporter,
  };
}

/** Refuses sagas in an option. If it were ignored like other unknown keys, no worker would run them. */
export function refuseListedSagas(options: object, key: string): void {
  const sagas: unknown = Reflect.get(options, key);
  if (sagas !== undefined) throw new InvalidOptionError(key, sagas, 'left out; pass the sagas to work() instead');
}

/** @throws InvalidOptionError */
export function checkSagas(sagas: readonly AnySaga[]): readonly AnySaga[] {
  const definitions = [...sagas];
  const names = definitions.map(({ name }) => name);
  const duplicate = names.find((name, index) => names.indexOf(name) !== index);
  if (duplicate !== undefined) throw new InvalidOptionError('sagas', duplicate, 'a list without duplicate names');
  return definitions;
}
