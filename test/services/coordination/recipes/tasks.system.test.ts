import { describe, expect, it } from 'vitest';
import { unavailableError, type Task } from '../../../../src/entries/coordination.ts';
import { seededRandom } from '../../../../src/entries/core.ts';
import { Owners } from '../owners.ts';
import { checkDyingWorkers, forever, open, work } from './tasks-fixtures.ts';

describe('tasks on an unreliable store', () => {
  it('all complete and leave no keys when workers crash (with guards)', () => checkDyingWorkers(true));

  it('all complete and leave no keys when workers crash (without guards)', () => checkDyingWorkers(false));

  it('start promptly and in order when every tenth read fails', async () => {
    const owners = new Owners();
    const good = owners.open();
    const ids = Array.from({ length: 100 }, (_, id) => id);
    for (const id of ids) await open(good).add(`${id}`, id);
    let reads = 0;
    const store = owners.open({
      get: (key) => (++reads % 10 === 0 ? Promise.reject(unavailableError('memory', 'it was lost')) : good.get(key)),
    });
    const begun: unknown[] = [];
    work(store, ({ input }) => (begun.push(input), forever()), { concurrency: 200 });
    await owners.run(500);
    expect(begun).toEqual(ids);
  });
});

describe('a task whose worker is lost', () => {
  it('fails after crashing five workers, while other tasks complete', async () => {
    const owners = new Owners();
    const tasks = open(owners.open());
    for (const id of ['a', 'bad', 'b', 'c']) await tasks.add(id, 1);
    const random = seededRandom(3);
    let deaths = 0;
    for (let round = 0; round < 100; round++) {
      const { store, pause } = owners.openPausable();
      let isDead = false;
      const handler = async ({ id }: Task): Promise<unknown> => {
        if (id === 'bad') {
          deaths++;
          isDead = true;
          pause();
        }
        await new Promise<void>((resolve) => void owners.clock.after(10, resolve));
        return isDead ? forever() : id;
      };
      const stop = work(store, handler, { concurrency: 4, random });
      await owners.run(1000);
      if (!isDead) await owners.settled(stop());
    }
    const found = await Promise.all(['a', 'b', 'c', 'bad'].map((id) => tasks.get(id)));
    expect([found.map((task) => task?.state), deaths]).toEqual([['done', 'done', 'done', 'failed'], 5]);
  });
});

describe('a queue of tasks', () => {
  it('finds the next task without listing the whole queue', async () => {
    const owners = new Owners();
    const good = owners.open();
    const tasks = open(good);
    for (let id = 0; id < 1000; id++) await tasks.add(`${id}`, id);
    const limits: (number | undefined)[] = [];
    const store = owners.open({
      list(prefix, _, limit) {
        if (prefix.endsWith('/due/')) limits.push(limit);
        return good.list(prefix, { limit: limit! });
      },
    });
    let run = 0;
    work(store, () => ++run);
    await owners.run(500);
    expect(run).toBeGreaterThan(10);
    expect(Math.max(...limits.map((limit) => limit ?? Infinity))).toBeLessThan(50);
  });
});
