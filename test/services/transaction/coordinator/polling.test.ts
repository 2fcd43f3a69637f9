import { expect, it, vi } from 'vitest';
import { SagaLeaseRenewer } from '../../../../src/services/transaction/coordinator/lease-renewer.ts';
import { VirtualClock } from '../../../../src/tools/testing/virtual-clock.ts';

const outage = new Error('down');

/** A renewer of running sagas. All but the first wait for an event, which has arrived. */
function setup(length = 3) {
  const [clock, onError, created, notified] = [new VirtualClock(5000), vi.fn(), new Set<string>(), [] as string[]];
  const ids = Array.from({ length }, (_, index) => `${index}`);
  const runOf = (id: string) => ({
    wakeOn: id === '0' ? [] : ['paid'],
    createEarly: () => created.add(id),
    notify: () => notified.push(id),
  });
  const store = {
    renew: vi.fn(async (_: string, batch: string[]) => expect(created.has(batch[0]!)).toBe(true)),
    woken: vi.fn(async (waits: { id: string }[]) => (expect(waits).not.toEqual([]), waits.map(({ id }) => id))),
  };
  const runs = new Map(ids.map((id) => [id, { run: runOf(id) }]));
  const renewer = new SagaLeaseRenewer({ store, clock, leaseMs: 4000, pollMs: 100 } as never, 'me', runs as never);
  return { clock, store, ids, notified, onError, poll: (action = async () => {}) => renewer.runPoll(action, onError) };
}

it('a poll renews leases in batches of 200', async () => {
  const { poll, store, ids } = setup(401);
  await poll();
  expect(store.renew.mock.calls).toEqual([0, 200, 400].map((from) => ['me', ids.slice(from, from + 200), 4000]));
});

it('a poll checks waiting sagas for events in batches of 1000', async () => {
  const { poll, store, ids, notified } = setup(1002);
  await poll();
  expect(store.woken.mock.calls.map(([waits]) => waits.length)).toEqual([1000, 1]);
  expect(notified).toEqual(ids.slice(1));
});

it.each([
  ['renew', 1000],
  ['woken', 50],
] as const)('back-to-back polls call `%s` once in %i ms', async (method, everyMs) => {
  const [{ poll, store, clock }, calls] = [setup(), [] as number[]];
  for (const ms of [0, everyMs - 1, 1]) {
    clock.advance(ms);
    await poll();
    calls.push(store[method].mock.calls.length);
  }
  expect(calls).toEqual([1, 1, 2]);
});

it('a renewal that fails during a slow poll is reported, and retried after `pollMs`', async () => {
  const { poll, store, clock, onError } = setup();
  store.renew.mockResolvedValueOnce().mockRejectedValueOnce(outage);
  void poll(() => new Promise(() => {}));
  await clock.run(1350);
  expect([store.renew.mock.calls.length, onError.mock.calls]).toEqual([3, [[outage]]]);
});

it('a failed poll still delivers events', async () => {
  const { poll, notified } = setup();
  await expect(poll(() => Promise.reject(outage))).rejects.toBe(outage);
  expect(notified).toEqual(['1', '2']);
});

it('a saga that ends during the check for events does not keep others from being notified', async () => {
  const { poll, store, notified } = setup();
  store.woken.mockResolvedValue(['ended', '2']);
  await poll();
  expect(notified).toEqual(['2']);
});
