import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.js';
import { RollCalls } from '../../../src/replication/log/roll-call.js';

it('a liveness probe counts each member once, and only replies to later heartbeats', async () => {
  const clock = new VirtualClock();
  const roundsOf = { asked: Number, answered: Number };
  const calls = new RollCalls<number>({ clock, roundsOf, electionTimeoutMs: 100, hurry() {} });
  const take = () => calls.take(({ length }) => length === 4, new AbortController().signal);
  calls.sent(1);
  const first = take();
  calls.sent(2);
  const second = take();
  for (const round of [0, 3]) calls.sent(round);
  for (const [round, id] of [...'bcde'].entries()) calls.received(id, round);
  calls.received('e', 3);
  await clock.run(100);
  expect([await first, await second]).toEqual([['d', 'e'], ['e']]);
});
