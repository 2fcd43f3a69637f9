import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { RevisionPoller } from '../../../src/services/coordination/revision-poller.ts';

describe('RevisionPoller', () => {
  const start = (readRevision: () => Promise<bigint>) => {
    const clock = new VirtualClock();
    const poller = new RevisionPoller({ clock, pollMs: 100, readRevision });
    const events: string[] = [];
    const wait = (prefix: string, since = 1n, signal = new AbortController().signal): void => {
      const record = (how: string) => () => void events.push(`${prefix} ${how}`);
      poller.changed(prefix, since, signal).then(record('changed'), record('failed'));
    };
    return { clock, poller, events, wait };
  };

  it('shares one poll among all waiters, and stops polling when there are none', async () => {
    let polls = 0;
    const { clock, events, wait } = start(async () => BigInt(++polls));
    wait('a');
    wait('b');
    await clock.run(100);
    expect(events).toEqual([]);
    await clock.run(100);
    expect(events).toEqual(['a changed', 'b changed']);
    await clock.run(1000);
    expect(polls).toBe(2);
  });

  it('immediately wakes only the waiters that a hint affects', async () => {
    const { clock, poller, events, wait } = start(async () => 1n);
    wait('a');
    wait('b');
    wait('a', 2n);
    poller.hint('2 a/1');
    await clock.run(0);
    expect(events).toEqual(['a changed']);
  });

  it('remembers a hint for waiters that arrive later', async () => {
    const { clock, poller, events, wait } = start(async () => 2n);
    poller.hint('2 a/1');
    wait('a');
    await clock.run(0);
    expect(events).toEqual(['a changed']);
  });

  it('discards hints for revisions that the engine has not reached, e.g. from another database', async () => {
    const { clock, poller, events, wait } = start(async () => 1n);
    poller.hint('7 a/1');
    wait('a');
    await clock.run(1000);
    expect(events).toEqual([]);
  });

  it('does not wake an exact-key waiter for a longer key', async () => {
    const { clock, poller } = start(async () => 2n);
    let isNotified = false;
    poller.hint('2 ab');
    void poller.changed('a', 1n, new AbortController().signal, true).then(() => (isNotified = true));
    await clock.run(0);
    expect(isNotified).toBe(false);
  });

  it('rejects the waiter when a poll fails, and recovers on the next poll', async () => {
    let polls = 0;
    const { clock, events, wait } = start(async () => {
      if (polls++ === 0) throw new Error('no answer');
      return 2n;
    });
    wait('a');
    await clock.run(100);
    wait('a');
    await clock.run(100);
    expect(events).toEqual(['a failed', 'a changed']);
  });

  it('ignores messages that are not hints', async () => {
    const { clock, poller, events, wait } = start(async () => 1n);
    wait('');
    for (const message of ['', '2', 'x2 a']) poller.hint(message);
    await clock.run(0);
    expect(events).toEqual([]);
  });

  it('wakes a waiter for a hint that arrives while earlier hints are being verified', async () => {
    const { clock, poller, events, wait } = start(async () => 1n);
    poller.hint('7 a');
    wait('a');
    poller.hint('2 a');
    await clock.run(0);
    expect(events).toEqual(['a changed']);
  });

  it('rejects all waiters when a poll fails', async () => {
    const { clock, events, wait } = start(() => Promise.reject(new Error('no answer')));
    for (const prefix of 'abc') wait(prefix);
    await clock.run(100);
    expect(events).toEqual(['a failed', 'b failed', 'c failed']);
  });

  it('resolves a waiter when its signal aborts', async () => {
    const { clock, events, wait } = start(async () => 1n);
    const controller = new AbortController();
    wait('a', 1n, controller.signal);
    controller.abort();
    wait('b', 1n, controller.signal);
    await clock.run(0);
    expect(events).toEqual(['b changed', 'a changed']);
  });

  it.each([
    ['all writes were notified', ['2 b', '1>2', '3 c', '5 c', '2>5'], []],
    ['the first write was not', ['5 c', '2>5'], ['a changed']],
    ['the last write was not', ['2 b', '1>2'], ['a changed']],
    ['a writer sends no steps', ['2 b', '1>2', '5 c'], ['a changed']],
    ['the server has lost its data', ['5 c', '0>5'], ['a changed']],
  ])('after writes of other keys, when %s, a poll wakes %j', async (_, messages, woken) => {
    for (const isLate of [false, true]) {
      const { clock, poller, events, wait } = start(async () => 5n);
      if (!isLate) wait('a');
      for (const message of messages) poller.hint(message);
      if (isLate) wait('a');
      await clock.run(1000);
      expect(events).toEqual(woken);
    }
  });

  it.each([99, 100])('wakes a late waiter whose hint was followed by %i others', async (count) => {
    const { clock, poller, events, wait } = start(async () => 2n);
    for (const message of ['2 a', ...Array<string>(count).fill('2 b'), '1>2']) poller.hint(message);
    wait('a');
    await clock.run(1000);
    expect(events).toEqual(['a changed']);
  });

  it('waits for notifications that the response of a poll has overtaken', async () => {
    const { clock, poller, events, wait } = start(async () => 3n);
    wait('a');
    poller.hint('1>2');
    await clock.run(105);
    poller.hint('2>3');
    await clock.run(1000);
    expect(events).toEqual([]);
  });

  it('wakes a waiter when the revision has gone back', async () => {
    const { clock, events, wait } = start(async () => 3n);
    wait('a', 4n);
    await clock.run(100);
    expect(events).toEqual(['a changed']);
  });
});
