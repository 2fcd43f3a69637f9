import { describe, expect, it, vi } from 'vitest';
import { accessOf } from '../../../../src/services/coordination/embedded/access.ts';
import { EtcdCalls, type UnaryCall } from '../../../../src/services/coordination/etcd-gateway/calls.ts';
import { JsonFields } from '../../../../src/services/coordination/etcd-gateway/json.ts';
import { StoreCluster } from '../embedded/store-cluster.ts';

describe('revoking a lease', () => {
  /**
   * Revokes a lease whose key has revision 2, on a member whose local reads are stuck at that revision. Resolves with
   * the revision in the response.
   */
  async function revoke(hasLeader: boolean): Promise<number> {
    const cluster = await StoreCluster.start();
    const member = cluster.members.get('a')!;
    const access = accessOf(member);
    const calls = access.with({});
    await cluster.settled(calls.grant(60_000, '7'));
    await cluster.settled(calls.put('a', '', '7'));
    const before = await cluster.settled(calls.head());
    vi.spyOn(access, 'with').mockImplementation(({ reads }) => ({
      ...calls,
      head: async () =>
        reads === 'local' ? before : hasLeader ? calls.head() : Promise.reject(new Error('no leader')),
    }));
    return (await cluster.settled(new EtcdCalls(member).revoke(new JsonFields({ ID: 7 })))).header.revision;
  }

  it("returns a revision at which the lease's keys are deleted, even on a lagging member", async () => {
    expect(await revoke(true)).toBe(3);
  });

  it('succeeds even if the leader is lost immediately afterwards', async () => {
    expect(await revoke(false)).toBe(2);
  });
});

describe('EtcdCalls', () => {
  const key = btoa('a');

  /** Starts a cluster in which `key` has revision 2 and is bound to lease 10. */
  async function open() {
    const cluster = await StoreCluster.start();
    const member = cluster.members.get(cluster.leader!)!;
    const calls = new EtcdCalls(member);
    const ask = (name: UnaryCall, fields: object) =>
      cluster.settled(calls[name](new JsonFields(fields), new AbortController().signal));
    await ask('grant', { ID: 10, TTL: 60 });
    await ask('put', { key, lease: 10 });
    return { ask, access: accessOf(member) };
  }

  it('grants leases with a TTL of at least one second', async () => {
    const { ask } = await open();
    expect(await ask('grant', { TTL: 0 })).toMatchObject({ TTL: 1 });
  });

  it('reports a TTL of -1 for a lease that has expired but is not yet revoked', async () => {
    const { ask, access } = await open();
    expect(await ask('timeToLive', { ID: 10 })).toMatchObject({ grantedTTL: 60, keys: [] });
    vi.spyOn(access, 'remainingMs').mockResolvedValue([-1]);
    expect(await ask('timeToLive', { ID: 10 })).toEqual({ header: { revision: 2 }, ID: '10', TTL: -1 });
  });

  it('reads locally only for a serializable range request', async () => {
    const { ask, access } = await open();
    const settings = vi.spyOn(access, 'with');
    for (const serializable of [true, false]) await ask('range', { key, serializable });
    expect(settings.mock.calls.map(([{ reads }]) => reads)).toEqual(['local', 'linearizable']);
  });

  it('compares lease ids numerically', async () => {
    const { ask } = await open();
    for (const lease of [9, 10, 11]) {
      const compare = [{ key, target: 'LEASE', result: 'LESS', lease }];
      expect(await ask('txn', { compare })).toMatchObject({ succeeded: lease === 11 });
    }
  });

  it("hides a transaction's writes from its comparisons, even when nested two levels deep", async () => {
    const { ask } = await open();
    const inner = { request_txn: { compare: [{ key, target: 'MOD', mod_revision: 2 }] } };
    const { responses } = await ask('txn', {
      success: [{ request_put: { key } }, { request_txn: { success: [inner] } }],
    });
    expect(responses).toMatchObject([{}, { response_txn: { responses: [{ response_txn: { succeeded: true } }] } }]);
  });

  it('validates the revision of every read in a transaction', async () => {
    const { ask } = await open();
    const reads = [2, 3, 2].map((revision) => ({ request_range: { key, revision } }));
    await expect(ask('txn', { success: [{ request_put: { key } }, ...reads] })).rejects.toMatchObject({
      code: 'future-revision',
    });
  });
});
