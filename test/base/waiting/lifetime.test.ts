import { describe, expect, it, vi } from 'vitest';
import { Lifetime } from '../../../src/base/waiting/lifetime.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

const settle = () => new VirtualClock().run(1);

describe.each(['close', 'stop'] as const)('`%s`', (method) => {
  it('runs once, makes a second caller wait, and gives its error only to the first caller', async () => {
    const [lifetime, end, onEnd] = [new Lifetime(), Promise.withResolvers<void>(), vi.fn()];
    const run = vi.fn(() => end.promise);
    const calls = Promise.allSettled([lifetime[method](run), lifetime[method](run).finally(onEnd)]);
    await settle();
    expect(onEnd).not.toHaveBeenCalled();
    end.reject(new Error('the disk is full'));
    expect(await calls).toMatchObject([{ status: 'rejected' }, { status: 'fulfilled' }]);
    expect(run).toHaveBeenCalledOnce();
  });

  it('counts as stopping only if it is `stop`', async () => {
    const lifetime = new Lifetime();
    await lifetime[method](async () => {});
    expect(lifetime.isStopping).toBe(method === 'stop');
  });
});

it('`stop` does not run after `close`', async () => {
  const [lifetime, stop] = [new Lifetime(), vi.fn(async () => {})];
  await Promise.all([lifetime.close(async () => {}), lifetime.stop(stop)]);
  expect(stop).not.toHaveBeenCalled();
});

it('`dispose` closes the part at once if no `stop` has begun', async () => {
  const close = vi.fn(async () => {});
  const disposal = new Lifetime().dispose({ close });
  expect(close).toHaveBeenCalledOnce();
  await disposal;
});

it('`dispose` waits for a `stop` that has begun, and closes the part even if that fails', async () => {
  const [lifetime, end, close] = [new Lifetime(), Promise.withResolvers<void>(), vi.fn(async () => {})];
  lifetime.stop(() => end.promise).catch(() => {});
  const disposal = lifetime.dispose({ close });
  await settle();
  expect(close).not.toHaveBeenCalled();
  end.reject(new Error('no peer answers'));
  await disposal;
  expect(close).toHaveBeenCalledOnce();
});
