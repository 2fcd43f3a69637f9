import { expect, it } from 'vitest';
import { Succession } from '../../../src/host/forwarding/succession.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

it.each([
  [999, true],
  [1000, false],
])('a follower that loses its leader after %i ms of silence expects a successor: %s', async (silentMs, expected) => {
  const clock = new VirtualClock();
  const state = { role: 'follower', leader: 'a' as string | null, leaderContact: clock.now() };
  const succession = new Succession({ clock, tuning: { id: 'b', electionTimeoutMs: 1000 } } as never, state as never);
  succession.update();
  await clock.run(silentMs);
  state.leader = null;
  expect(succession.handoverLeftMs > 0).toBe(expected);
});
