import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { LivenessProbe } from '../../../src/host/log/liveness-probe.ts';

it('`LivenessProbe` ignores duplicate replies and replies to heartbeats sent before the probe', async () => {
  const clock = new VirtualClock();
  const roundsOf = { asked: Number, answered: Number };
  const calls = new LivenessProbe<number>({ clock, roundsOf, electionTimeoutMs: 100, triggerHeartbeat() {} });
  const take = () => calls.run(({ length }) => length === 4, new AbortController().signal);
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
