import { expect, it } from 'vitest';
import { deferred, pause } from '../../../../src/base/waiting/index.js';
import { VirtualClock } from '../../../../src/entries/testing.js';
import { KeyTurns } from '../../../../src/services/stream/events/key-turns.js';
import { range } from '../../jobs/world.js';

it('a command that stops waiting lets no later one start early', async () => {
  const clock = new VirtualClock();
  const turns = new KeyTurns({ clock, timeoutMs: 1000 } as never);
  const caller = new AbortController();
  const work = () => pause(clock, 10).then(() => clock.now());
  const ends = range(4).map((at) => turns.run('k', at === 1 ? caller.signal : undefined, work).catch(() => 'left'));
  caller.abort();
  await clock.run(2000);
  expect(await Promise.all(ends)).toEqual([10, 'left', 20, 30]);
});

it('a command that stops waiting as its turn comes passes the turn on', async () => {
  const clock = new VirtualClock();
  const turns = new KeyTurns({ clock, timeoutMs: 1000 } as never);
  const caller = new AbortController();
  const first = deferred();
  const ends = Promise.allSettled(
    range(3).map((at) => turns.run('k', at === 1 ? caller.signal : undefined, () => first.promise)),
  );
  first.resolve();
  caller.abort();
  await clock.run(2000);
  expect((await ends).map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
});

it('a command that times out before its turn is known to have failed', async () => {
  const clock = new VirtualClock();
  const turns = new KeyTurns({ clock, timeoutMs: 1000 } as never);
  const ends = Promise.allSettled(range(3).map(() => turns.run('k', undefined, () => pause(clock, 600))));
  await clock.run(2000);
  expect((await ends)[2]).toMatchObject({ reason: { code: 'timeout', outcome: 'failed' } });
});
