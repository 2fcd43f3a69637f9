import { DatabaseSync } from 'node:sqlite';
import { exploreFaults, fake, openTestApp } from 'quorate/app/testing';
import { Mutex, Tasks } from 'quorate/coordination';
import { saga } from 'quorate/transaction';
import { expect, it } from 'vitest';
import { sleep } from './shop.ts';

const database = new DatabaseSync(':memory:');
database.exec('CREATE TABLE carts (items integer, paid integer); INSERT INTO carts VALUES (0, 0)');

async function shop(lastStatement: string) {
  await using world = await openTestApp({ database, members: 2 });
  const request = (id: string, text: string) =>
    world.runOn(id, (app) => app.database.transaction((query) => query(text)));
  const texts = [...Array.from({ length: 15 }, (_, index) => `UPDATE carts SET items = ${index}`), lastStatement];
  await world.withFaults(async () => {
    for (const text of texts) await request('a', text).catch(() => request('b', text));
  });
  expect(database.prepare('SELECT paid FROM carts').all()).toEqual([{ paid: 1 }]);
}

it('`exploreFaults` tries a 16th request of another kind before the repeats of the first', async () => {
  await expect(exploreFaults(() => shop('UPDATE carts SET paid = paid + 1'), { maxRuns: 18 })).rejects.toThrow(
    'crash at a request: after COMMIT #16',
  );
});

it('`untried` counts the faults at later visits, and is not enumerable', async () => {
  const result = await exploreFaults(() => shop('UPDATE carts SET paid = 1'), { maxRuns: 13 });
  expect(result).toEqual({ points: 6, covered: 6, runs: 13 });
  expect(result.untried).toEqual({ firstVisits: 0, laterVisits: 195, longRecoveries: 0 });
});

it.each([
  ['the handler of the queue q: start', 'in the handler of the queue q, from startWorker'],
  ['the handler of the queue q: before mail', 'at sendMail'],
  ['the handler of the queue q: wait 1, store.put committed', 'at sendMail'],
  ['the handler of the queue q: end', 'after sendMail'],
  ['the holder of locks/m: start', 'in the holder of locks/m, from sendMail'],
  ['the step pay of s: start', 'in the step pay of s, from checkOut'],
])('a crash at "%s" names a line of the test', async (point, where) => {
  async function scenario() {
    const mail = fake('mail', async () => {});
    const order = saga('s', function checkOut(step) {
      return step('pay', () => {});
    });
    await using world = await openTestApp({ database, members: 1 }, (app) => {
      app.sagas.work([order]);
      async function sendMail() {
        await new Mutex(app.store, 'm').run(() => app.sagas.run(order, 'id'));
        await mail();
        await app.store.put('sent', 'yes');
      }
      (function startWorker() {
        app.jobs.queue('q').work(() => sendMail());
      })();
    });
    await world.withFaults(() => world.client().jobs.queue('q').add(1));
    throw new Error('failed');
  }
  await expect(exploreFaults(scenario, { replay: `crash at ${point} #1` })).rejects.toThrow(
    new RegExp(`\nWhere: ${where.replace(/\w+$/, '(\\w+\\.)?$&')} .*coverage.test.ts\\S*:\\d+`),
  );
});

it("a crash at a write of quorate's own names the handler that it interrupts", async () => {
  async function scenario() {
    await using world = await openTestApp({ database, members: 1 }, (app) => {
      void new Tasks(app.store, 't').work(() => sleep(1000));
    });
    await world.withFaults(() => new Tasks(world.client().store, 't').add('id', 1));
    throw new Error('failed');
  }
  await expect(exploreFaults(scenario, { replay: 'crash at the program: store.delete #1' })).rejects.toThrow(
    /\nWhere: after .*\n {2}in the handler of the tasks t, from .*coverage.test.ts/,
  );
});
