import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.js';
import { SmoothMember } from '../../../src/traffic/balancer/nginx-least-connections.js';
import { ResponseTimes } from '../../../src/traffic/http/response-times.js';

/** A server that has answered one request after `callMs`, and has another in flight. */
function busyServer(callMs: number) {
  const clock = new VirtualClock(5000);
  const stalls = new ResponseTimes(clock);
  const member = new SmoothMember('a', 0);
  const send = () => stalls.watch(member, member.lease());
  const first = send();
  clock.advance(callMs);
  first.done();
  clock.advance(60_000);
  send();
  return { clock, send, hasStalled: () => stalls.hasStalled(member) };
}

it.each([
  [10, 1000],
  [2000, 6000],
])('a server whose last request took %i ms has stalled after more than %i ms of silence', (callMs, limitMs) => {
  const { clock, hasStalled } = busyServer(callMs);
  expect([limitMs, 1].map((ms) => (clock.advance(ms), hasStalled()))).toEqual([false, true]);
});

it.each([
  [{ failed: true }, true],
  [{ aborted: true }, true],
  [{ failed: false }, false],
])('only a success ends a stall: after %j, `hasStalled` is %s', (result, expected) => {
  const { clock, send, hasStalled } = busyServer(10);
  clock.advance(2000);
  send().done(result);
  expect(hasStalled()).toBe(expected);
});
