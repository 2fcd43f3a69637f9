import { expect, it, vi } from 'vitest';
import { continueAsNew } from '../../../../src/services/transaction/coordinator/continuation.ts';
import {
  withSlot,
  deduplicationKeyOf,
  eventRecordName,
} from '../../../../src/services/transaction/coordinator/events.ts';
import type { SagaLedger } from '../../../../src/services/transaction/coordinator/ledger.ts';
import type { AnySaga } from '../../../../src/services/transaction/coordinator/saga.ts';
import type { StepRecord, TransactionStore } from '../../../../src/services/transaction/store/store.ts';

const record = (name: string, value: object) => ({ name, value: JSON.stringify(value) });

/** The records of one event queue. `null` is the marker of a timeout. */
const queue = (name: string, ...ids: (string | null)[]) =>
  ids.map((id, index) =>
    record(
      eventRecordName(name, index + 1),
      withSlot(index + 1, id === null ? { ageMs: 1 } : { ageMs: 1, id, result: '{}' }),
    ),
  );

/** Ends run 3 of a saga that has read its first `paid` event, and returns the request to the store. */
async function restartOf(records: StepRecord[]): Promise<unknown> {
  const restart = vi.fn(async () => true);
  const forceStateWrite = () => expect(restart).not.toHaveBeenCalled();
  const history = { run: { number: 3, received: ['old', 'recent'] } };
  const ledger = { id: 't', token: 7, history, forceStateWrite, read: async () => records } as unknown as SagaLedger;
  const saga = { name: 'order', options: { version: 2 } } as AnySaga;
  const next = { input: '{}', consumedEvents: new Set([eventRecordName('paid', 1)]) };
  await continueAsNew({ restart } as unknown as TransactionStore, ledger, saga, next);
  return restart.mock.lastCall;
}

it('`continueAsNew` carries over unread events and the deduplication keys of read events, but no timeouts', async () => {
  const previous = [record('pay', {}), ...queue('paid', 'a', 'b', null, 'c'), ...queue('sent', null, 'd')];
  const steps = [
    ...queue('paid', 'b', 'c'),
    ...queue('sent', 'd'),
    record('~run', {
      number: 4,
      firstToken: 8,
      input: '{}',
      received: ['old', 'recent', deduplicationKeyOf('paid', { id: 'a' })],
    }),
    record('~pause 8', { attempts: 0, steps: [] }),
  ];
  expect(await restartOf(previous)).toEqual(['t', 7, { name: 'order~v2', steps, stepCount: 7 }]);
});
