import { expect, test, vi } from 'vitest';
import { Reporter } from '../../../../src/core/report.ts';
import { Mutex } from '../../../../src/entries/coordination.ts';
import { storeStatus, transact } from '../../../../src/entries/coordination/embedded.ts';
import { encodeSessionCommand } from '../../../../src/host/sessions/session-command.ts';
import { encodeBatch } from '../../../../src/replication/state/batch.ts';
import { accessOf } from '../../../../src/services/coordination/embedded/access.ts';
import { StoreQuota } from '../../../../src/services/coordination/embedded/quota.ts';
import { SizeLimit } from '../../../../src/services/coordination/embedded/size-limit.ts';
import { defaultMaxBytes } from '../../../../src/services/coordination/node/heap.ts';
import { FULL } from './quota-fixtures.ts';
import { ids, StoreCluster } from './store-cluster.ts';

const MIB = 1024 ** 2;

/** Returns a value that, with a one-letter key, counts as `bytes` toward the quota. */
const valueOfSize = (bytes: number): string => 'x'.repeat(bytes - 101);

test('a store accepts exactly `maxBytes` of data, and rejects writes beyond that', async () => {
  const cluster = await StoreCluster.start(1, () => ({ maxBytes: 1000 }));
  const { store } = cluster.client();
  await cluster.settled(store.put('a', valueOfSize(600)));
  await expect(cluster.settled(store.put('b', valueOfSize(401)))).rejects.toMatchObject(FULL);
  await cluster.settled(store.put('b', valueOfSize(400)));
  expect(await cluster.settled(storeStatus(store))).toMatchObject({ bytes: 1000, maxBytes: 1000 });
  for (const member of cluster.members.values()) {
    expect(member.contents().maxBytes).toBe(1000);
    await expect(cluster.settled(member.put('c', ''))).rejects.toMatchObject(FULL);
    await expect(cluster.settled(member.enqueue('q/', 'c', ''))).rejects.toMatchObject(FULL);
    await expect(cluster.settled(transact(member, { then: [{ put: 'c', value: '' }] }))).rejects.toMatchObject(FULL);
  }
});

test('concurrent writes cannot jointly exceed `maxBytes`', async () => {
  const cluster = await StoreCluster.start(1, () => ({ maxBytes: 1000 }));
  const writes = [...'abcdefghijklmnopqrst'].map((key) => cluster.client().store.put(key, valueOfSize(200)));
  const results = await cluster.settled(Promise.allSettled(writes));
  expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(5);
  for (const result of results) if (result.status === 'rejected') expect(result.reason).toMatchObject(FULL);
});

