import { describe, expect, it, vi } from 'vitest';
import { accessOf } from '../../../../src/services/coordination/embedded/access.js';
import { EtcdCalls } from '../../../../src/services/coordination/etcd-gateway/calls.js';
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
