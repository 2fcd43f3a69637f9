import { describe, expect, it, vi } from 'vitest';
import type { CoordinationStore, Session } from '../../../../src/entries/coordination.ts';
import { QuorateError, type NodeId } from '../../../../src/entries/core.ts';
import { accessOf } from '../../../../src/services/coordination/embedded/access.ts';
import { LeaseKeeper, type LeaseKeeperOptions } from '../../../../src/services/coordination/embedded/lease-keeper.ts';
import { storeState } from '../../../../src/services/coordination/embedded/state.ts';
import { budget, seedsFor } from '../../../support/budget.ts';
import { StateLog } from '../../../replication/state/state-log.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';
import { ids, StoreCluster } from './store-cluster.ts';

interface Owner {
  readonly id: NodeId;
  readonly store: CoordinationStore;
  readonly session: Session;
}

/** Opens a session on a new client, and writes a key bound to that session. */
async function openOwner(cluster: StoreCluster, ttlMs: number): Promise<Owner> {
  const { id, store } = cluster.client();
  const session = await cluster.settled(store.openSession({ ttlMs }));
  await cluster.settled(store.put(`owners/${id}`, id, { session }));
  return { id, store, session };
}

/** Whether `member` currently stores the owner's key. */
async function hasKey(cluster: StoreCluster, member: NodeId, { id }: Owner): Promise<boolean> {
  return (await cluster.keysOf(member)).includes(`owners/${id}`);
}

/** Creates the leader's `LeaseKeeper` with `others + 1` one-second leases. */
async function openKeeper(others = 0) {
  const [time, log, report] = [new VirtualTime(), new StateLog(storeState), vi.fn()];
  const id = log.call('grant', 1000) as string;
  for (let count = 0; count < others; count++) log.call('grant', 1000);
  const expire = vi.fn(async (...args: unknown[]) => log.call('expire', ...args));
  const upkeep = { keep: async () => log.call('keep'), expire };
  const on = vi.fn<(event: string, listener: () => void) => void>();
  const replica = {
    local: new Proxy({}, { get: (_, name: string) => log.query.bind(log, name) }),
    node: { on, status: () => ({ id: 'a', leader: 'a' }), read: async () => {} },
  };
  const keeper = new LeaseKeeper({
    ...({ replica, maintenance: upkeep } as unknown as LeaseKeeperOptions),
    clock: time.clock,
    random: undefined,
    report,
  });
  await time.clock.run(0);
  return { time, log, keeper, expire, report, id, leadAgain: on.mock.calls[0]![1] };
}

