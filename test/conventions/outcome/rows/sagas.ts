import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { MemoryTransactionStore, openCoordinator, saga } from '../../../../src/entries/transaction.ts';
import type { Coordinator } from '../../../../src/entries/transaction.ts';
import type { Row, Table } from '../driver.ts';
import { ENGINE_FAULTS } from '../faults.ts';

const waitsForEvent = saga('waits', (step) => step.event('go'));

/** Stores the saga `old`, as another coordinator would have left it. Nothing runs it. */
const withSaga =
  (call: (coordinator: Coordinator) => unknown, change: Parameters<MemoryTransactionStore['update']>[2] = {}): Row =>
  async (trial) => {
    const { clock } = trial;
    const store = new MemoryTransactionStore({ clock });
    await store.create({ id: 'old', name: 'waits', input: '{}', owner: 'another', dueInMs: 3_600_000 });
    await store.update('old', 1, change);
    const coordinator = trial.subject(openCoordinator({ store: trial.faulty(store), clock, onProblem() {} }));
    await sleepInBackground(clock, 1);
    const viewOf = async (id: string): Promise<unknown> => {
      const found = await store.get(id);
      return found && [found.state, found.steps, found.attempts];
    };
    return [() => call(coordinator), () => Promise.all(['old', 'new'].map(viewOf))];
  };

/** Runs a saga whose one step makes `count` requests. Its compensation reverts them. */
const runSaga =
  (count: number, isStoreFaulty: boolean): Row =>
  (trial) => {
    const { clock } = trial;
    const work = async (): Promise<void> => {
      for (let done = 0; done < count; done++) await trial.write();
    };
    const undo = (): void => void (trial.writes = 0);
    const definition = saga('writes', (step) => step('write', work, { undo, maxAttempts: 2 }));
    const store = new MemoryTransactionStore({ clock });
    const options = { store: isStoreFaulty ? trial.faulty(store) : store, clock, onProblem() {} };
    const coordinator = trial.subject(openCoordinator({ ...options }));
    coordinator.work([definition]);
    return [() => coordinator.run(definition, 'id', undefined, { signal: trial.signal })];
  };

export const sagas: Table = {
  faults: ENGINE_FAULTS,
  rows: {
    'Coordinator.start': withSaga((coordinator) => coordinator.start(waitsForEvent, 'new')),
    'Coordinator.send': withSaga((coordinator) => coordinator.send('old', 'go')),
    'Coordinator.run': runSaga(1, true),
    'Coordinator.run, with a step that makes two requests': runSaga(2, false),
    'TransactionOperator.abort': withSaga(({ operator }) => operator.abort('old')),
    'TransactionOperator.retry': withSaga(({ operator }) => operator.retry('old')),
    'TransactionOperator.settle': withSaga(({ operator }) => operator.settle('old'), { state: 'aborting' }),
  },
};
