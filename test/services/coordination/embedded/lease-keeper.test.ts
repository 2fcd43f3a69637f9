import { EventEmitter } from 'node:events';
import { expect, it, onTestFinished, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { LeaseKeeper } from '../../../../src/services/coordination/embedded/lease-keeper.ts';

/** Creates the leader's `LeaseKeeper` on a mock store that has a single one-second lease. */
async function open() {
  const clock = new VirtualClock();
  const head = { keeper: 0, lastLease: 1 };
  const status = { id: 'a', leader: 'a' };
  const node = Object.assign(new EventEmitter(), { status: () => status, read: vi.fn(async () => {}) });
  const local = { head: () => head, leasesAfter: () => [[1, 'x', 1000]], ttls: () => [1000] };
  const expire = vi.fn(async () => 1);
  const upkeep = { keep: async () => ++head.keeper, expire };
  const keeper = new LeaseKeeper({
    replica: { node, local } as never,
    maintenance: upkeep,
    clock,
    random: () => 0.5,
    report() {},
  });
  onTestFinished(() => keeper.close());
  await clock.run(0);
  const depose = (): void => {
    status.leader = 'b';
    node.emit('leader');
  };
  return { clock, head, node, expire, keeper, depose };
}

it("the leader still expires leases after a former leader's takeover command commits late", async () => {
  const { clock, head, expire, keeper } = await open();
  head.keeper = 7;
  keeper.onApplied();
  await clock.run(1100);
  expect(expire.mock.calls).toEqual([[8, ['x']]]);
});

it('a lease renewal rejects with `not-leader` if the replicated state names another lease keeper', async () => {
  const { head, keeper } = await open();
  head.keeper = 7;
  await expect(keeper.renew(['x'])).rejects.toMatchObject({ code: 'not-leader', leader: null });
});

it('an in-flight lease renewal rejects with `not-leader` if the leader changes', async () => {
  const { keeper, depose } = await open();
  const renewal = keeper.renew(['x']);
  depose();
  await expect(renewal).rejects.toMatchObject({ code: 'not-leader', leader: 'b' });
});

it('a lease is not shortened when its renewals complete out of order', async () => {
  const { clock, node, keeper } = await open();
  const read = Promise.withResolvers<void>();
  node.read.mockReturnValueOnce(read.promise);
  const slow = keeper.renew(['x']);
  await clock.run(300);
  await keeper.renew(['x']);
  read.resolve();
  await slow;
  expect(await keeper.remainingMs(['x'])).toEqual([1000]);
});

it('a leader stops retrying a failed lease expiry after losing leadership', async () => {
  const { clock, expire, depose } = await open();
  expire.mockRejectedValue(new Error('away'));
  await clock.run(1010);
  depose();
  await clock.run(3000);
  expect(expire).toHaveBeenCalledOnce();
});
