import * as api from '@opentelemetry/api';
import { describe, expect, it, vi } from 'vitest';
import { Mutex } from '../../../src/entries/coordination.ts';
import { jobMetrics } from '../../../src/entries/metrics.ts';
import {
  BranchFence,
  inDatabase,
  openCoordinator,
  replicatedTransactions,
  saga,
  transactionState,
  TransactionTable,
} from '../../../src/entries/transaction.ts';
import { StateCluster } from '../../replication/state/cluster.ts';
import { inCluster } from '../../services/app/embedded/cluster.ts';
import { Scene } from '../../services/transaction/coordinator/scene.ts';
import { onSqlite } from '../../services/transaction/databases.ts';
import { Traces } from './real-opentelemetry.ts';

const RUN = 'request > start order > run order';
const noop = (): void => {};
const order = saga('order', async (step) => {
  await step('reserve', { run: noop, confirm: noop, cancel: noop });
  await step.sleep('delay', 10_000);
  await step('charge', noop);
});

function traceCount(traces: Traces): number {
  return new Set(traces.spans.map((span) => span.spanContext().traceId)).size;
}

describe('a traced saga', () => {
  it.each([
    ['a worker', [order]],
    ['a client', []],
  ])('stays in the trace after a sleep when %s starts it', async (_, sagas) => {
    const [scene, traces] = [new Scene(), new Traces()];
    scene.open([order]);
    await scene.settle(traces.within('request', () => scene.open(sagas).run(order, '1')));
    for (const name of ['step reserve', 'step charge', 'confirm reserve'])
      expect(traces.paths(name)).toEqual([`${RUN} > ${name}`]);
  });

  it('stays in the trace after a crash in its first step', async () => {
    const [scene, traces] = [new Scene(), new Traces()];
    await traces.within('request', () => scene.openDying([order], 2).start(order, '1'));
    await scene.settle(scene.open([order]).result('1'));
    expect(traces.paths('step charge')).toEqual([`${RUN} > step charge`]);
  });

  it('records failed attempts and compensations after an event from another trace', async () => {
    const [scene, traces] = [new Scene(), new Traces()];
    const failing = saga('order', async (step) => {
      await step('reserve', { run: noop, cancel: noop });
      await step.event('approved');
      await step('charge', () => Promise.reject(new Error('declined')), { maxAttempts: 2, undo: noop });
    });
    const worker = scene.open([failing]);
    await traces.within('request', () => worker.start(failing, '1'));
    await scene.clock.run(10_000);
    await traces.within('webhook', () => worker.send('1', 'approved'));
    await scene.clock.run(10_000);
    expect(traces.paths('compensate reserve')).toEqual([`${RUN} > compensate reserve`]);
    const attempt = { status: { message: 'declined' }, attributes: { 'quorate.saga.id': '1' } };
    expect(traces.spans.filter(({ name }) => name === 'step charge')).toMatchObject([attempt, attempt]);
  });

  it('keeps its first trace when it is started again from another', async () => {
    const [scene, traces] = [new Scene(), new Traces()];
    for (const name of ['request', 'retry']) await traces.within(name, () => scene.open([]).start(order, '1'));
    await scene.settle(scene.open([order]).result('1'));
    expect(traces.paths('step charge')).toEqual([`${RUN} > step charge`]);
  });

  it.each([
    [100, 1],
    [101, 2],
    [103, 2],
  ])('splits %i `continueAsNew` runs into %i traces', async (runs, count) => {
    const [scene, traces] = [new Scene(), new Traces()];
    const loop = saga('loop', async (step, run: number) => {
      if (run < runs) await step.continueAsNew(run + 1);
    });
    await scene.settle(scene.open([loop]).run(loop, '1', 1));
    expect(traceCount(traces)).toBe(count);
  });

  it('stores one extra step record, which is hidden from operators', async () => {
    const scene = new Scene();
    const worker = scene.open([order]);
    await scene.settle(worker.run(order, 'plain'));
    await scene.settle(new Traces().within('request', () => worker.run(order, 'traced')));
    expect((await scene.store.get('traced'))!.steps).toHaveLength((await scene.store.get('plain'))!.steps.length + 1);
    expect((await worker.operator.get('traced'))!.steps).toEqual((await worker.operator.get('plain'))!.steps);
  });
});

onSqlite('a traced saga in an SQL store', (fixture) => {
  it('keeps the trace when its steps share a database transaction with the store', async () => {
    const [traces, store, fence] = [
      new Traces(),
      new TransactionTable(fixture.database),
      new BranchFence(fixture.database),
    ];
    await store.createTables();
    await fence.createTable();
    const joint = saga('order', async (step) => {
      for (const name of ['debit', 'credit']) await step(name, inDatabase(fence, { run: noop, cancel: noop }));
    });
    await using worker = openCoordinator({ store });
    worker.work([joint]);
    for (const name of ['request', 'retry']) await traces.within(name, () => worker.run(joint, '1'));
    for (const name of ['step debit', 'step credit']) expect(traces.paths(name)).toEqual([`${RUN} > ${name}`]);
  });
});

describe('background polls', () => {
  it('call a custom store outside the trace in which the coordinator was opened', async () => {
    const [scene, traces] = [new Scene(), new Traces()];
    const active = new Set<unknown>();
    vi.spyOn(scene.store, 'claim').mockImplementation(async () => (active.add(api.trace.getActiveSpan()), []));
    await traces.within('request', async () => scene.open([order]));
    await scene.clock.run(3000);
    expect([...active]).toEqual([undefined]);
  });

  it(
    'create no spans in an embedded app, even while the request that started them is open',
    inCluster('a', async (cluster) => {
      const traces = new Traces();
      await cluster.startAll();
      const app = cluster.client();
      await traces.within('request', async () => {
        await using sagas = openCoordinator({ store: app.transactions, clock: cluster.clock });
        sagas.work([order]);
        app.jobs.queue('mails').work(noop);
        app.streams.stream('sales').consume('mail', noop);
        jobMetrics(app.jobs, { clock: cluster.clock });
        await app.streams.stream('visits').append({ data: 1 });
        await new Mutex(app.store, 'books').run(noop);
        await cluster.sleep(2000);
        const before = traces.spans.length;
        await cluster.sleep(70_000);
        expect(traces.spans.slice(before).map(({ name }) => name)).toEqual([]);
      });
    }),
  );

  it('create no spans on a replicated transaction store', async () => {
    const cluster = await StateCluster.start(transactionState);
    const traces = new Traces();
    const store = replicatedTransactions(cluster.client(transactionState).state);
    const worker = openCoordinator({ store, clock: cluster.clock });
    worker.work([order]);
    await cluster.clock.run(3000);
    await cluster.settled(worker.close());
    expect(traces.spans.map(({ name }) => name)).toEqual([]);
  });

  it(
    "create no spans while a request waits for a job's result",
    inCluster('a', async (cluster) => {
      const traces = new Traces();
      const queue = (await cluster.startAll()).jobs.queue('mails');
      await queue.add(1, { id: '1' });
      await traces.within('request', async () => {
        const timedOut = expect(queue.result('1', { timeoutMs: 20_000 })).rejects.toMatchObject({ code: 'timeout' });
        await cluster.sleep(1000);
        const before = traces.spans.length;
        await timedOut;
        expect(traces.spans).toHaveLength(before);
      });
    }),
  );
});
