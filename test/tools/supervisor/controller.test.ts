import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Controller } from '../../../src/tools/supervisor/fleet/controller.ts';
import type { FleetView } from '../../../src/tools/supervisor/fleet/view.ts';
import { checkRollout } from '../../../src/tools/supervisor/rollout/rollout.ts';

const { signal } = new AbortController();
const BEGUN: FleetView = {
  plan: { programs: { web: { command: ['web'], hosts: ['a'] } }, version: '1' },
  record: { versions: {}, rollout: { to: '2', from: { 'a/web': '1' }, phase: 'forward', reason: null } },
  revision: 5n,
  hosts: new Map(),
};

function control() {
  const put = vi.fn(() => Promise.resolve(9n));
  const store = { put, clock: new VirtualClock() } as never;
  const rules = { rollout: checkRollout(), gate: null, gateMs: 1 };
  const controller = new Controller({ store, rules, prefix: 'shop/', report() {} });
  return { put, next: (revision: bigint) => controller.next({ ...BEGUN, revision }, signal) };
}

it('a controller writes with `ifRevision`, and waits to observe its own write', async () => {
  const { put, next } = control();
  for (const revision of [5n, 5n, 8n, 9n, 0n]) await next(revision);
  expect(put.mock.calls).toEqual(
    [5n, 9n, 0n].map((ifRevision): unknown[] => [
      'shop/versions',
      expect.stringContaining('"a/web":"2"'),
      { ifRevision, signal },
    ]),
  );
});

it('a controller ignores a write conflict but propagates other errors', async () => {
  const { put, next } = control();
  put.mockRejectedValueOnce(new QuorateError('conflict', 'changed')).mockRejectedValueOnce(new Error('away'));
  await next(5n);
  await expect(next(6n)).rejects.toThrow('away');
});

it('a controller continues from an older record after the store has lost a write', async () => {
  const put = vi.fn(() => Promise.resolve(9n));
  const store = { put, clock: new VirtualClock() } as never;
  const rules = { rollout: checkRollout(), gate: null, gateMs: 1 };
  const controller = new Controller({ store, rules, prefix: 'shop/', report() {} });
  const written = { ...BEGUN, record: { ...BEGUN.record, versions: { 'a/web': '2' }, rollout: null }, revision: 9n };
  for (const view of [BEGUN, written, BEGUN]) await controller.next(view, signal);
  expect(put).toHaveBeenCalledTimes(2);
});
