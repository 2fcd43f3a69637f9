/**
 * Implements `continueAsNew`, which keeps a long-lived saga's history small by restarting the saga function with a new
 * input and an empty history.
 */
import { ABORT, LISTEN, SUSPENSION, RUN, storedName } from '../records.ts';
import type { StepRecord, TransactionStore } from '../store/store.ts';
import { listEvents, withSlot, deduplicationKeyOf, parseEventQueues, eventRecordName } from './events.ts';
import type { SuspensionRecord, StoredRun } from './history.ts';
import type { SagaLedger } from './ledger.ts';
import type { AnySaga } from './saga.ts';
import { traceRecords } from './traced.ts';

/** How many event keys from earlier runs are kept to detect redeliveries. */
const MAX_RECEIVED_KEYS = 1000;

/**
 * How many event names used in `step.select` carry over to the next run. The limit is needed because a loop may use a
 * new name in each iteration.
 */
const MAX_LISTENED_NAMES = 100;

/** How many runs share a trace, so that an endless saga does not make an endless trace. */
const RUNS_PER_TRACE = 100;

/**
 * The data that `continueAsNew` passes to the next run. A run is one execution of the saga function, with its own
 * history.
 */
export interface Continuation {
  /** The encoded input of the next run. */
  readonly input: string;
  /** The record names of the events that the saga function has read. */
  readonly consumedEvents: ReadonlySet<string>;
}

/**
 * Replaces the history of a transaction with the start of its next run, under the current version of its saga.
 *
 * @throws ClaimLostError; NotCommittedError; any error of the store
 */
export async function continueAsNew(
  store: TransactionStore,
  ledger: SagaLedger,
  saga: AnySaga,
  next: Continuation,
): Promise<void> {
  const name = storedName(saga.name, saga.options.version);
  for (;;) {
    ledger.forceStateWrite(); // ends the loop if the claim is lost, or an operator has aborted
    const records = await ledger.read();
    const steps = nextRunRecords(records, ledger, next);
    // The store refuses the restart if an event has arrived since the read.
    if (await store.restart(ledger.id, ledger.token, { name, steps, stepCount: records.length })) return;
  }
}

/**
 * Builds the initial records of the next run. Unread events are carried over with new slot numbers. Of events already
 * read, only the keys are kept, to detect redeliveries.
 */
function nextRunRecords(
  previous: readonly StepRecord[],
  { history, token, timeoutMs }: SagaLedger,
  { input, consumedEvents }: Continuation,
): StepRecord[] {
  const receivedKeys = [...history.run.received];
  const records: [name: string, value: object][] = [];
  const lastSlots = new Map<string, number>();
  for (const { name, slot, event } of listEvents(parseEventQueues(previous))) {
    if (consumedEvents.has(eventRecordName(name, slot))) {
      receivedKeys.push(deduplicationKeyOf(name, event));
      continue;
    }
    const nextSlot = (lastSlots.get(name) ?? 0) + 1;
    lastSlots.set(name, nextSlot);
    records.push([eventRecordName(name, nextSlot), withSlot(nextSlot, event)]);
  }
  const run: StoredRun = {
    number: history.run.number + 1,
    firstToken: token + 1,
    input,
    received: receivedKeys.slice(-MAX_RECEIVED_KEYS),
  };
  const suspension: SuspensionRecord = { attempts: 0, steps: [], sagaTimeoutMs: timeoutMs };
  records.push([RUN, run], [`${SUSPENSION}${run.firstToken}`, suspension]);
  const listened = previous.filter(({ name }) => name.startsWith(LISTEN)).slice(-MAX_LISTENED_NAMES);
  const abort = previous.filter(({ name }) => name === ABORT);
  const trace = history.run.number % RUNS_PER_TRACE === 0 ? [] : traceRecords(history.traceparent);
  return [...records.map(([name, value]) => ({ name, value: JSON.stringify(value) })), ...listened, ...abort, ...trace];
}