describe('embedded store leases', () => {
  it('survive leader changes as long as their owners renew them', async () => {
    const cluster = await StoreCluster.start();
    const owner = await openOwner(cluster, 5000);
    for (let round = 0; round < 4; round++) {
      const leader = cluster.leader!;
      cluster.cut(leader);
      await cluster.clock.run(4000);
      cluster.cut(leader, false);
      await cluster.until(() => cluster.leader !== undefined);
      await cluster.clock.run(3000);
    }
    expect(() => owner.session.requireValid()).not.toThrow();
    expect(await cluster.settled(owner.store.get(`owners/${owner.id}`))).not.toBeNull();
  });

  it('are lost when the cluster loses its data, even if the new cluster grants other leases', async () => {
    const cluster = await StoreCluster.start();
    const owner = await openOwner(cluster, 60_000);
    cluster.cut(owner.id);
    await cluster.replace();
    for (let i = 0; i < 20; i++) await cluster.settled(cluster.members.get('a')!.openSession({ ttlMs: 60_000 }));
    cluster.cut(owner.id, false);
    await cluster.clock.run(30_000);
    expect(owner.session.signal.reason).toMatchObject({ code: 'session-lost' });
  });

  it('get an unused id when a client has already claimed the next id', async () => {
    const cluster = await StoreCluster.start();
    const { store, session } = await openOwner(cluster, 5000);
    const taken = await cluster.settled(
      accessOf(store)
        .with({})
        .grant(5000, String(Number(session.id) + 1)),
    );
    const next = await cluster.settled(store.openSession());
    expect([session.id, taken]).not.toContain(next.id);
  });

  it('expire a full TTL after a leader change if the owner stops renewing', async () => {
    const cluster = await StoreCluster.start();
    const owner = await openOwner(cluster, 5000);
    cluster.cut(owner.id);
    await cluster.clock.run(3000);
    const leader = cluster.leader!;
    cluster.cut(leader);
    await cluster.until(() =>
      ids.some((id) => id !== leader && cluster.members.get(id)!.node.status().role === 'leader'),
    );
    const changedAt = cluster.clock.now();
    const next = ids.find((id) => id !== leader)!;
    while (await hasKey(cluster, next, owner)) await cluster.clock.run(10);
    expect(cluster.clock.now() - changedAt).toBeGreaterThanOrEqual(5000);
    expect(cluster.clock.now() - changedAt).toBeLessThan(7000);
  });

  it.each(seedsFor(1, 30))(
    "never expire before the owner's `validUntil`, under random partitions (seed %i)",
    async (seed) => {
      const cluster = await StoreCluster.start(seed);
      const owners: Owner[] = [];
      for (let i = 0; i < 4; i++) owners.push(await openOwner(cluster, 2000 + i * 500));
      const cuts = [...ids, ...owners.map(({ id }) => id)];
      for (let step = 0; step < budget(150, 300); step++) {
        const id = cuts[Math.floor(cluster.random() * cuts.length)]!;
        if (cluster.random() < 0.2) cluster.cut(id, cluster.random() < 0.5);
        await cluster.clock.run(100);
        for (const owner of owners) {
          const { session } = owner;
          if (session.signal.aborted || cluster.clock.now() >= session.validUntil) continue;
          for (const member of ids) {
            expect(await hasKey(cluster, member, owner), `${owner.id} at ${member}, step ${step}`).toBe(true);
          }
        }
      }
    },
  );

  it('delete all their keys when the session closes', async () => {
    const cluster = await StoreCluster.start();
    const { store, session } = await openOwner(cluster, 5000);
    await cluster.settled(store.put('owners/2', '', { session }));
    await cluster.settled(session.close());
    expect((await cluster.settled(store.list('owners/'))).entries).toEqual([]);
    expect(await cluster.settled(accessOf(store).with({}).size())).toMatchObject({ keys: 0, leases: 0 });
  });

  it('are not renewed by a leader that is cut off from the majority', async () => {
    const cluster = await StoreCluster.start();
    const owner = await openOwner(cluster, 5000);
    const renewed: unknown[] = [];
    const renewal = accessOf(owner.store).renew([owner.session.id], new AbortController().signal);
    await cluster.settled(renewal); // the client now knows the leader
    cluster.cut(cluster.leader!);
    void accessOf(owner.store)
      .renew([owner.session.id], new AbortController().signal)
      .then(
        (ttls) => renewed.push(ttls),
        () => {},
      );
    await cluster.clock.run(500);
    expect(renewed).toEqual([]);
  });

  it('can be queried and renewed as soon as a new leader is elected', async () => {
    const cluster = await StoreCluster.start();
    const { session } = await openOwner(cluster, 60_000);
    const signal = new AbortController().signal;
    for (const id of ids) await cluster.kill(id);
    await Promise.all([cluster.open('a'), cluster.open('b')]);
    const asked = new Promise<readonly [readonly number[], readonly number[]]>((resolve, reject) => {
      for (const id of ['a', 'b']) {
        const member = cluster.members.get(id)!;
        member.node.on('leader', () => {
          if (member.node.status().role !== 'leader') return;
          const access = accessOf(member);
          Promise.all([access.remainingMs([session.id]), access.renew([session.id], signal)]).then(resolve, reject);
        });
      }
    });
    const [[left], [ttlMs]] = await cluster.settled(asked);
    expect(left).toBeGreaterThan(59_000);
    expect(ttlMs).toBe(60_000);
  });

  it('cannot be renewed once their expiry is proposed', async () => {
    const { time, keeper, expire, id } = await openKeeper();
    const held = Promise.withResolvers<number>();
    expire.mockReturnValueOnce(held.promise);
    await time.clock.run(900);
    expect(await keeper.renew([id])).toEqual([1000]);
    await time.clock.run(1100);
    expect(expire).toHaveBeenCalledOnce();
    expect(await keeper.renew([id])).toEqual([0]);
    expect(await keeper.remainingMs([id])).toEqual([-1]);
  });

  it('expire despite failed `expire` commands, and a persistent failure is reported', async () => {
    const { time, keeper, expire, report, log, id } = await openKeeper();
    const error = new QuorateError('timeout', 'no majority');
    for (let times = 0; times < 12; times++) expire.mockRejectedValueOnce(error);
    await time.clock.run(2000);
    expect(report).not.toHaveBeenCalled();
    expect(await keeper.renew([id])).toEqual([0]);
    await time.clock.run(15_000);
    expect(report.mock.calls).toEqual([[error]]);
    expect(log.query('ttls', [id])).toEqual([0]);
  });

  it('expire in a new term while an `expire` command from the previous term is pending', async () => {
    const { time, log, expire, id, leadAgain } = await openKeeper();
    expire.mockReturnValueOnce(Promise.withResolvers<number>().promise);
    await time.clock.run(1100);
    leadAgain();
    await time.clock.run(1100);
    expect(log.query('ttls', [id])).toEqual([0]);
  });

  it('still expire when an `expire` command from a previous term completes late', async () => {
    const { time, log, expire, id, leadAgain } = await openKeeper();
    const former = Promise.withResolvers<number>();
    expire.mockReturnValueOnce(former.promise).mockRejectedValueOnce(new QuorateError('timeout', 'no majority'));
    await time.clock.run(1100);
    leadAgain();
    await time.clock.run(1001);
    former.resolve(0);
    await time.clock.run(2000);
    expect(log.query('ttls', [id])).toEqual([0]);
  });

  it('are all loaded by a new leader, even if they span several read batches', async () => {
    const { time, log } = await openKeeper(1001);
    await time.clock.run(1100);
    expect(log.query('size')).toMatchObject({ leases: 0 });
  });

  it('can be expired by the current leader, but not by a former leader', () => {
    const log = new StateLog(storeState);
    const id = log.call('grant', 5000);
    const [former, present] = [log.call('keep'), log.call('keep')];
    expect(log.call('expire', former, [id])).toBe(0);
    expect(log.call('expire', present, [id])).toBe(1);
  });
});
