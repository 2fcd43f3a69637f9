import { describe, expect, it, vi } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { EngineCalls } from '../../../src/engines/client/engine-calls.ts';
import { unavailableError } from '../../../src/entries/coordination.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { renewEarly } from '../../../src/services/coordination/session.ts';
import { busyClock } from '../../support/busy-clock.ts';
import { Owners } from './owners.ts';

describe('a session', () => {
  it('counts its TTL from when a renewal was sent, not from when the response arrived', async () => {
    const owners = new Owners();
    const { openSession } = owners.client();
    const slowly = async <Result>(request: () => Promise<Result>): Promise<Result> => {
      const answer = await request();
      await sleepInBackground(owners.clock, 100);
      return answer;
    };
    const store = owners.open({
      openSession: async (ttlMs) => {
        const session = await slowly(() => openSession(ttlMs));
        return { ...session, renew: (signal) => slowly(() => session.renew(signal)) };
      },
    });
    const session = await owners.settled(store.openSession({ ttlMs: 3000 }));
    expect(session.validUntil).toBe(2970); // 1% less than the TTL, to allow for clock drift
    await owners.clock.run(1150);
    expect(session.validUntil).toBe(1000 + 2970);
  });

  it('is renewed immediately if opening it took most of its TTL', async () => {
    const owners = new Owners();
    const { openSession } = owners.client();
    const store = owners.open({
      openSession: async (ttlMs) => {
        const session = await openSession(ttlMs);
        await sleepInBackground(owners.clock, 2500);
        return session;
      },
    });
    const session = await owners.settled(store.openSession({ ttlMs: 3000 }));
    await owners.clock.run(2000);
    expect(session.signal.aborted).toBe(false);
  });

  it('is valid even if opening it took longer than its TTL, as during a first election', async () => {
    const owners = new Owners();
    const { openSession } = owners.client();
    const store = owners.open({
      openSession: (ttlMs) => sleepInBackground(owners.clock, 4000).then(() => openSession(ttlMs)),
    });
    const session = await owners.settled(store.openSession({ ttlMs: 3000 }));
    await owners.clock.run(5000);
    expect(session.signal.aborted).toBe(false);
  });

  it('does not time out a renewal whose response was delayed by a busy event loop', async () => {
    const owners = new Owners();
    let read = (): void => {};
    const signals: AbortSignal[] = [];
    const renew = (signal: AbortSignal): Promise<boolean> => {
      signals.push(signal);
      return new Promise((resolve) => (read = () => resolve(true)));
    };
    const store = owners.open({
      clock: busyClock(owners.clock, () => read()),
      openSession: async (ttlMs) => ({ id: 'a', ttlMs, renew, end: async () => {} }),
    });
    await store.openSession({ ttlMs: 3000 });
    await owners.clock.run(2000);
    expect(signals[0]!.aborted).toBe(false);
  });
});

describe('a session on an engine at its limit of concurrent calls', () => {
  it('is renewed, while other calls are refused', async () => {
    const owners = new Owners();
    const calls = new EngineCalls({ engine: 'memory', clock: owners.clock, timeoutMs: Infinity });
    const renew = (signal: AbortSignal) => calls.run(signal, async () => true);
    const store = owners.open({ openSession: async (ttlMs) => ({ id: '1', ttlMs, renew, end: async () => {} }) });
    const session = await store.openSession({ ttlMs: 1000 });
    for (let n = 0; n < 10_000; n++) void calls.run(undefined, () => new Promise(() => {}));
    for (const signal of [undefined, session.signal])
      await expect(calls.run(signal, async () => {})).rejects.toMatchObject({ code: 'overloaded' });
    await owners.run(2000, 100);
    expect(session.signal.aborted).toBe(false);
  });
});

describe('a session with a 3 s TTL', () => {
  async function open(renew: () => Promise<boolean>) {
    const owners = new Owners();
    const end = vi.fn(async () => {});
    const store = owners.open({ openSession: async (ttlMs) => ({ id: 'a', ttlMs, renew, end }) });
    return { owners, store, end, session: await store.openSession({ ttlMs: 3000 }) };
  }

  it('survives repeated renewals that fail or hang', async () => {
    let renewals = 0;
    const { owners, session } = await open(async () => {
      if (++renewals % 3 === 1) throw unavailableError('memory', 'it is away');
      return renewals % 3 === 0 || new Promise(() => {});
    });
    await owners.clock.run(20_000);
    expect(session.signal.aborted).toBe(false);
  });

  it('is lost and closed at the engine when it expires, and a late renewal does not revive it', async () => {
    let answer = (_: boolean): void => {};
    const { owners, session, end } = await open(() => new Promise((resolve) => (answer = resolve)));
    await owners.clock.run(2969);
    session.requireValid();
    await owners.clock.run(6);
    expect(session.signal.reason).toMatchObject({ code: 'session-lost' });
    answer(true);
    await owners.clock.run(10);
    expect([session.validUntil, end.mock.calls.length]).toEqual([2970, 1]);
  });

  it.each(['put', 'enqueue'])('is lost immediately when %s finds that the engine does not know it', async (call) => {
    const { store, session } = await open(async () => true);
    const writing = call === 'put' ? store.put('a', '', { session }) : store.enqueue('q/', 'a', '', { session });
    await expect(writing).rejects.toMatchObject({ code: 'session-lost' });
    expect([session.signal.aborted, session.validUntil]).toEqual([true, 0]);
  });

  it('is closed with its store, along with other open or opening sessions', async () => {
    const { store, end } = await open(async () => true);
    await store.openSession();
    await Promise.all([store.openSession(), store.close()]);
    expect(end).toHaveBeenCalledTimes(3);
  });
});

it.each([
  ['finds the session expired', async () => false, null],
  ['fails', () => Promise.reject(new Error('away')), null],
  ['succeeds', async () => true, 40],
])('`renewEarly` returns a renewal time only if the renewal succeeds (the renewal %s)', async (_, renew, time) => {
  const session = { id: 'a', ttlMs: 3000, renew, countedAt: () => 40, end: async () => {} };
  expect(await renewEarly(session, new Owners().clock)).toBe(time);
});

it.each([
  ['unauthorized', 1],
  ['unavailable', 0],
  ['session-lost', 0],
])('when closing a session fails with %s, `onError` is called %i times', async (code, reports) => {
  const onError = vi.fn();
  const end = () => Promise.reject(new QuorateError(code, 'refused'));
  const store = new Owners().open({ openSession: async (ttlMs) => ({ id: 'a', ttlMs, renew: async () => true, end }) });
  await (await store.openSession({ onError })).close();
  expect(onError).toHaveBeenCalledTimes(reports);
});
