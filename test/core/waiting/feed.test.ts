import { getEventListeners } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import { Feed } from '../../../src/core/waiting/index.ts';

function open(signal?: AbortSignal) {
  let list: string[] | undefined;
  const stop = vi.fn();
  const feed = new Feed({ newest: () => list, stop, signal });
  const set = (...items: string[]): void => {
    list = items;
    feed.changed();
  };
  return { feed, set, stop };
}

it('Feed.next waits for the first value', async () => {
  const { feed, set } = open();
  const first = feed.next();
  set('a');
  expect(await first).toEqual({ done: false, value: ['a'] });
});

it('Feed yields only the newest value to a slow reader', async () => {
  const { feed, set } = open();
  set('a');
  set('b');
  expect((await feed.next()).value).toEqual(['b']);
});

it('Feed skips a value only if it equals the previous value', async () => {
  const { feed, set } = open();
  const read: unknown[] = [];
  const reading = (async () => {
    for await (const list of feed) read.push(...list);
  })();
  for (const item of ['a', 'a', 'b', 'a']) {
    set(item);
    await new Promise(setImmediate);
  }
  feed.end();
  await reading;
  expect(read).toEqual(['a', 'b', 'a']);
});

it('Feed.return ends a pending read immediately, and stops the source once', async () => {
  const { signal } = new AbortController();
  const { feed, stop } = open(signal);
  const next = feed.next();
  await feed.return();
  feed.fail(new Error('too late'));
  expect([await next, await feed.next()].map(({ done }) => done)).toEqual([true, true]);
  expect([stop.mock.calls.length, getEventListeners(signal, 'abort')]).toEqual([1, []]);
});

it('Feed.next rejects with the abort reason', async () => {
  const controller = new AbortController();
  const next = open(controller.signal).feed.next();
  controller.abort('given up');
  await expect(next).rejects.toBe('given up');
});

it('Feed is not known until it has a value', async () => {
  const { feed, set } = open();
  const first = feed.next();
  expect(feed.isKnown).toBe(false);
  set('a');
  await first;
  expect(feed.isKnown).toBe(true);
});

it('Feed stops its source when it is disposed', async () => {
  const { feed, stop } = open();
  await feed[Symbol.asyncDispose]();
  expect(stop).toHaveBeenCalledOnce();
});

it('the first loop over a Feed does not repeat the value that `next` has read', async () => {
  const { feed, set } = open();
  set('a');
  await feed.next();
  const next = feed[Symbol.asyncIterator]().next();
  set('b');
  expect((await next).value).toEqual(['b']);
});

it('a reader that leaves a Feed ends its own pending read, and no other', async () => {
  const { feed, set, stop } = open();
  const [leaving, staying] = [feed[Symbol.asyncIterator](), feed[Symbol.asyncIterator]()];
  const reads = [leaving.next(), staying.next()];
  await leaving.return!();
  set('a');
  expect(await Promise.all(reads)).toEqual([
    { done: true, value: undefined },
    { done: false, value: ['a'] },
  ]);
  expect((await feed[Symbol.asyncIterator]().next()).value).toEqual(['a']);
  expect(stop).not.toHaveBeenCalled();
});

describe('Feed.applied', () => {
  function openWithFollower() {
    const { feed, set } = open();
    // A second reader keeps the feed open when the follower leaves.
    feed[Symbol.asyncIterator]();
    return { feed, set, follower: feed[Symbol.asyncIterator]({}) };
  }

  const stateOf = (applied: Promise<void>): Promise<string> =>
    Promise.race([applied.then(() => 'resolved'), new Promise<string>((resolve) => setImmediate(resolve, 'pending'))]);

  it('waits for a follower that has not begun to read', async () => {
    const { feed, set } = openWithFollower();
    set('a');
    expect(await stateOf(feed.applied())).toBe('pending');
  });

  it('waits until a follower that has got a new value reads on', async () => {
    const { feed, set, follower } = openWithFollower();
    void follower.next();
    set('a');
    const applied = feed.applied();
    expect(await stateOf(applied)).toBe('pending');
    void follower.next();
    expect(await stateOf(applied)).toBe('resolved');
  });

  it('resolves when the follower that it waits for leaves', async () => {
    const { feed, follower } = openWithFollower();
    const applied = feed.applied();
    await follower.return!();
    expect(await stateOf(applied)).toBe('resolved');
  });

  it('resolves when the feed ends while a follower is behind', async () => {
    const { feed } = openWithFollower();
    const applied = feed.applied();
    feed.end();
    expect(await stateOf(applied)).toBe('resolved');
  });
});
