import { describe, expect, it, vi } from 'vitest';
import { defineState, type Expiry } from '../../../src/entries/state.ts';
import { openTestCluster, openTestState } from '../../../src/entries/state/testing.ts';
import { collections, state } from './scheduler-setup.ts';

describe('an entry with an expiry', () => {
  it('is deleted automatically at its expiry time, and no earlier', async () => {
    await using one = await openTestState(state);
    await one.state.set('k', { ttlMs: 60_000 });
    expect(one.local.expiresAt('k')).toBe(Math.floor(one.clock.wall()) + 60_000);
    await one.advance(59_998);
    expect(one.local.keys()).toEqual(['k']);
    await one.advance(3);
    expect([one.local.keys(), one.local.expiresAt('k')]).toEqual([[], undefined]);
  });

  it.each<[string, Expiry | undefined]>([
    ['without an expiry', undefined],
    ['with a later expiry', { ttlMs: 5000 }],
    ['with empty expiry options', {}],
  ])('outlives its first expiry if it is set again %s', async (_, expiry) => {
    await using one = await openTestState(state);
    await one.state.set('k', { ttlMs: 1000 });
    await one.state.set('k', expiry);
    await one.advance(2000);
    expect(one.local.keys()).toEqual(['k']);
  });

  it('loses its expiry when it is deleted', async () => {
    await using one = await openTestState(state);
    await one.state.set('k', { ttlMs: 1000 });
    await one.state.remove('k');
    expect(one.local.expiresAt('k')).toBeUndefined();
  });

  it('keeps its original expiry if a command that changed it is rolled back', async () => {
    await using one = await openTestState(state);
    await one.state.set('k', { ttlMs: 1000 });
    await expect(one.state.set('k', { ttlMs: 9000 }, true)).rejects.toThrow('taken back');
    await one.advance(1001);
    expect(one.local.keys()).toEqual([]);
  });

  it('is deleted immediately if its expiry is in the past', async () => {
    await using one = await openTestState(state);
    await one.state.set('k');
    expect(await Promise.all([one.state.set('k', { expiresAt: 5 }), one.state.has('k')])).toEqual([undefined, false]);
  });

  it.each<[string, unknown]>([
    ['ttlMs', { ttlMs: 0 }],
    ['ttlMs', { ttlMs: '5' }],
    ['ttlMs', { ttlMs: 5, expiresAt: 5 }],
    ['expiresAt', { expiresAt: 'tomorrow' }],
    ['expiry', 1000],
    ['a key of expiry', { ttl: 1000 }],
  ])('is rejected with an error that names %s for the expiry %j', async (option, expiry) => {
    await using one = await openTestState(state);
    await expect(one.state.set('k', expiry as Expiry)).rejects.toMatchObject({
      code: 'invalid-option',
      message: expect.stringContaining(option),
    });
  });
});

describe('a scheduled command', () => {
  it('runs when it is due, in order of due time', async () => {
    await using one = await openTestState(state);
    await one.state.later('note', ['month'], { delayMs: 30 * 86_400_000 });
    await one.state.later('note', ['second'], { at: one.clock.wall() + 2000 });
    await one.state.later('note', ['first'], { delayMs: 1000 });
    await one.advance(1500);
    expect(one.local.ran()).toEqual(['first']);
    await one.advance(30 * 86_400_000);
    expect(one.local.ran()).toEqual(['first', 'second', 'month']);
  });

  it('can mutate its arguments, as in a direct call', async () => {
    await using one = await openTestState(state);
    await one.state.later('sort', [['b', 'a']], { delayMs: 1 });
    await one.advance(2);
    expect(one.local.ran()).toEqual(['a,b']);
  });

  it('can be cancelled by id, or replaced by scheduling the same id again', async () => {
    await using one = await openTestState(state);
    const id = await one.state.later('note', ['cancelled'], { delayMs: 1000 });
    for (const text of ['replaced', 'kept']) await one.state.later('note', [text], { delayMs: 1000, id: 'mine' });
    expect([await one.state.cancel(id), await one.state.cancel(id)]).toEqual([true, false]);
    expect(one.local.waiting('mine')).toEqual([1, one.clock.wall() + 1000]);
    await one.advance(2000);
    expect([one.local.ran(), await one.state.cancel('mine')]).toEqual([['kept'], false]);
  });

  it('is rolled back, reported once and not retried if it throws', async () => {
    const onError = vi.fn();
    await using cluster = await openTestCluster(state, { onError });
    await cluster.state.later('fail', [], { delayMs: 1000, id: 'mine' });
    await cluster.advance(60_000);
    expect(await cluster.state.ran()).toEqual([]);
    expect(onError.mock.calls).toMatchObject([
      [{ code: 'refused', message: expect.stringContaining('fail (id mine) threw') }],
    ]);
  });

  it('is postponed, with an error report, until the running release defines the command', async () => {
    const onError = vi.fn();
    await using one = await openTestState(state, { onError });
    await one.state.later('note', ['late'], { delayMs: 10_000 });
    const without = await one.restart(defineState(collections, {}));
    await without.advance(35_000);
    expect(onError.mock.calls).toMatchObject([[{ code: 'unknown-function' }]]);
    const again = await without.restart(state);
    await again.advance(15_000);
    expect(again.local.ran()).toEqual(['late']);
  });

  it('does not starve other commands by rescheduling itself with no delay', async () => {
    await using one = await openTestState(state);
    await one.state.again();
    await one.advance(5);
    expect(await one.state.count()).toBe(0);
  });

  it.each<[string, string, unknown, unknown]>([
    ['command', 'ran', [], { delayMs: 1 }],
    ['args', 'note', 'text', { delayMs: 1 }],
    ['delayMs', 'note', [], {}],
    ['delayMs', 'note', [], { delayMs: -1 }],
    ['id', 'note', [], { delayMs: 1, id: 7 }],
  ])('is rejected if %s is invalid', async (option, name, args, options) => {
    await using one = await openTestState(state);
    await expect(one.state.later(name, args as [], options as object)).rejects.toThrow(new RegExp(`^${option} is`));
  });
});
