import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { LeaseClaim } from '../../../src/services/kubernetes/claim.ts';
import { fingerprintOf, checkStored, parseLease, type Lease } from '../../../src/services/kubernetes/lease.ts';

const metadata = { uid: 'u', resourceVersion: '1' };

it('`release` frees a Lease even if the response to the acquiring write was lost', async () => {
  const read = vi.fn(async (): Promise<object> => ({ lease: null, holder: null }));
  const write = vi.fn(async (_current: Lease | null, spec: Lease['spec']): Promise<Lease | null> => ({
    metadata,
    spec,
  }));
  const claim = new LeaseClaim({
    read,
    write,
    settings: { owner: 'a', ttlMs: 3000, clock: new VirtualClock() },
  } as never);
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
])('a Lease record with %j counts as changed even if its renewTime is the same', (change) => {
  expect(fingerprintOf({ metadata, spec: {}, ...change })).not.toBe(fingerprintOf({ metadata, spec: {} }));
});

it('`renew` advances `renewTime` by one second per call when the clock has not moved', async () => {
  const read = async () => ({ lease: null, holder: null });
  const write = vi.fn(async (_: unknown, spec: Lease['spec']) => ({ metadata, spec }));
  const claim = new LeaseClaim({
    read,
    write,
    settings: { owner: 'a', ttlMs: 3000, clock: new VirtualClock() },
  } as never);
  await claim.acquire(undefined);
  for (let count = 0; count < 3; count++) await claim.renew(new AbortController().signal);
  expect(write.mock.calls.map(([, spec]) => Date.parse(spec.renewTime!))).toEqual([0, 1000, 2000, 3000]);
});

it.each(['uid', 'resourceVersion'])(
  '`parseLease` rejects an empty %s, which would make a write unconditional',
  (field) => {
    expect(() => parseLease('k', { metadata: { ...metadata, [field]: '' } })).toThrow(field);
  },
);

it('`checkStored` allows the server to omit an empty holder, but not `leaseDurationSeconds`', () => {
  const sent = { holderIdentity: '', leaseDurationSeconds: 1 };
  expect(() => checkStored('k', sent, { leaseDurationSeconds: 1 })).not.toThrow();
  expect(() => checkStored('k', sent, {})).toThrow('leaseDurationSeconds');
});
