import { expect, it, vi } from 'vitest';
import type { Listen } from '../../../src/engines/sql/listen.ts';
import { WakeNotifier } from '../../../src/engines/sql/wake-notifier.ts';
import { Database } from '../../../src/entries/sql.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

/** Creates a sending and a receiving `WakeNotifier` on a mock of PostgreSQL's LISTEN/NOTIFY. */
function setUp() {
  const clock = new VirtualClock();
  const listeners = new Map<(text: string) => void, string>();
  const query = (_: string, [channel, list]: unknown[]) => {
    for (const message of JSON.parse(list as string) as string[])
      for (const [listener, heard] of listeners) if (heard === channel) listener(message);
    return [];
  };
  const listen = vi.fn<Listen>(async (channel, listener) => {
    listeners.set(listener, channel);
    return async () => listeners.delete(listener);
  });
  const database = new Database({ dialect: 'postgres', clock, connect: () => ({ query, release() {} }) });
  const woken: string[] = [];
  const receiver = new WakeNotifier({ database, listen }, 'Jobs');
  const cancels = [...'abc'].map((message) => receiver.watch(message, () => woken.push(message)));
  const wokenIn = async (ms: number) => (await clock.run(ms), woken.splice(0).join(''));
  return { listeners, listen, cancels, wokenIn, sender: new WakeNotifier({ database, listen }, 'Jobs') };
}

it('`announce` wakes watchers in another process, even if called while a send is in progress', async () => {
  const { sender, wokenIn, cancels, listeners } = setUp();
  await wokenIn(100);
  for (const message of 'acc') sender.announce(message);
  expect(await wokenIn(20_000)).toBe('ac');
  cancels[0]!();
  sender.announce('a', 'b');
  expect(await wokenIn(100)).toBe('b');
  for (const cancel of cancels) cancel();
  expect([await wokenIn(100), listeners.size]).toEqual(['', 0]);
});

it('watchers fall back to polling until an unresponsive LISTEN connection is replaced', async () => {
  const { wokenIn, listeners, listen } = setUp();
  await wokenIn(100);
  for (const connections of [2, 3]) {
    listeners.clear();
    expect(await wokenIn(12_000)).toMatch(/^(abc){4,6}$/);
    expect([await wokenIn(1000), listen.mock.calls.length]).toEqual(['', connections]);
  }
});

it('watchers poll as soon as their connection ends, and listen again after a failed attempt', async () => {
  const { wokenIn, listeners, listen } = setUp();
  await wokenIn(100);
  listen.mockRejectedValueOnce(new Error('refused'));
  const [, , onEnd] = listen.mock.lastCall!;
  onEnd();
  expect([await wokenIn(500), listeners.size]).toEqual(['abcabc', 0]);
  await wokenIn(2000);
  expect([await wokenIn(1000), listeners.size, listen.mock.calls.length]).toEqual(['', 1, 3]);
});

it('a watcher that is cancelled at once is never woken', async () => {
  const { wokenIn, cancels } = setUp();
  cancels[1]!();
  expect(await wokenIn(100)).toMatch(/^(ac)+$/);
});

it('`announce` still wakes watchers after an earlier notification failed', async () => {
  const { sender, wokenIn, listeners } = setUp();
  await wokenIn(100);
  listeners.set(
    vi.fn().mockImplementationOnce(() => {
      throw new Error('lost');
    }),
    'jobs',
  );
  sender.announce('other');
  sender.announce('b');
  expect(await wokenIn(100)).toBe('b');
});

it('closing a wake notifier closes its LISTEN connection', async () => {
  const { sender, wokenIn, listeners } = setUp();
  sender.watch('a', () => {});
  await wokenIn(100);
  expect(listeners.size).toBe(2);
  await sender.close();
  await wokenIn(100);
  expect(listeners.size).toBe(1);
});

it('watchers are woken once and keep listening when the driver reconnects by itself', async () => {
  const { wokenIn, listen, sender } = setUp();
  await wokenIn(100);
  const [, , onEnd] = listen.mock.lastCall!;
  onEnd(true);
  expect(await wokenIn(10)).toBe('abc');
  sender.announce('b');
  expect(await wokenIn(2000)).toBe('b');
});

it('a wake notifier reports its LISTEN connection as broken after a lost probe, but not when it closes', async () => {
  const { sender, wokenIn, cancels, listen } = setUp();
  for (const cancel of cancels) cancel();
  await wokenIn(100);
  const stop = vi.fn(async (_isBroken?: boolean) => {});
  listen.mockResolvedValueOnce(stop).mockResolvedValueOnce(stop);
  sender.watch('a', () => {});
  await wokenIn(7000);
  await sender.close();
  await wokenIn(100);
  expect(stop.mock.calls).toEqual([[true], [false]]);
});
