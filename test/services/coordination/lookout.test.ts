import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.js';
import { RevisionPoller } from '../../../src/services/coordination/revision-poller.js';

describe('a lookout', () => {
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

  it('asks once for all who wait, and not while none waits', async () => {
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

  it('tells of a hint at once those whom it concerns', async () => {
    const { clock, lookout, told, wait } = start(async () => 1n);
    wait('a');
    wait('b');
    wait('a', 2n);
    lookout.hint('2 a/1');
    await clock.run(0);
    expect(told).toEqual(['a changed']);
  });

  it('remembers hints for those who begin to wait after them', async () => {
    const { clock, lookout, told, wait } = start(async () => 2n);
    lookout.hint('2 a/1');
    wait('a');
    await clock.run(0);
    expect(told).toEqual(['a changed']);
  });

  it('forgets hints of revisions that the engine does not have, as from another database of the server', async () => {
    const { clock, lookout, told, wait } = start(async () => 1n);
    lookout.hint('7 a/1');
    wait('a');
    await clock.run(1000);
    expect(told).toEqual([]);
  });

  it('does not tell those who wait for one key of longer keys', async () => {
    const { clock, lookout } = start(async () => 2n);
    let isTold = false;
    lookout.hint('2 ab');
    void lookout.changed('a', 1n, new AbortController().signal, true).then(() => (isTold = true));
    await clock.run(0);
    expect(isTold).toBe(false);
  });

  it('says when a look fails, and goes on', async () => {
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

  it('reports a failed look to all who wait', async () => {
    const { clock, told, wait } = start(() => Promise.reject(new Error('no answer')));
    for (const prefix of 'abc') wait(prefix);
    await clock.run(100);
    expect(told).toEqual(['a failed', 'b failed', 'c failed']);
  });

  it('lets go of those whose signal aborts', async () => {
    const { clock, told, wait } = start(async () => 1n);
    const controller = new AbortController();
    wait('a', 1n, controller.signal);
    controller.abort();
    wait('b', 1n, controller.signal);
    await clock.run(0);
    expect(told).toEqual(['b changed', 'a changed']);
  });
});