test('a full store still replaces and deletes values, renews sessions and releases locks', async () => {
  const cluster = await StoreCluster.start(1, () => ({ maxBytes: 1000 }));
  const { store } = cluster.client();
  const grant = await cluster.settled(new Mutex(store, 'job', { ttlMs: 3000 }).lock());
  const left = 1000 - (await cluster.settled(storeStatus(store))).bytes;
  await cluster.settled(store.put('a', valueOfSize(left)));
  const together = [store.put('b', ''), store.put('a', valueOfSize(left))];
  const results = await cluster.settled(Promise.allSettled(together));
  expect(results.map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
  await cluster.settled(transact(store, { then: [{ delete: 'a' }, { put: 'b', value: valueOfSize(left) }] }));
  await cluster.clock.run(10_000);
  expect(grant.signal.aborted).toBe(false);
  await cluster.settled(grant.release());
  await cluster.settled(store.delete('b'));
  expect(await cluster.settled(storeStatus(store))).toMatchObject({ bytes: 0 });
});

test("followers with a lower `maxBytes` still apply the leader's writes", async () => {
  const cluster = await StoreCluster.start();
  for (const id of ids.filter((id) => id !== cluster.leader)) {
    cluster.optionsOf = () => ({ maxBytes: 200 });
    await cluster.restart(id);
  }
  await cluster.settled(cluster.client().store.put('a', valueOfSize(500)));
  await cluster.clock.run(1000);
  for (const id of ids) expect(await cluster.keysOf(id)).toEqual(['a']);
});

test('history is compacted to a quarter of `maxBytes` on all members', async () => {
  const cluster = await StoreCluster.start(1, () => ({ maxBytes: 4 * MIB }));
  const { store } = cluster.client();
  for (let round = 0; round < 20; round++) await cluster.settled(store.put('a', valueOfSize(100_000)));
  await cluster.clock.run(1000);
  for (const member of cluster.members.values()) {
    const { revision, compacted } = await accessOf(member).with({ reads: 'local' }).head();
    expect(revision - compacted).toBeGreaterThanOrEqual(5);
    expect(revision - compacted).toBeLessThanOrEqual(10);
  }
});

test.each([0, 1.5, 2048 * MIB + 1])('a store rejects a `maxBytes` of %d', async (maxBytes) => {
  await expect(StoreCluster.start(1, () => ({ maxBytes }))).rejects.toMatchObject({ code: 'invalid-option' });
});

test.each([
  [4144, '', undefined, 984],
  [88, '--max-old-space-size=40', undefined, 6],
  [232, '--max-old-space-size=4000 --max_old_space_size=40', undefined, 6],
  [112, '', 64, 12],
  [259, '', undefined, 44],
  [64, '--max-old-space-size=16', undefined, 1],
  [16_432, '--max-old-space-size=16384', undefined, 2048],
])(
  'heap limit %d MiB, flags "%s" and worker limit %s give a default `maxBytes` of %d MiB',
  (limit, flags, workerMb, expected) => {
    expect(defaultMaxBytes({ limitBytes: limit * MIB, flags, workerMb })).toBe(expected * MIB);
  },
);

/** Creates the quota for a store whose only key, `a`, uses 600 bytes. */
function openQuota({ maxBytes = 1000, leases = 0, isLeader: leads = true } = {}) {
  const local = {
    size: () => ({ bytes: 600, leases }),
    get: (key: string) => (key === 'a' ? [valueOfSize(600)] : null),
  };
  const callsIn = vi.fn().mockReturnValue([]);
  const room = new StoreQuota({
    local: local as never,
    limit: new SizeLimit(maxBytes, new Reporter({})),
    isLeader: () => leads,
    decodeNewCalls: callsIn,
  });
  const verdictOn = (...calls: [name: string, ...args: unknown[]][]) => {
    callsIn.mockReturnValue(calls.map(([name, ...args]) => ({ name, args })));
    return room
      .admit(new Uint8Array(500), async () => ({ type: 'done' }))
      .then(
        () => 'admitted',
        ({ code }: { code: string }) => code,
      );
  };
  return { room, verdictOn };
}

const put = (key: string, bytes: number) => ({ type: 'put', key, value: valueOfSize(bytes) });
const deletion = (to = 'a\0') => ({ type: 'delete', range: { from: 'a', to } });
const nested = (...success: object[]) => ({ type: 'transaction', transaction: { success, failure: [] } });

test.each<[string, object[], number]>([
  ['a deletion', [deletion()], 1000],
  ['the same deletion twice', [deletion(), deletion()], 1000],
  ['the deletion of an empty range', [deletion('a')], 400],
  ['a read', [{ type: 'range' }], 400],
  ['a put that keeps the value', [{ type: 'put', key: 'a', value: null }], 400],
  ['a nested put', [nested(put('b', 150))], 250],
  ['a nested deletion, which may not run', [nested(deletion())], 400],
  ['a deletion whose space a nested transaction already used', [nested(deletion(), put('b', 600)), deletion()], 400],
])('both branches of a transaction are checked against the exact remaining quota after %s', async (_, steps, bytes) => {
  const { verdictOn } = openQuota();
  for (const branch of ['success', 'failure']) {
    const adding = (more: number) =>
      verdictOn(['transact', { success: [], failure: [], [branch]: [...steps, put('z', more)] }]);
    expect([await adding(bytes), await adding(bytes + 1)]).toEqual(['admitted', 'store-full']);
  }
});

test('a put that shrinks a value frees no quota for other puts in the same batch', async () => {
  expect(await openQuota().verdictOn(['put', 'a', ''], ['put', 'b', valueOfSize(401)])).toBe('store-full');
});

test('a follower does not enforce its own `maxBytes` on writes', async () => {
  expect(await openQuota({ isLeader: false }).verdictOn(['put', 'b', valueOfSize(401)])).toBe('admitted');
});

test.each([
  [2620, 'grant', 'admitted'],
  [2621, 'grant', 'store-full'],
  [2621, 'revoke', 'admitted'],
])('with %i leases in a 1 MiB store, the quota check for a lease %s returns "%s"', async (leases, name, verdict) => {
  expect(await openQuota({ maxBytes: MIB, leases }).verdictOn([name])).toBe(verdict);
});

test('when pending writes reach a quarter of `maxBytes`, puts are rejected but deletions are not', async () => {
  const { room, verdictOn } = openQuota({ maxBytes: 4 * MIB });
  for (let sent = 0; sent < MIB; sent += 4096) void room.admit(new Uint8Array(4096), () => new Promise(() => {}));
  expect([await verdictOn(['put', 'a', '']), await verdictOn(['remove', 'a'])]).toEqual(['overloaded', 'admitted']);
});

test('both branches of a transaction may replace the same value in a full store', async () => {
  const steps = [put('a', 600)];
  expect(await openQuota({ maxBytes: 600 }).verdictOn(['transact', { success: steps, failure: steps }])).toBe(
    'admitted',
  );
});

test('small writes have a separate in-flight budget, so large writes do not block them', async () => {
  const local = { size: () => ({ bytes: 0, leases: 0 }), get: () => null };
  const limit = { budgetBytes: 10_000, allowsLease: () => true, maxBytes: () => MIB };
  const room = new StoreQuota({
    local,
    limit,
    isLeader: () => true,
    decodeNewCalls: () => [{ name: 'put', args: ['k', ''] }],
  } as never);
  const admits = (bytes: number): boolean => {
    const propose = vi.fn(() => Promise.resolve(null as never));
    room.admit(new Uint8Array(bytes), propose).catch(() => {});
    return propose.mock.calls.length > 0;
  };
  for (let round = 0; round < 2; round++) {
    expect([10_000, 4097, 4096, 4096, 4096, 1].map(admits)).toEqual([true, false, true, true, true, false]);
    await Promise.resolve();
  }
});

/** Creates the quota for an empty store. Each command counts as a put of the command's own length. */
function emptyQuota(maxBytes: number) {
  const room = new StoreQuota({
    local: { size: () => ({ bytes: 0, leases: 0 }), get: () => null } as never,
    limit: new SizeLimit(maxBytes, new Reporter({})),
    isLeader: () => true,
    decodeNewCalls: ({ length }) => [{ name: 'put', args: ['k', valueOfSize(length)] }],
  });
  const proposed: { bytes: number; answer: () => void }[] = [];
  const send = (bytes: number) =>
    room.admit(
      new Uint8Array(bytes),
      () => new Promise((resolve) => proposed.push({ bytes, answer: () => resolve({ type: 'done' }) })),
    );
  return { room, proposed, send };
}

test('a small write that grows the store is admitted while large writes are pending', () => {
  const { proposed, send } = emptyQuota(4 * MIB);
  for (const bytes of [300_000, 300_000, 300_000, 200]) void send(bytes);
  expect(proposed).toHaveLength(4);
});

test('large writes queue on the leader when 8 MiB are in flight, and small writes bypass them', async () => {
  const { proposed, send } = emptyQuota(64 * MIB);
  const [first] = [4 * MIB, 4 * MIB, 4 * MIB + 1, 4 * MIB + 2, 65_536, 200].map(send);
  await expect(send(65_537)).rejects.toMatchObject({ code: 'overloaded' });
  proposed[0]!.answer();
  await first;
  expect(proposed.map(({ bytes }) => bytes)).toEqual([4 * MIB, 4 * MIB, 65_536, 200, 4 * MIB + 1]);
});

test('a put with a non-string value does not disable the quota', async () => {
  const { verdictOn } = openQuota();
  await verdictOn(['put', 'b', 7]);
  const together = [verdictOn(['put', 'b', valueOfSize(300)]), verdictOn(['put', 'c', valueOfSize(300)])];
  expect(await Promise.all(together)).toEqual(['admitted', 'overloaded']);
});

test("a write queues behind its own session's writes, but overtakes those of other sessions", async () => {
  const { room } = emptyQuota(64 * MIB);
  const proposed = new Map<string, () => void>();
  const of = (session: number, bytes: number) =>
    encodeSessionCommand({
      type: 'command',
      session,
      sequence: 1,
      lowest: 1,
      stampMs: 0,
      payload: new Uint8Array(bytes),
    });
  const send = (name: string, command: Uint8Array) =>
    room.admit(command, () => new Promise((resolve) => proposed.set(name, () => resolve({ type: 'done' }))));
  const first = send('a1', of(1, 8 * MIB));
  void send('b1', of(2, MIB));
  void send('b2', encodeBatch([of(2, 200), of(2, 200)]));
  void send('c1', of(3, MIB));
  void send('c2', of(3, 5000));
  void send('a2', of(1, 200));
  proposed.get('a1')!();
  await first;
  void send('a3', of(1, 8 * MIB));
  void send('b3', of(2, 200));
  expect([...proposed.keys()].join(' ')).toBe('a1 a2 b1 b2 c1 c2 a3 b3');
});
