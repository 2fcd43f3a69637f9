import { describe, expect, it, vi } from 'vitest';
import { accessOf } from '../../../../src/services/coordination/embedded/access.js';
import { EtcdCalls, type UnaryCall } from '../../../../src/services/coordination/etcd-gateway/calls.js';
import { JsonFields } from '../../../../src/services/coordination/etcd-gateway/json.js';
import { StoreCluster } from '../embedded/store-cluster.js';

describe('the revocation of a lease', () => {
  /** Revokes a lease with a key of revision 2, on a member whose own reads stay there. Resolves with the revision in the answer. */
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

  it('is answered with a revision at which its keys are gone, on a member that lags', async () => {
    expect(await revoke(true)).toBe(3);
  });

  it('succeeds also when the leader is lost right after it', async () => {
    expect(await revoke(false)).toBe(2);
  });
});

describe('the calls of a member', () => {
  const key = btoa('a');

  /** The key has revision 2, and the lease 10. */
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

  it('grant a lease for a second at least', async () => {
    const { ask } = await open();
    expect(await ask('grant', { TTL: 0 })).toMatchObject({ TTL: 1 });
  });

  it('show a lease as over once it has expired, before it is revoked', async () => {
    const { ask, access } = await open();
    expect(await ask('timeToLive', { ID: 10 })).toMatchObject({ grantedTTL: 60, keys: [] });
    vi.spyOn(access, 'left').mockResolvedValue([-1]);
    expect(await ask('timeToLive', { ID: 10 })).toEqual({ header: { revision: 2 }, ID: '10', TTL: -1 });
  });

  it('read locally only for a serializable range', async () => {
    const { ask, access } = await open();
    const settings = vi.spyOn(access, 'with');
    for (const serializable of [true, false]) await ask('range', { key, serializable });
    expect(settings.mock.calls.map(([{ reads }]) => reads)).toEqual(['local', 'linearizable']);
  });

  it('order leases as numbers', async () => {
    const { ask } = await open();
    for (const lease of [9, 10, 11]) {
      const compare = [{ key, target: 'LEASE', result: 'LESS', lease }];
      expect(await ask('txn', { compare })).toMatchObject({ succeeded: lease === 11 });
    }
  });

  it('hide a write from the comparisons of its transaction, also two levels down', async () => {
    const { ask } = await open();
    const inner = { request_txn: { compare: [{ key, target: 'MOD', mod_revision: 2 }] } };
    const { responses } = await ask('txn', {
      success: [{ request_put: { key } }, { request_txn: { success: [inner] } }],
    });
    expect(responses).toMatchObject([{}, { response_txn: { responses: [{ response_txn: { succeeded: true } }] } }]);
  });

  it('check the revision of each read in a transaction', async () => {
    const { ask } = await open();
    const reads = [2, 3, 2].map((revision) => ({ request_range: { key, revision } }));
    await expect(ask('txn', { success: [{ request_put: { key } }, ...reads] })).rejects.toMatchObject({
      code: 'future-revision',
    });
  });
});
