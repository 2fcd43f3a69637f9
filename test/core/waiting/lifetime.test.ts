import { describe, expect, it, vi } from 'vitest';
import { Lifetime } from '../../../src/core/waiting/lifetime.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

const settle = () => new VirtualClock().run(1);

describe.each(['close', 'stop'] as const)('`%s`', (method) => {
  it('runs once, makes a second caller wait, and gives its error only to the first caller', async () => {
    const [lifetime, end, onEnd] = [new Lifetime('the part'), Promise.withResolvers<void>(), vi.fn()];
    const run = vi.fn(() => end.promise);
    const calls = Promise.allSettled([lifetime[method](run), lifetime[method](run).finally(onEnd)]);
    await settle();
    expect(onEnd).not.toHaveBeenCalled();
    end.reject(new Error('the disk is full'));
    expect(await calls).toMatchObject([{ status: 'rejected' }, { status: 'fulfilled' }]);
    expect(run).toHaveBeenCalledOnce();
  });

  it('counts as stopping only if it is `stop`', async () => {
    const lifetime = new Lifetime('the part');
    await lifetime[method](async () => {});
    expect(lifetime.isStopping).toBe(method === 'stop');
  });
});

it('`stop` does not run after `close`', async () => {
  const [lifetime, stop] = [new Lifetime('the part'), vi.fn(async () => {})];
  await Promise.all([lifetime.close(async () => {}), lifetime.stop(stop)]);
  expect(stop).not.toHaveBeenCalled();
});

it('`dispose` closes the part at once if no `stop` has begun', async () => {
  const close = vi.fn(async () => {});
  const disposal = new Lifetime('the part').dispose({ close });
  expect(close).toHaveBeenCalledOnce();
  await disposal;
});

it('`dispose` waits for a `stop` that has begun, and closes the part even if that fails', async () => {
  const [lifetime, end, close] = [new Lifetime('the part'), Promise.withResolvers<void>(), vi.fn(async () => {})];
  lifetime.stop(() => end.promise).catch(() => {});
  const disposal = lifetime.dispose({ close });
  await settle();
  expect(close).not.toHaveBeenCalled();
  end.reject(new Error('no peer answers'));
  await disposal;
  expect(close).toHaveBeenCalledOnce();
});

it('releases its resources in reverse order after the callback of `close`, even if one fails', async () => {
  const [lifetime, order, failure] = [new Lifetime('the part'), [] as string[], new Error('the disk is gone')];
  lifetime.own({ close: () => order.push('transport') });
  lifetime.defer(() => Promise.reject(failure));
  lifetime.own({ close: () => order.push('node') });
  await expect(lifetime.close(() => order.push('callback'))).rejects.toBe(failure);
  expect(order).toEqual(['callback', 'node', 'transport']);
});

it('releases what a failed open has acquired, and throws the error of the open', async () => {
  const [lifetime, failure] = [new Lifetime('the part'), new Error('the port is in use')];
  const close = vi.fn(() => Promise.reject(new Error('a later failure')));
  const opening = lifetime.open(async () => {
    lifetime.own({ close });
    throw failure;
  });
  await expect(opening).rejects.toBe(failure);
  expect(close).toHaveBeenCalledOnce();
});

it('runs the callback once if that callback calls `close` again', async () => {
  const lifetime = new Lifetime('the part');
  const close = vi.fn(() => void lifetime.close(close));
  await lifetime.close(close);
  expect(close).toHaveBeenCalledOnce();
});

it('interrupts calls in flight with the outcome `unknown`, and refuses later ones as `failed`', async () => {
  const lifetime = new Lifetime('the part');
  const { signal } = lifetime;
  await lifetime.close();
  expect(signal.reason).toMatchObject({ code: 'closed', outcome: 'unknown', message: 'the part is closed' });
  expect(() => lifetime.requireOpen()).toThrow(expect.objectContaining({ code: 'closed', outcome: 'failed' }));
});

it('has an aborted signal if the signal is first read after `close`', async () => {
  const lifetime = new Lifetime('the part');
  await lifetime.close();
  expect(lifetime.signal.aborted).toBe(true);
});

it('releases a resource that an open acquires after the part has closed', async () => {
  const [lifetime, close] = [new Lifetime('the part'), vi.fn()];
  await lifetime.close();
  lifetime.own({ close });
  await lifetime.close();
  expect(close).toHaveBeenCalledOnce();
});
