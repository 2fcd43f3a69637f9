import { expect, it } from 'vitest';
import { SmoothMember } from '../../../src/balancer/nginx-least-connections.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { ResponseTimes } from '../../../src/traffic/http/response-times.ts';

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

function twoServers() {
  const clock = new VirtualClock();
  const times = new ResponseTimes(clock);
  const member = new SmoothMember('a', 0);
  const other = new SmoothMember('b', 1);
  const answer = (server: SmoothMember, ms: number, count: number): void => {
    for (let request = 0; request < count; request++) {
      const lease = times.watch(server, server.lease());
      clock.advance(ms);
      lease.done({ failed: false });
    }
  };
  return { times, member, other, answer };
}

/** A server beside another whose requests take 20 ms. */
function besideFastServer() {
  const { times, member, other, answer } = twoServers();
  answer(other, 20, 16);
  answer(member, 20, 16);
  return (ms: number, count: number) => (answer(member, ms, count), times.isFarSlower(member, other));
}

it('a server is far slower than one that takes 20 ms if it takes over 250 ms', () => {
  const isSlowAfter = besideFastServer();
  expect([isSlowAfter(250, 16), isSlowAfter(251, 16)]).toEqual([false, true]);
});

it('a server is far slower only while five of its last 16 requests were slow', () => {
  const isSlowAfter = besideFastServer();
  const verdicts = [isSlowAfter(2000, 4), isSlowAfter(2000, 1), isSlowAfter(20, 11), isSlowAfter(20, 1)];
  expect(verdicts).toEqual([false, true, true, false]);
});

it('a server is not far slower if the other has slowed down as much', () => {
  const { times, member, other, answer } = twoServers();
  for (const ms of [20, 400]) for (const server of [other, member]) answer(server, ms, 16);
  expect(times.isFarSlower(member, other)).toBe(false);
});

it('a server has not stalled if none of its requests was measured', () => {
  expect(new ResponseTimes(new VirtualClock(5000)).hasStalled(new SmoothMember('a', 0))).toBe(false);
});
