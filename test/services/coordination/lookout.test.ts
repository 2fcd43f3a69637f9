import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.js';
import { RevisionPoller } from '../../../src/services/coordination/revision-poller.js';

describe('RevisionPoller', () => {
  const start = (look: () => Promise<bigint>) => {
    const clock = new VirtualClock();
    const lookout = new RevisionPoller({ clock, pollMs: 100, readRevision: look });
    const told: string[] = [];
    const wait = (prefix: string, since = 1n, signal = new AbortController().signal): void => {
      const tell = (how: string) => () => void told.push(`${prefix} ${how}`);
      lookout.changed(prefix, since, signal).then(tell('changed'), tell('failed'));
    };
    return { clock, lookout, told, wait };
  };

  it('shares one poll among all waiters, and stops polling when there are none', async () => {
    let looks = 0;
    const { clock, told, wait } = start(async () => BigInt(++looks));
    wait('a');
    wait('b');
    await clock.run(100);
    expect(told).toEqual([]);
    await clock.run(100);
    expect(told).toEqual(['a changed', 'b changed']);
    await clock.run(1000);
    expect(looks).toBe(2);
  });

  it('immediately wakes only the waiters that a hint affects', async () => {
    const { clock, lookout, told, wait } = start(async () => 1n);
    wait('a');
    wait('b');
    wait('a', 2n);
    lookout.hint('2 a/1');
    await clock.run(0);
    expect(told).toEqual(['a changed']);
  });

  it('remembers a hint for waiters that arrive later', async () => {
    const { clock, lookout, told, wait } = start(async () => 2n);
    lookout.hint('2 a/1');
    wait('a');
    await clock.run(0);
    expect(told).toEqual(['a changed']);
  });

  it('discards hints for revisions that the engine has not reached, e.g. from another database', async () => {
    const { clock, lookout, told, wait } = start(async () => 1n);
    lookout.hint('7 a/1');
    wait('a');
    await clock.run(1000);
    expect(told).toEqual([]);
  });

  it('does not wake an exact-key waiter for a longer key', async () => {
    const { clock, lookout } = start(async () => 2n);
    let isTold = false;
    lookout.hint('2 ab');
    void lookout.changed('a', 1n, new AbortController().signal, true).then(() => (isTold = true));
    await clock.run(0);
    expect(isTold).toBe(false);
  });

  it('rejects the waiter when a poll fails, and recovers on the next poll', async () => {
    let looks = 0;
    const { clock, told, wait } = start(async () => {
      if (looks++ === 0) throw new Error('no answer');
      return 2n;
    });
    wait('a');
    await clock.run(100);
    wait('a');
    await clock.run(100);
    expect(told).toEqual(['a failed', 'a changed']);
  });

  it('ignores messages that are not hints', async () => {
    const { clock, lookout, told, wait } = start(async () => 1n);
    wait('');
    for (const message of ['', '2', 'x2 a']) lookout.hint(message);
    await clock.run(0);
    expect(told).toEqual([]);
  });

  it('keeps a hint that arrives while it checks older ones', async () => {
    const { clock, lookout, told, wait } = start(async () => 1n);
    lookout.hint('7 a');
    wait('a');
    lookout.hint('2 a');
    await clock.run(0);
    expect(told).toEqual(['a changed']);
  });

  it('rejects all waiters when a poll fails', async () => {
    const { clock, told, wait } = start(() => Promise.reject(new Error('no answer')));
    for (const prefix of 'abc') wait(prefix);
    await clock.run(100);
    expect(told).toEqual(['a failed', 'b failed', 'c failed']);
  });

  it('resolves a waiter when its signal aborts', async () => {
    const { clock, told, wait } = start(async () => 1n);
    const controller = new AbortController();
    wait('a', 1n, controller.signal);
    controller.abort();
    wait('b', 1n, controller.signal);
    await clock.run(0);
    expect(told).toEqual(['b changed', 'a changed']);
  });
});
