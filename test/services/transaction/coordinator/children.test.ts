import { describe, expect, it, vi } from 'vitest';
import { QuorateError } from '../../../../src/entries/core.ts';
import {
  FinalError,
  saga,
  TransactionAbortedError,
  type CoordinatorOptions,
  type SagaStep,
  type TransactionStore,
} from '../../../../src/entries/transaction.ts';
import { markOperation } from '../../../../src/services/transaction/branch.ts';
import { ABORT, CHILD_ENDED } from '../../../../src/services/transaction/records.ts';
import { Scene } from './scene.ts';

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

  it.each([
    ['parent', 'other', 'first'],
    ['step', 'p', 'second'],
  ])('is refused if its id belongs to the child of another %s', async (_, id, lastStep) => {
    const { scene, ship } = setup();
    const parent = saga('parent', async (step, names: string[]) => {
      for (const name of names) await step.child(name, ship, 'a', { id: 'taken' });
    });
    const sagas = scene.open([parent, ship]);
    if (id === 'other') await scene.settle(sagas.run(parent, 'p', ['first']));
    const refused = { step: lastStep, cause: { code: 'id-reused' } };
    await expect(scene.settle(sagas.run(parent, id, ['first', 'second']))).rejects.toMatchObject(refused);
  });

  it('is started once if its id changes in a replay', async () => {
    const { scene, ship } = setup();
    let replays = 0;
    const parent = saga('parent', (step) => step.child('ship', ship, 'slow', { id: `parcel-${replays++}` }));
    const sagas = scene.open([parent, ship]);
    await sagas.start(parent, 'p');
    await scene.clock.run(3000);
    await sagas.operator.abort('p');
    await scene.clock.run(3000);
    expect([(await scene.store.get('parcel-0'))?.state, await openCount(scene)]).toEqual(['aborted', 0]);
  });

  it('gives the class of its error to its parent', async () => {
    class SoldOut extends Error {}
    const scene = new Scene();
    const child = saga('child', () => Promise.reject(new SoldOut()), { errors: { SoldOut } });
    const parent = saga('parent', async (step) => {
      const { cause } = await step.child('run', child).catch((error: unknown) => error as Error);
      return step.sleep('replay', MINUTE).then(() => cause instanceof SoldOut);
    });
    expect(await scene.settle(scene.open([parent, child]).run(parent, 'p'))).toBe(true);
  });

  it.each([0, 1])('gets the option `undo` only if its abort may have left an effect (%i)', async (effects) => {
    const [scene, undo] = [new Scene(), vi.fn()];
    const child = saga('child', (step) => step('no undo', effects ? () => {} : refuse).then(refuse));
    const parent = saga('parent', (step) => step.child('run', child, undefined, { undo }).catch(() => {}));
    await scene.settle(scene.open([parent, child]).run(parent, 'p'));
    expect(undo).toHaveBeenCalledTimes(effects);
  });

  it.each([
    ['committing', () => {}],
    ['aborting', refuse],
  ])('is stored as %s before it tells its parent, so that the decision cannot change', async (state, run) => {
    const [scene, states] = [new Scene(), new Set<unknown>()];
    const child = saga('child', run as () => unknown);
    const parent = saga('parent', (step) => step.child('run', child).catch(() => {}));
    const update = scene.store.update.bind(scene.store);
    vi.spyOn(scene.store, 'update').mockImplementation(async (id, token, change) => {
      if (change.steps?.some(({ name }) => name.startsWith(CHILD_ENDED)))
        states.add((await scene.store.get('p/run'))?.state);
      return update(id, token, change);
    });
    await scene.settle(scene.open([parent, child]).run(parent, 'p'));
    expect([...states]).toEqual([state]);
  });

  it('ends if its parent has been deleted', async () => {
    const { scene, order, sagas } = setup();
    const coordinator = scene.open(sagas);
    await coordinator.start(order, 'o', ['slow']);
    await scene.clock.run(3000);
    await scene.store.update('o', (await scene.store.get('o'))!.token, { state: 'aborted' });
    await scene.clock.run(1000);
    await scene.store.clean(0, 10);
    await coordinator.send('o/ship slow', 'collected');
    expect(await scene.settle(coordinator.result('o/ship slow'), 3000)).toBe('slow shipped');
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

describe('a parent of many children', () => {
  /** Starts a parent whose 25 quick children have ended, and whose 25 slow children wait for an hour. */
  async function start(options: Partial<CoordinatorOptions> = {}, first?: (step: SagaStep) => Promise<void>) {
    const scene = new Scene();
    const child = saga('child', (step, ms: number) => step.sleep('work', ms));
    const parent = saga('parent', async (step) => {
      await first?.(step);
      await Promise.all(Array.from({ length: 50 }, (_, at) => step.child('child', child, at < 25 ? 0 : HOUR)));
    });
    const sagas = scene.open([child], options);
    const worker = sagas.work([parent]);
    await sagas.start(parent, 'p');
    await scene.clock.run(10_000);
    return { scene, sagas, worker, isInMemory: async () => (await scene.store.get('p'))!.owner !== null };
  }

  it('leaves memory when no child has ended for minutes, and still gets the other results', async () => {
    const { scene, sagas, isInMemory } = await start({ pollMs: 500 });
    expect(await isInMemory()).toBe(true);
    await scene.clock.run(3 * MINUTE);
    expect(await isInMemory()).toBe(false);
    await scene.clock.run(HOUR);
    await scene.settle(sagas.result('p'), 3000);
  });

  it('gives up its slot when other sagas fill half of `maxRunning`', async () => {
    const { scene, sagas, isInMemory } = await start({ maxRunning: 4 });
    const busy = saga('busy', (step) => step('work', () => new Promise(() => {})));
    sagas.work([busy]);
    expect(await isInMemory()).toBe(true);
    for (const id of ['a', 'b']) await sagas.start(busy, id);
    await scene.clock.run(5000);
    expect(await isInMemory()).toBe(false);
  });

  it('does not delay the closing of its worker', async () => {
    const { scene, worker } = await start();
    await scene.settle(worker.close(), 2000);
  });

  it('does not delay a confirmation that is due after its pivot', async () => {
    const confirm = vi.fn();
    await start({}, async (step) => {
      await step('reserve', { run: () => {}, confirm, cancel: () => {} });
      await step('pay', () => {}, { pivot: true });
    });
    expect(confirm).toHaveBeenCalledOnce();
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

  it('gets the results of many children while a long step keeps it in memory', async () => {
    const scene = new Scene();
    const ship = saga('ship', (step) => step.sleep('drive', 2000));
    const parent = saga('parent', async (step) => {
      void step('transcode', () => new Promise(() => {}));
      await Promise.all(Array.from({ length: 25 }, () => step.child('ship', ship)));
      await step('mail', scene.logAction('mail'));
    });
    await scene.open([parent, ship]).start(parent, 'p');
    await scene.clock.run(6000);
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

  it('aborts a child that loops past its pivot, and more children than one batch', async () => {
    const scene = new Scene();
    const loop = saga('loop', async (step) => {
      await step('pay', () => {}, { pivot: true });
      return step.sleep('next', 5000).then(() => step.continueAsNew(undefined));
    });
    const parent = saga('parent', (step) => Promise.all(Array.from({ length: 51 }, () => step.child('loop', loop))));
    const sagas = scene.open([parent, loop]);
    await sagas.start(parent, 'p');
    await scene.clock.run(3000);
    await sagas.operator.abort('p');
    await scene.clock.run(1500);
    expect((await scene.store.get('p/loop ~51'))?.steps.map(({ name }) => name)).toContain(ABORT);
    await scene.clock.run(3000);
    expect([await openCount(scene), scene.problems]).toEqual([0, []]);
  });

  it('stores its abort before it waits for a child, and undoes one that has committed unnoticed', async () => {
    const { scene, ship } = setup();
    const undo = vi.fn();
    const parent = saga('parent', (step) => {
      const late = () => new Promise<void>((resolve) => scene.clock.after(2000, resolve)).then(refuse);
      return Promise.all([step.child('ship', ship, 'a'), step('pay', late)]);
    });
    const undoing = saga('undoing', (step) => step.child('ship', ship, 'a', { undo }));
    const sagas = scene.open([parent, undoing], SLOW);
    await Promise.all([sagas.start(parent, 'p'), sagas.start(undoing, 'u')]);
    await scene.clock.run(3000);
    expect((await scene.store.get('p'))?.state).toBe('aborting');
    await scene.store.update('u/ship', 1, { state: 'committed', output: '{"value":"by an older release"}' });
    await sagas.operator.abort('u');
    await scene.clock.run(HOUR + 2 * MINUTE);
    expect(undo.mock.calls).toEqual([['by an older release', expect.anything()]]);
    expect(scene.problems.join()).not.toContain('cannot be aborted');
  });

  it('aborts a child that it has only just started', async () => {
    const { scene, ship } = setup();
    const parent = saga('parent', (step) => Promise.all([step.child('ship', ship, 'slow'), step('pay', refuse)]));
    await expect(scene.settle(scene.open([parent, ship]).run(parent, 'p'), 3000)).rejects.toThrow('no stock');
    expect([(await scene.store.get('p/ship'))?.state, await openCount(scene)]).toEqual(['aborted', 0]);
  });

  it('rolls back its held steps without waiting for its children or for a failing `undo`', async () => {
    const { scene, ship } = setup();
    const held = { run: () => {}, confirm: () => {}, cancel: scene.logAction('rollback') };
    markOperation(held.confirm, { voter: { vote: async () => {}, withdraw: () => {} } });
    const waiting = saga('waiting', async (step) => {
      await step('held', held);
      await Promise.all([step.child('ship', ship, 'a'), step('pay', refuse)]);
    });
    const failing = saga('failing', async (step) => {
      await step('held', held);
      await step('mail', () => {}, { undo: () => Promise.reject(new Error('down')) }).then(refuse);
    });
    const sagas = scene.open([waiting, failing]);
    await Promise.all([sagas.start(waiting, 'w'), sagas.start(failing, 'f')]);
    await scene.clock.run(3000);
    expect([scene.log, await openCount(scene)]).toEqual([['rollback', 'rollback'], 3]);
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

  it('is not aborted before a child that a release has removed', async () => {
    const { scene, ship } = setup();
    const before = saga('parent', (step) => step.child('ship', ship, 'slow'));
    const first = scene.open([before, ship]);
    await first.start(before, 'p');
    await scene.clock.run(3000);
    await first.close();
    const second = scene.open([saga('parent', () => {}), ship]);
    await second.operator.abort('p');
    await scene.clock.run(10_000);
    expect([await openCount(scene), scene.problems[0]]).toEqual([2, expect.stringContaining('its child p/ship')]);
    await second.operator.abort('p/ship');
    await scene.clock.run(10_000);
    expect((await scene.store.get('p'))?.state).toBe('aborted');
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
