import { describe, expect, it } from 'vitest';
import { isThorough } from '../../support/budget.ts';
import { CALL_DURATIONS, FAULTS } from '../traffic/harness.ts';
import { SLOTS, Webhooks } from './webhooks.ts';

const grid = CALL_DURATIONS.flatMap((callMs) => (isThorough ? [4, 10, 200] : [10]).map((hosts) => ({ callMs, hosts })));

describe.each(grid)('notifications for $hosts hosts that answer in $callMs ms', ({ callMs, hosts }) => {
  const start = () => new Webhooks(Array<number>(hosts).fill(callMs)).start(5 * callMs);

  /** Adds notifications at a multiple of the capacity. Returns those received, as a share of what was possible. */
  async function offer(webhooks: Webhooks, load: number): Promise<number> {
    const { traffic, received } = webhooks;
    const before = received.length;
    let added = 0;
    const rate = { perSecond: (1000 * load * SLOTS) / callMs, durationMs: 10 * callMs };
    const { offered } = await traffic.offer(rate, () => webhooks.add(added++ % hosts));
    return (received.length - before) / Math.min(offered, 10 * SLOTS);
  }

  it.each(isThorough ? [0.5, 2, 10] : [0.5, 2])(
    'keep their throughput and report no errors when the load is %d times the capacity',
    async (load) => {
      const webhooks = await start();
      expect(await offer(webhooks, load)).toBeGreaterThan(0.7);
      expect(webhooks.reports).toBe(0);
    },
  );

  it.each(FAULTS)('continue while one host has the fault %s, and arrive once after it ends', async (fault) => {
    const webhooks = await start();
    webhooks.hosts[0]!.fault = fault;
    expect(await offer(webhooks, 0.4)).toBeGreaterThan(0.7 * (1 - 1 / hosts));
    webhooks.hosts[0]!.fault = null;
    await webhooks.traffic.clock.run(15_000 + 25 * callMs);
    const all = await webhooks.notifications.about('order', { limit: 1000 });
    expect(webhooks.received).toHaveLength(all.length);
  });
});

it.each([
  { hosts: 1, each: 1000, callMs: 900 },
  { hosts: 30, each: 50, callMs: 5000 },
])(
  'a fast host is not delayed by $hosts slow hosts that each have $each pending calls of $callMs ms',
  async ({ hosts, each, callMs }) => {
    const webhooks = await new Webhooks([10, ...Array<number>(hosts).fill(callMs)]).start();
    for (let host = 1; host <= hosts; host++) await webhooks.add(host, each);
    await webhooks.add(0, 30);
    await webhooks.traffic.clock.run(4 * callMs);
    expect(webhooks.receivedBy(0)).toBe(30);
  },
);

it("a retry does not wait for another host's retries", async () => {
  const webhooks = await new Webhooks([10, 900]).start();
  for (const host of webhooks.hosts) host.fault = 'refuses';
  await webhooks.add(1, 300);
  await webhooks.traffic.clock.run(1000);
  await webhooks.add(0);
  await webhooks.traffic.clock.run(1000);
  for (const host of webhooks.hosts) host.fault = null;
  await webhooks.traffic.clock.run(13_000);
  expect(webhooks.receivedBy(0)).toBe(1);
});
