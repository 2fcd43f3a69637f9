import { exploreFaults, openTestApp } from 'quorate/app/testing';
import { expect, it } from 'vitest';

async function deploy(seed = 1) {
  const releases = new Map<string, number>();
  let release = 1;
  await using world = await openTestApp({ seed, onError() {} }, async (app, { id }) => {
    releases.set(id, release);
    await app.store.put(id, 'started');
    void app.jobs.queue('mails').work(() => {});
  });
  await world.withFaults(async () => {
    await world.client().jobs.queue('mails').add('ann');
    await world.advance(200);
    release = 2;
    for (const id of world.ids) {
      await world.stop(id);
      await world.advance(3000);
      await world.restart(id);
    }
  });
  expect([...releases.values()]).toEqual([2, 2, 2]);
}

it('a rolling deploy completes with a fault at any point', async () => {
  expect(await exploreFaults(() => deploy())).toMatchObject({ points: 4, covered: 4 });
}, 120_000);

it.each([1, 2, 3, 4, 5, 6])('a rolling deploy completes under the random faults of seed %i', (seed) => deploy(seed));
