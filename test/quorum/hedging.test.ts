import { describe, expect, it } from 'vitest';
import { majority, or, readRepair, readWriteCounts, sloppyQuorum } from '../../src/entries/quorum.ts';
import { script, ScriptedMembers, watch } from './scripted.ts';

describe('sloppyQuorum', () => {
  it("keeps a home node's response when its fallback responds later", async () => {
    const { clock, request } = new ScriptedMembers(script('a:y110 b:- c:- x:y50'));
    const call = sloppyQuorum(request, majority([...'abc']), { fallbacks: ['x'], hedgeAfterMs: 100, clock });
    const outcome = watch(call, clock);
    await clock.run(5001);
    expect(Object.fromEntries(outcome.value!.yes)).toMatchObject({ a: { by: 'a' }, b: { by: 'x' } });
  });

  it('contacts no second fallback when a home node fails while its first fallback is pending', async () => {
    const { clock, request, asked } = new ScriptedMembers(script('a:f110 x:y50 y:y1'));
    watch(sloppyQuorum(request, or('a'), { fallbacks: [...'xy'], hedgeAfterMs: 100, clock }), clock);
    await clock.run(5001);
    expect(Object.fromEntries(asked)).toEqual({ a: 0, x: 100 });
  });

  it('prefers an unused fallback to a freed one if `hedgeAfterMs` is set', async () => {
    const { clock, request, asked } = new ScriptedMembers(script('a:y110 b:- x:- y:- z:y1'));
    watch(sloppyQuorum(request, majority([...'ab']), { fallbacks: [...'xyz'], hedgeAfterMs: 100, clock }), clock);
    await clock.run(5001);
    expect(asked.map(([member]) => member)).toEqual([...'abxyz']);
  });

  it.each<object>([{ hedgeAfterMs: 0 }])('rejects the option %j', async (options) => {
    const call = sloppyQuorum(async () => 'stored', or('a'), { fallbacks: [], ...options });
    await expect(call).rejects.toMatchObject({ code: 'invalid-option' });
  });
});

it('readRepair waits for a `hedgeAfterMs` that exceeds half of the timeout', async () => {
  const { clock, request: read, asked } = new ScriptedMembers(script('a:y1 b:- c:y1'));
  const systems = readWriteCounts([...'abc'], { read: 2, write: 2 });
  const options = { first: [...'ab'], hedgeAfterMs: 4000, clock };
  watch(readRepair({ systems, read, write: async () => {}, compare: () => 0, ...options }), clock);
  await clock.run(5001);
  expect(Object.fromEntries(asked)).toEqual({ a: 0, b: 0, c: 4000 });
});
