import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { unwrapResult } from '../../../../src/replication/state/call-result.ts';
import type { AnyState } from '../../../../src/replication/state/define.ts';
import { sagasState } from '../../../../src/services/app/embedded/sagas.ts';
import { MemoryAccess } from '../../../../src/services/jobs/embedded/memory.ts';
import type { WritableState } from '../../../../src/services/jobs/embedded/rows.ts';
import { jobsState } from '../../../../src/services/jobs/embedded/state.ts';
import { transactionState } from '../../../../src/services/transaction/store/state.ts';
import { claimOf, newJob } from '../../jobs/embedded/job-builders.ts';

/** Opens a state with extra commands that write the way a version 0.3 leader does. */
function open(state: AnyState, old: object) {
  const { store } = new MemoryAccess({ ...state, commands: { ...state.commands, ...old } }, new VirtualClock());
  let time = 0;
  const run = (name: string, ...args: unknown[]) => {
    unwrapResult(store.run({ name, args }, ++time, time));
    store.changes.keep();
  };
  return { run, usage: () => unwrapResult(store.query({ name: 'usage', args: [] }, { time })) };
}

it.each([3, 300])('%i jobs completed by version 0.3 do not count as used capacity', (count) => {
  const { run, usage } = open(jobsState(), {
    dropHistory({ queues }: WritableState) {
      const { history: _, ...tally } = queues.get('q')!;
      queues.set('q', tally);
    },
  });
  for (let id = 100; id < 100 + count; id++) {
    run('add', [newJob(`${id}`)]);
    run('claim', 'q', claimOf('c'));
    run('settle', 'q', [{ id: `${id}`, claim: 'c', type: 'done' }]);
  }
  run('dropHistory');
  expect(usage()).toMatchObject({ used: 0 });
  run('add', [newJob('a')]);
  run('remove', 'q', ['100']);
  expect(usage()).toMatchObject({ used: 301 });
});

it.each([3, 300])(
  'after a cleanup, the usage of %i sagas is the same whether the old or the new commands finished and deleted them',
  (count) => {
    const { update: oldUpdate, clean: oldClean } = transactionState.commands;
    const usageAfter = (update: string, clean?: string) => {
      const { run, usage } = open(sagasState(2 ** 30), { oldUpdate, oldClean });
      for (let id = 100; id <= 100 + count; id++) {
        run('create', { id: `${id}`, name: 'order', input: 'x'.repeat(500), dueInMs: 1e6 });
        if (id > 100) run(update, `${id}`, 1, { state: 'committed', steps: [{ name: 'pay', value: '{}' }] });
      }
      if (clean !== undefined) run(clean, 0, 2);
      for (let batch = 0; batch < 2; batch++) run('clean', 1e9, 1);
      return usage();
    };
    expect(usageAfter('oldUpdate')).toEqual(usageAfter('update'));
    expect(usageAfter('update', 'oldClean')).toEqual(usageAfter('update', 'clean'));
  },
);
