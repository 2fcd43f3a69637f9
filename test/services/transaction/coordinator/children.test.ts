import { describe, expect, it, vi } from 'vitest';
import { QuorateError } from '../../../../src/entries/core.js';
import {
  FinalError,
  saga,
  TransactionAbortedError,
  type TransactionStore,
} from '../../../../src/entries/transaction.js';
import { Scene } from './scene.js';

const [MINUTE, HOUR] = [60_000, 3_600_000];
const SLOW = { pollMs: MINUTE, leaseMs: 4 * MINUTE };
const refuse = () => Promise.reject(new FinalError('no stock'));

/** An order with a child for each item. The child for `bad` is refused, and `slow` waits for an event. */
function setup() {
  const scene = new Scene();
  const done = new Set<string>();
  const effect = (name: string) => ({ undo: () => void (done.delete(name) && scene.log.push(`undo ${name}`)) });
  const ship = saga('ship', async (step, item: string) => {
    await step('pack', () => void done.add(item), effect(item));
    if (item === 'slow') await step.select({ events: ['collected'] });
    await step('send', item === 'bad' ? refuse : () => {});
    return `${item} shipped`;
  });
  const order = saga('order', async (step, items: string[]) => {
    await step('charge', () => void done.add('charge'), effect('charge'));
    return Promise.all(items.map((item) => step.child(`ship ${item}`, ship, item, effect(item))));
  });
  return { scene, done, ship, order, sagas: [order, ship] };
}

const openCount = async ({ store }: Scene) => (await store.list({ limit: 10_000 })).length;

describe('a child saga', () => {
  it('gives its result to its parent', async () => {
    const { scene, order, sagas } = setup();
    expect(await scene.settle(scene.open(sagas).run(order, 'o', ['a', 'b']))).toEqual(['a shipped', 'b shipped']);
    expect(scene.problems).toEqual([]);
  });

  it('rejects with its error, with the same class on replay', async () => {
    const { scene, ship } = setup();
    const parent = saga('parent', async (step) => {
      const error: unknown = await step.child('ship', ship, 'bad').catch((thrown: unknown) => thrown);
      await step.sleep('replay', MINUTE);
      return error instanceof TransactionAbortedError && [error.step, error.outcome, error.message];
    });
    const result = await scene.settle(scene.open([parent, ship]).run(parent, 'p'));
    expect(result).toEqual(['send', 'failed', 'transaction p/ship was aborted: step send failed: no stock']);
  });

  it.each<[string, (sagas: ReturnType<Scene['open']>) => unknown]>([
    ['its timeout', () => {}],
    ['an operator', (sagas) => sagas.operator.abort('p/wait')],
  ])('aborts its parent when %s aborts it', async (how, act) => {
    const scene = new Scene();
    const child = saga('child', (step) => step.sleep('long', HOUR), how === 'its timeout' ? { timeoutMs: 5000 } : {});
    const parent = saga('parent', (step) => step.child('wait', child));
    const sagas = scene.open([parent, child]);
    await sagas.start(parent, 'p');
    await scene.clock.run(3000);
    await act(sagas);
    await expect(scene.settle(sagas.result('p'), 9000)).rejects.toMatchObject({ step: 'wait' });
    expect(scene.problems).toEqual([]);
  });

  it('tells its parent when an operator settles it', async () => {
    const scene = new Scene();
    const child = saga('child', (step) => step('a', () => {}, { undo: refuse }).then(refuse));
    const parent = saga('parent', (step) => step.child('run', child).catch(() => 'gave up'));
    const sagas = scene.open([parent, child]);
    await sagas.start(parent, 'p');
    await scene.clock.run(5000);
    await sagas.operator.settle('p/run');
    expect(await scene.settle(sagas.result('p'), 3000)).toBe('gave up');
  });

  it('gives the result of its last run after `continueAsNew`', async () => {
    const scene = new Scene();
    const count = saga('count', (step, n: number) => (n < 3 ? step.continueAsNew(n + 1) : n));
    const parent = saga('parent', (step) => step.child('count', count, 1));
    expect(await scene.settle(scene.open([parent, count]).run(parent, 'p'))).toBe(3);
  });

  it('gets events under its own id', async () => {
    const { scene, ship } = setup();
    const parent = saga('parent', (step) => step.child('ship', ship, 'slow', { id: 'parcel-1' }));
    const sagas = scene.open([parent, ship]);
    await sagas.start(parent, 'p');
    await scene.clock.run(3000);
    await sagas.send('parcel-1', 'collected');
    expect(await scene.settle(sagas.result('p'), 3000)).toBe('slow shipped');
  });

  it('is refused if another transaction has its id, which the abort leaves alone', async () => {
    const { scene, ship } = setup();
    const parent = saga('parent', (step) => step.child('ship', ship, 'slow', { id: 'taken' }));
    const sagas = scene.open([parent, ship]);
    await sagas.start(ship, 'taken', 'slow');
    await expect(scene.settle(sagas.run(parent, 'p'))).rejects.toMatchObject({ cause: { code: 'id-reused' } });
    expect((await scene.store.get('taken'))?.state).toBe('open');
  });

  it('gets a valid id of its own if the default would be too long', async () => {
    const { scene, order, sagas } = setup();
    expect(await scene.settle(scene.open(sagas).run(order, 'o'.repeat(128), ['a', 'b']))).toHaveLength(2);
  });

  it('is found within an hour if its coordinator did not tell the parent', async () => {
    const { scene, order } = setup();
    const sagas = scene.open([order], SLOW);
    await sagas.start(order, 'o', ['a']);
    await scene.clock.run(5000);
    await scene.store.update('o/ship a', 1, { state: 'committed', output: '{"value":"by an older release"}' });
    await scene.clock.run(HOUR + 2 * MINUTE);
    expect(await scene.settle(sagas.result('o'), 1000)).toEqual(['by an older release']);
  });

  it('is linked with its parent for operators', async () => {
    const { scene, order, sagas } = setup();
    const coordinator = scene.open(sagas);
    await coordinator.start(order, 'o', ['a', 'slow']);
    await scene.clock.run(5000);
    expect((await coordinator.operator.get('o/ship a'))?.parent).toEqual({ id: 'o', step: 'ship a' });
    expect((await coordinator.operator.get('o'))?.children).toEqual([
      { id: 'o/ship a', step: 'ship a', hasEnded: true },
      { id: 'o/ship slow', step: 'ship slow', hasEnded: false },
    ]);
  });
});

