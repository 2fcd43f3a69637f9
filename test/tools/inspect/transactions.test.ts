import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { inspect } from '../../../src/entries/inspect.ts';
import { Metrics, transactionMetrics } from '../../../src/entries/metrics.ts';
import { historyText, listText } from '../../../src/tools/cli/transactions/text.ts';
import { DAY, waitingSagas } from '../sagas.ts';
import { ask } from './ask.ts';

describe('transaction operator', () => {
  it('lists what sagas are waiting for, loading steps only for the waiting sagas', async () => {
    const { operator, store } = await waitingSagas();
    await store.create({ id: 'running', name: 'order', input: '', owner: 'a', dueInMs: DAY });
    await store.create({ id: 'unclaimed', name: 'order', input: '', dueInMs: 0 });
    const get = vi.spyOn(store, 'get');
    expect((await operator.list()).flatMap(({ waits = [] }) => waits)).toEqual([
      { type: 'event', name: 'paid', endsInMs: 3 * DAY - 1000 },
      { type: 'sleep', name: 'cooling-off', endsInMs: DAY - 1000 },
      { type: 'event', name: 'approved', endsInMs: null },
    ]);
    expect(get).toHaveBeenCalledTimes(3);
  });

  it.each([
    ['committing', true],
    ['aborting', false],
    ['committed', false],
  ] as const)(
    '`get` includes `waits` only for a saga that is still running forward (state: %s, included: %s)',
    async (state, isShown) => {
      const { operator, store } = await waitingSagas();
      await store.update('order-0', 1, { state });
      expect('waits' in (await operator.get('order-0'))!).toBe(isShown);
    },
  );

  it("shows a saga's pending sleeps and events in the CLI output", async () => {
    const { operator } = await waitingSagas();
    const counts = [{ name: 'order', open: 4, stuck: 0, waiting: 3, oldestMs: 0, overdueMs: 0 }];
    expect(listText(await operator.list(), counts, false)).toMatch(
      /order-1 +sleep cooling-off, 23 h left\norder-2 +event approved, no time limit\n.*event: 3\n$/s,
    );
    expect(historyText((await operator.get('order-0'))!)).toMatch(/waits for +event paid, 2 days left\ninput/);
  });
});

describe('the status of a coordinator', () => {
  async function start() {
    const scene = await waitingSagas();
    const inspection = inspect({ sagas: scene.coordinator }, { token: false, clock: scene.clock });
    onTestFinished(() => inspection.close());
    return { ...scene, look: async () => (await ask(inspection, '/status')).text };
  }

  it('lists up to 20 transactions, stuck first and then oldest, without their inputs', async () => {
    const { store, look } = await start();
    for (let at = 0; at < 30; at++) await store.create({ id: `x${at}`, name: 'order', input: '', dueInMs: DAY });
    const text = await look();
    expect(text).toMatch(/The saga refund has transactions that need attention.*refund-7.*is closed.*order-0.*paid/s);
    expect(text.match(/"id":"/g)).toHaveLength(20);
    expect(text).not.toContain('private');
  });

  it('warns about a saga overdue by more than a minute, but not about waiting sagas', async () => {
    const { clock, store, operator, look } = await start();
    await operator.settle('refund-7');
    await store.create({ id: 'x', name: 'mail', input: '', dueInMs: 0 });
    await clock.run(60_000);
    expect(await look()).toContain('No transaction needs attention.');
    await clock.run(1);
    expect(await look()).toContain('The saga mail waits for a coordinator.');
  });
});

describe('the metrics of a coordinator', () => {
  async function start(open = 9) {
    const scene = await waitingSagas();
    const counts = [{ name: 'order', open, stuck: 2, waiting: 3, oldestMs: 4000, overdueMs: 5000 }];
    const count = vi.spyOn(scene.operator, 'count').mockResolvedValue(counts);
    const metrics = new Metrics();
    metrics.add(transactionMetrics(scene.coordinator));
    await scene.clock.run(0);
    const read = () => metrics.render().body.match(/(?<=^quorate_transactions_)(counted|\w+\{).*/gm);
    return { ...scene, count, read };
  }

  it("exports the store's transaction counts by name", async () => {
    expect((await start()).read()!.sort()).toEqual([
      'counted 1',
      'oldest_seconds{name="order"} 4',
      'open{name="order"} 9',
      'overdue_seconds{name="order"} 5',
      'stuck{name="order"} 2',
      'suspended{name="order"} 3',
    ]);
  });

  it.each([
    [9, 10_000],
    [100_000, 100_000],
  ])('with %i open transactions, caches the count for %i ms and drops it if the refresh fails', async (open, ms) => {
    const { clock, count, read } = await start(open);
    count.mockRejectedValue(new Error('down'));
    await clock.run(ms - 1);
    expect(read()).toContain('counted 1');
    await clock.run(1);
    expect(read()).toEqual(['counted 0']);
  });

  it('stops counting when the coordinator closes', async () => {
    const { clock, coordinator, count, read } = await start();
    await coordinator.close();
    await clock.run(30_000);
    expect([count.mock.calls.length, read()]).toEqual([1, null]);
  });
});
