import { expect, it } from 'vitest';
import { seededRandom } from '../../../src/entries/core.ts';
import { seedsFor } from '../../support/budget.ts';
import { openRouterFixture } from './router-fixture.ts';

/** Sessions write and read through two routers, while replicas advance, stall and fail at random. */
async function run(seed: number): Promise<{ wentBack: number; onReplicas: number }> {
  const random = seededRandom(seed);
  const below = (limit: number): number => Math.floor(random() * limit);
  const { a, b, c, clock, open, router, read, write } = await openRouterFixture({ random, waitMs: below(2) * 20 });
  a.skewMs = below(100_000); // only the primary's clock matters, and it may only jump forwards
  await clock.run(100 + below(100));
  const routers = [router, await open()];
  const clients = Array.from({ length: 3 }, () => ({ token: '', seen: 0 }));
  let [wentBack, onReplicas] = [0, 0];
  for (let step = 0; step < 100; step++) {
    const [client, by, replica] = [clients[below(3)]!, routers[below(2)]!, [b, c][below(2)]!];
    if (random() < 0.5) replica.writes = Math.min(a.writes, replica.writes + below(4));
    replica.state = random() < 0.05 ? 'refusing' : 'up';
    if (random() < 0.3) await clock.run(below(120));
    const session = by.session(client.token);
    if (random() < 0.2) {
      await write(session, by);
      client.seen = a.writes;
    } else {
      const { server, writes } = await read({ session }, by);
      wentBack += Number(writes < client.seen);
      onReplicas += Number(server !== 'a');
      client.seen = writes;
    }
    client.token = session.token;
  }
  return { wentBack, onReplicas };
}

it('every session gets read-your-writes and monotonic reads under random replica faults', async () => {
  let onReplicas = 0;
  for (const seed of seedsFor(2, 50)) {
    const result = await run(seed);
    expect(result.wentBack, `seed ${seed}`).toBe(0);
    onReplicas += result.onReplicas;
  }
  expect(onReplicas).toBeGreaterThan(50);
});
