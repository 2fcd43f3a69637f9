import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { sleep } from '../../../../src/core/waiting/index.ts';
import {
  FinalError,
  HeldBranches,
  MemoryTransactionStore,
  openCoordinator,
  saga,
  type SagaStep,
} from '../../../../src/entries/transaction.ts';
import { HeldTransaction } from '../../../../src/services/transaction/held/transaction.ts';
import { connectionReset } from '../intercept.ts';
import { MockServer } from '../mock-server.ts';

let server: MockServer;
let store: MemoryTransactionStore;
let banks: HeldBranches[];
let close: () => Promise<void>;
beforeEach(() => {
  server = new MockServer('postgres');
  store = new MemoryTransactionStore({ clock: server.clock });
  banks = [0, 1].map(() => new HeldBranches(server.database, { store, onError() {} }));
});
afterEach(() => server.settle(close()));

const book = (note: string, bank = 0) => banks[bank]!.branch(server.insertMarker(note));

/** Starts sagas, and returns their states after some time. */
async function run(body: (step: SagaStep<number>, at: number) => Promise<unknown>, count = 1, ms = 200_000) {
  const transfer = saga('transfer', body);
  const coordinator = openCoordinator({ store, clock: server.clock, onProblem() {} });
  coordinator.work([transfer]);
  close = () => coordinator.close();
  const ids = Array.from({ length: count }, (_, at) => `t${at}`);
  await Promise.all(ids.map((id, at) => coordinator.start(transfer, id, at)));
  await server.clock.run(ms);
  return Promise.all(ids.map(async (id) => (await store.get(id))!.state));
}

it.each([false, true])('a saga aborts if a held branch has timed out (pivot: %s)', async (pivot) => {
  const states = await run(async (step) => {
    await step('debit', book('debit'));
    await step.sleep('delay', 70_000);
    await step('credit', book('credit'), { pivot });
  });
  expect([states, server.markers]).toEqual([['aborted'], []]);
});

it.each([true, false])(
  'a saga with a held branch keeps its claim during a sleep or backoff (sleep: %s)',
  async (sleeps) => {
    const states = await run(async (step) => {
      await step('debit', book('debit'));
      await (sleeps
        ? step.sleep('delay', 5000)
        : step('call', () => server.clock.now() < 5000 && Promise.reject(connectionReset())));
    });
    expect([states, (await store.get('t0'))!.token]).toEqual([['committed'], 1]);
  },
);

it('a saga aborts if a held branch has lost its connection', async () => {
  server.before = (text) => {
    if (text.startsWith('SET CONSTRAINTS')) throw connectionReset();
  };
  expect([await run((step) => step('debit', book('debit'))), server.markers]).toEqual([['aborted'], []]);
});

it('a held branch that has voted stays open despite maxHoldMs and failed store reads', async () => {
  await run(async (step) => {
    await step('debit', book('debit'));
    vi.spyOn(store, 'get').mockRejectedValueOnce(connectionReset());
    await step('pay', () => sleep(server.clock, 100_000), { pivot: true });
  });
  expect(server.markers).toEqual(['debit']);
});

it('a held branch can time out again after the pivot is rejected', async () => {
  await run(async (step) => {
    await step('debit', book('debit'));
    await step('pay', () => Promise.reject(new FinalError('no')), { pivot: true }).catch(() => step.event('card'));
  });
  expect(banks[0]!.size).toBe(0);
});

it.each([false, true])(
  'closing the coordinator after the vote commits the held branches (pivot: %s)',
  async (pivot) => {
    server.before = (text) => {
      if (text.startsWith('SET CONSTRAINTS') && !pivot) void close();
    };
    const body = async (step: SagaStep<number>) => {
      await step('debit', book('debit'));
      if (pivot) await step('pay', ({ signal }) => sleep(server.clock, 1000, signal), { pivot });
    };
    await run(body, 1, 100);
    await server.settle(close());
    expect(server.markers).toEqual(['debit']);
  },
);

it('transfers in opposite directions queue beyond maxOpen, and a deadlock aborts only one saga', async () => {
  const body = async (step: SagaStep<number>, at: number) => {
    await step('debit', book(`debit ${at}`, at % 2));
    await step('credit', book(`credit ${at}`, 1 - (at % 2)));
  };
  const states = await run(body, 32, 1000);
  expect([states.filter((state) => state !== 'committed'), server.markers.length]).toEqual([['aborted'], 62]);
});

it.each([0, 5])('after a pivot, a step is confirmed once while the saga waits (%i failures)', async (failures) => {
  let calls = 0;
  await run(async (step) => {
    await step('room', { run() {}, confirm: () => ++calls <= failures && Promise.reject(connectionReset()) });
    await step('pay', () => {}, { pivot: true });
    await step.sleep('stay', 100_000);
    await step.event('review');
  });
  expect(calls).toBe(failures + 1);
});

it('a confirmation can use the result of a step that is retried after the pivot', async () => {
  const confirm = vi.fn();
  await run(async (step) => {
    const order = { invoice: 0 };
    await Promise.race([step.event('never'), step.sleep('patience', 0)]);
    await step('room', { run() {}, confirm: () => confirm(order.invoice) });
    await step('pay', () => {}, { pivot: true });
    order.invoice = await step('invoice', () => (server.clock.now() < 9000 ? Promise.reject(connectionReset()) : 7));
  });
  expect(confirm.mock.calls).toEqual([[7]]);
});

it('a held branch stays open beyond maxHoldMs while a pivot with an unknown outcome is retried', async () => {
  const states = await run(
    async (step) => {
      await step('debit', book('debit'));
      await step('pay', () => server.clock.now() < 200_000 && Promise.reject(connectionReset()), { pivot: true });
    },
    1,
    330_000,
  );
  expect([states, server.markers]).toEqual([['committed'], ['debit']]);
});

it('a held branch commits after the pivot even if the saga function then throws', async () => {
  await run(
    async (step) => {
      await step('debit', book('debit'));
      await step('pay', () => {}, { pivot: true });
      throw new Error('bug');
    },
    1,
    1000,
  );
  expect(server.markers).toEqual(['debit']);
});

it('a held branch commits without delay when its saga waits after the pivot', async () => {
  await run(
    async (step) => {
      await step('debit', book('debit'));
      await step('pay', () => {}, { pivot: true });
      await step.event('review');
    },
    1,
    2000,
  );
  expect(server.markers).toEqual(['debit']);
});

it('a second pivot needs no vote from a held branch that has already committed', async () => {
  const states = await run(async (step) => {
    await step('debit', book('debit'));
    await step('pay', () => {}, { pivot: true });
    await step.sleep('rest', 20_000);
    await step('ship', () => {}, { pivot: true });
  });
  expect(states).toEqual(['committed']);
});

it('a saga aborts if a held branch does not answer its vote within `maxHoldMs`', async () => {
  const vote = vi
    .spyOn(HeldTransaction.prototype, 'vote')
    .mockImplementationOnce(() => sleep(server.clock, 100_000).then(() => true));
  const states = await run((step) => step('debit', book('debit'))).finally(() => vote.mockRestore());
  expect([states, server.markers]).toEqual([['aborted'], []]);
});