describe('a parent saga', () => {
  it('holds no slot while it waits', async () => {
    const scene = new Scene();
    const child = saga('child', (step) => step.sleep('settle', MINUTE));
    const parent = saga('parent', (step) => step.child('child', child));
    const sagas = scene.open([parent, child], { maxRunning: 2 });
    for (let n = 0; n < 8; n++) await sagas.start(parent, `p${n}`);
    await scene.clock.run(30_000);
    expect([sagas.status().running, await openCount(scene)]).toEqual([0, 16]);
    await scene.clock.run(MINUTE);
    expect(await openCount(scene)).toBe(0);
  });

  it('does not end before a child that it has not awaited', async () => {
    const { scene, ship } = setup();
    const parent = saga('parent', (step) => void step.child('ship', ship, 'slow'));
    const sagas = scene.open([parent, ship]);
    await sagas.start(parent, 'p');
    await scene.clock.run(10_000);
    expect([sagas.status().running, await openCount(scene)]).toEqual([0, 2]);
    await sagas.send('p/ship', 'collected');
    await scene.settle(sagas.result('p'), 3000);
  });

  it('gets the result of a child while a long step keeps it in memory', async () => {
    const { scene, ship } = setup();
    const parent = saga('parent', (step) => {
      void step('transcode', () => new Promise(() => {}));
      return step.child('ship', ship, 'a').then(() => step('mail', scene.logAction('mail')));
    });
    await scene.open([parent, ship]).start(parent, 'p');
    await scene.clock.run(3000);
    expect(scene.log).toEqual(['mail']);
  });

  it('aborts its running children first, and then compensates in reverse order', async () => {
    const { scene, done, order, sagas } = setup();
    const coordinator = scene.open(sagas);
    await coordinator.start(order, 'o', ['a', 'slow', 'b']);
    await scene.clock.run(5000);
    await coordinator.operator.abort('o');
    await expect(scene.settle(coordinator.result('o'), 5000)).rejects.toMatchObject({ outcome: 'failed' });
    expect([scene.log, done.size]).toEqual([['undo slow', 'undo b', 'undo a', 'undo charge'], 0]);
    expect(scene.problems).toEqual([]);
  });

  it('waits for a child that is past its pivot, and then gives its result to `undo`', async () => {
    const [scene, undo] = [new Scene(), vi.fn()];
    const child = saga('child', async (step) => {
      await step('pay', () => {}, { pivot: true });
      return step.sleep('clear', MINUTE).then(() => 'receipt');
    });
    const parent = saga('parent', (step) => step.child('pay', child, undefined, { undo }), { timeoutMs: 5000 });
    await expect(scene.settle(scene.open([parent, child]).run(parent, 'p'))).rejects.toThrow('5000 ms');
    expect([undo.mock.calls, scene.problems]).toEqual([[['receipt', expect.anything()]], []]);
  });

  it('keeps a child whose creation is delayed beyond the abort from running', async () => {
    const { scene, done, order, sagas } = setup();
    let late: Parameters<TransactionStore['create']>[0] | undefined;
    const create = vi.spyOn(scene.store, 'create');
    const stalling = scene.open(sagas);
    await stalling.start(order, 'o', ['a']);
    create.mockImplementationOnce((child) => ((late = child), new Promise(() => {})));
    await scene.clock.run(1000);
    await stalling.operator.abort('o');
    await scene.clock.run(MINUTE);
    expect(await scene.store.create(late!)).toMatchObject({ state: 'aborted' });
    expect([await openCount(scene), done.size]).toEqual([0, 0]);
  });

  it('can be aborted while the store has no room for its child', async () => {
    const { scene, done, order, sagas } = setup();
    const coordinator = scene.open(sagas);
    await coordinator.start(order, 'o', ['a']);
    vi.spyOn(scene.store, 'create').mockRejectedValue(new QuorateError('store-full', 'no room'));
    await scene.clock.run(MINUTE);
    expect([(await scene.store.get('o'))?.state, scene.problems[0]]).toEqual([
      'open',
      expect.stringContaining('no room'),
    ]);
    await coordinator.operator.abort('o');
    await expect(scene.settle(coordinator.result('o'), MINUTE)).rejects.toMatchObject({ outcome: 'failed' });
    expect([scene.log, done.size]).toEqual([['undo charge'], 0]);
  });

  it.each(['committed', 'aborted'])('is not %s before a child that a release has removed', async (state) => {
    const { scene, ship } = setup();
    const before = saga('parent', (step) => step.child('ship', ship, 'slow'));
    const first = scene.open([before, ship]);
    await first.start(before, 'p');
    await scene.clock.run(3000);
    await first.close();
    const second = scene.open([saga('parent', () => {}), ship]);
    await (state === 'aborted' ? second.operator.abort('p') : second.operator.retry('p'));
    await scene.clock.run(10_000);
    expect([await openCount(scene), scene.problems[0]]).toEqual([2, expect.stringContaining('its child p/ship')]);
    await second.operator.abort('p/ship');
    await scene.clock.run(10_000);
    expect((await scene.store.get('p'))?.state).toBe(state);
  });

  it('waits for many children with few names of records', async () => {
    const { scene, order, sagas } = setup();
    const suspend = vi.spyOn(scene.store as Required<TransactionStore>, 'suspend');
    const items = ['slow', ...Array.from({ length: 60 }, (_, n) => `item ${n}`)];
    const coordinator = scene.open([order]);
    await coordinator.start(order, 'o', items);
    await scene.clock.run(3000);
    coordinator.work(sagas);
    await scene.clock.run(3000);
    await coordinator.send('o/ship slow', 'collected');
    expect(await scene.settle(coordinator.result('o'), 3000)).toHaveLength(61);
    expect(Math.max(...suspend.mock.calls.map(([, , , wakeOn]) => wakeOn.length))).toBeLessThan(25);
  });

  it('needs attention if a step that began as a child is none after a release', async () => {
    const { scene, ship } = setup();
    const before = saga('parent', (step) => step.child('ship', ship, 'a'));
    const first = scene.open([before]);
    await first.start(before, 'p');
    await scene.clock.run(3000);
    await first.operator.retry('p');
    await first.close();
    scene.open([saga('parent', (step) => step('ship', scene.logAction('ship')))]);
    await scene.clock.run(3000);
    expect([scene.log, scene.problems[0]]).toEqual([[], expect.stringContaining('another kind of step')]);
  });

  it.each([
    ['commits', ['a', 'b', 'c'], 'committed', ['a', 'b', 'c', 'charge']],
    ['aborts', ['a', 'slow', 'bad'], 'aborted', []],
  ])('%s with each child started once, after a crash at any write', async (_, items, state, effects) => {
    for (let writes = 1, hasCrashed = true; hasCrashed; writes++) {
      const { scene, done, order, sagas } = setup();
      scene
        .openDying(sagas, writes)
        .start(order, 'o', items)
        .catch(() => {});
      await scene.clock.run(8000);
      hasCrashed = (await openCount(scene)) > 0;
      scene.open(sagas);
      await scene.clock.run(MINUTE);
      const outcome = [(await scene.store.get('o'))?.state, [...done].sort(), await openCount(scene)];
      expect([writes, ...outcome]).toEqual([writes, state, effects, 0]);
    }
  });
});
