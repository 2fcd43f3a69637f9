import { exploreFaults, openTestApp } from 'quorate/app/testing';
import { Mutex } from 'quorate/coordination';
import { expect, it } from 'vitest';

it('each write in a handler creates exactly one fault point, and reads create no fault points', async () => {
  async function scenario() {
    await using world = await openTestApp({ members: 1 }, (app) =>
      app.jobs.queue('q').work(async (job) => {
        await job.checkpoint(1);
        await app.store.put('a', '1');
        await app.store.get('a');
        await app.jobs.queue('other').pause();
        await app.rateLimiter('mails', { limit: 5, windowMs: 1000 }).consume('ann');
        await app.streams.stream('s').append({ data: 1 });
        await app.streams.stream('s').delete();
        await new Mutex(app.store, 'm').run(() => {});
      }),
    );
    await world.withFaults(() => world.client().jobs.queue('q').add(1));
  }
  const { list = [] } = await exploreFaults(scenario, { maxRuns: 1 });
  expect(list.flatMap(({ point }) => /after .*|\S+ committed/.exec(point)?.[0] ?? [])).toEqual([
    'after job.checkpoint',
    'store.put committed',
    'after jobs.setPaused',
    'after limits.charge',
    'stream(s).append committed',
    'after streams.delete',
    'after the command grant',
    'after the command enqueue',
    'store.delete committed',
  ]);
});

it('a request that does not await its write can lose it in a crash after the response', async () => {
  async function scenario(isAwaited: boolean) {
    const handled: unknown[] = [];
    await using world = await openTestApp({ members: 1 }, ({ jobs }) => {
      void jobs.queue('q').work(({ input }) => handled.push(input));
      return () => jobs.queue('q').add(1);
    });
    await world.withFaults(() => world.runOn('a', (_, add) => (isAwaited ? add() : void add())));
    expect(handled).toEqual([1]);
  }
  const replay = 'crash at a request: after its response #1';
  await expect(exploreFaults(() => scenario(false), { replay })).rejects.toMatchObject({ actual: [] });
  await expect(exploreFaults(() => scenario(true), { replay })).rejects.toMatchObject({ code: 'invalid-option' });
});
