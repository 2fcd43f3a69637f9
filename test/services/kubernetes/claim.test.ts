import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.js';
import { Claim } from '../../../src/services/kubernetes/claim.js';
import { recordOf, type Lease } from '../../../src/services/kubernetes/lease.js';

const metadata = { uid: 'u', resourceVersion: '1' };

it('a claim releases what its first write took late, though its second write met a conflict', async () => {
  const read = vi.fn(async (): Promise<object> => ({ lease: null, holder: null }));
  const write = vi.fn(async (_current: Lease | null, spec: Lease['spec']): Promise<Lease | null> => ({
    metadata,
    spec,
  }));
  const claim = new Claim({ read, write, settings: { owner: 'a', ttlMs: 3000, clock: new VirtualClock() } } as never);
  write.mockRejectedValueOnce(new Error('no answer')).mockResolvedValueOnce(null);
  await expect(claim.acquire(undefined)).rejects.toThrow('no answer');
  expect(await claim.acquire(undefined)).toBeNull();
  read.mockResolvedValue({ lease: { metadata, spec: write.mock.calls[0]![1] } });
  await claim.release();
  expect(write.mock.lastCall?.[1].holderIdentity).toBe('');
});

it.each<Partial<Lease>>([
  { metadata: { ...metadata, uid: 'other' } },
  { spec: { holderIdentity: 'b' } },
  { spec: { leaseDurationSeconds: 1 } },
  { spec: { acquireTime: 'now' } },
  { spec: { leaseTransitions: 1 } },
])('a record with %j is a new one, though its renewTime is the same', (change) => {
  expect(recordOf({ metadata, spec: {}, ...change })).not.toBe(recordOf({ metadata, spec: {} }));
});
