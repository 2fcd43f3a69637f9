import { expect, it } from 'vitest';
import { LocalIncarnation } from '../../../src/detector/heartbeats/local-incarnation.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

const gpid = { ip: '127.0.0.1', port: 1, startTimeUs: 500, pid: 1 };

/** Uses a new incarnation, and returns its start time. */
function use(clock: VirtualClock, sender = 'a', pid = 1): number {
  const incarnation = new LocalIncarnation({ ...gpid, pid }, sender, clock);
  incarnation.markUsed();
  return incarnation.gpid.startTimeUs;
}

it('a local incarnation starts a microsecond after the last incarnation that sent a message', () => {
  const clock = new VirtualClock();
  expect(new LocalIncarnation(gpid, 'a', clock).gpid).toEqual(gpid);
  expect([use(clock), use(clock), use(clock)]).toEqual([500, 501, 502]);
});

it('local incarnations are counted separately for each sender, gpid and clock', () => {
  const clock = new VirtualClock();
  expect([use(clock), use(clock, 'b'), use(clock, 'a', 2), use(new VirtualClock())]).toEqual([500, 500, 500, 500]);
});

it('a start time is not reused after an old local incarnation sends another message', () => {
  const clock = new VirtualClock();
  const old = new LocalIncarnation(gpid, 'a', clock);
  old.markUsed();
  use(clock);
  old.markUsed();
  expect(use(clock)).toBe(502);
});

it('local incarnations are counted for only the last 10,000 senders', () => {
  const clock = new VirtualClock();
  for (let sender = 0; sender <= 10_000; sender++) use(clock, String(sender));
  expect([use(clock, '1'), use(clock, '0')]).toEqual([501, 500]);
});
