import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import type { ServedCall } from '../../../src/traffic/rpc/call-context.ts';
import { MemoryKeys } from '../../../src/traffic/rpc/middleware/memory-keys.ts';

function open() {
  const [clock, warnOnce] = [new VirtualClock(), vi.fn()];
  const keys = new MemoryKeys(clock, 1000, 3);
  const call = async (name: string, run = (): unknown => 'ran', context: object = { warnOnce }) =>
    keys.once({ name, inputSum: 0, run, context: context as ServedCall });
  return { clock, call, warnOnce };
}

describe('in-memory idempotency keys', () => {
  it('do not replay a stream', async () => {
    const { call } = open();
    await call('k', undefined, { stream: 'server' });
    await expect(call('k', undefined, { stream: 'server' })).rejects.toMatchObject({ code: 'result-not-kept' });
  });

  it('replay the reason for which the handler was aborted, as an error of the handler', async () => {
    const { call } = open();
    const [reason, retry] = [new Error('reason'), { hasBegun: false }];
    await call('k', () => Promise.reject(new Error('aborted')), { hasBegun: true, causeOf: () => reason }).catch(
      () => {},
    );
    await expect(call('k', undefined, retry)).rejects.toBe(reason);
    expect(retry.hasBegun).toBe(true);
  });

  it('set `hasBegun` on a retried call when they replay a stored output', async () => {
    const [{ call }, retry] = [open(), { hasBegun: false }];
    await call('k');
    await call('k', undefined, retry);
    expect(retry.hasBegun).toBe(true);
  });

  it('replay a plain error if the context is not from a server', async () => {
    const [{ call }, error] = [open(), new Error('broken')];
    await call('k', () => Promise.reject(error)).catch(() => {});
    await expect(call('k')).rejects.toBe(error);
  });

  it('refuse a call while `maxKeys` calls hang, until those keys expire', async () => {
    const { clock, call } = open();
    for (const name of 'abc') void call(name, () => new Promise(() => {}));
    clock.advance(999);
    await expect(call('d')).rejects.toMatchObject({ code: 'overloaded' });
    clock.advance(1);
    expect(await call('d')).toBe('ran');
  });

  it.each([
    [999, 1, 'first'],
    [1000, 0, 'ran'],
  ])('warn only if they evict a key before it expires (after %i ms)', async (ms, warnings, second) => {
    const { clock, call, warnOnce } = open();
    for (const name of 'abc') await call(name, () => 'first');
    clock.advance(ms);
    await call('d');
    expect([warnOnce.mock.calls.length, await call('b')]).toEqual([warnings, second]);
  });
});

it('an in-memory key replays an output as it was when its call ended', async () => {
  const [{ call }, cart] = [open(), { items: [{ count: 1 }] }];
  await call('k', () => cart);
  cart.items[0]!.count++;
  expect(await call('k')).toEqual({ items: [{ count: 1 }] });
});

it('an in-memory key does not copy a large output', async () => {
  const [{ call }, rows] = [open(), Array.from({ length: 2000 }, () => 0)];
  await call('k', () => rows);
  expect(await call('k')).toBe(rows);
});
