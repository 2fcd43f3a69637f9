import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { EffectComparison, CommandEffects } from '../../../src/replication/state/calls/comparison.ts';

function effectsWith(...values: number[]) {
  const effects = new CommandEffects();
  for (const [at, value] of values.entries()) effects.record(at + 1, `command${at + 1}`, Uint8Array.of(value));
  return effects;
}

it('`CommandEffects` keeps only the last 1000 effects', () => {
  const { all } = effectsWith(...new Uint8Array(1002));
  expect([all.length, all[0]?.[0]]).toEqual([1000, 3]);
});

it('`EffectComparison` warns once per diverged member, naming the first command that differs', async () => {
  const clock = new VirtualClock();
  const effects = effectsWith(1, 2, 3);
  const theirs: Record<string, CommandEffects> = {
    c: effectsWith(1, 0, 0),
    d: effectsWith(1, 2, 3, 4),
    e: effectsWith(1, 2, 3, 0),
  };
  const warn = vi.fn();
  const effectsOf = async (id: string) => theirs[id]?.all ?? Promise.reject(new Error('away'));
  const comparison = new EffectComparison({ effects, clock, warn, others: () => [...'bcde'], effectsOf });
  await clock.run(2001);
  effects.record(4, 'command4', Uint8Array.of(4));
  await clock.run(2001);
  expect(comparison.problems.map(({ member, message }) => `${member} ${message.slice(0, 8)}`)).toEqual([
    'c command2',
    'e command4',
  ]);
  expect(warn).toHaveBeenCalledTimes(2);
});
