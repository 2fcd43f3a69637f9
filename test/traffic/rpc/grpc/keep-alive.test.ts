import { EventEmitter } from 'node:events';
import type { Http2Session } from 'node:http2';
import { expect, it, vi } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { keepAlive } from '../../../../src/traffic/rpc/grpc/keep-alive.ts';

function setUp(isNeeded = () => true) {
  const clock = new VirtualClock();
  const pings: number[] = [];
  const ping = (answer: () => void): void => {
    pings.push(clock.now());
    clock.after(3, answer);
  };
  const session = Object.assign(new EventEmitter(), { ping, destroy: vi.fn() });
  const pingNow = keepAlive(session as unknown as Http2Session, { clock, intervalMs: 70, timeoutMs: 9, isNeeded });
  return { clock, pings, session, pingNow };
}

it('each ping acknowledgement keeps the session open and restarts the interval', () => {
  const { clock, pings, session, pingNow } = setUp();
  clock.advance(20);
  pingNow();
  clock.advance(200);
  expect(pings).toEqual([20, 93, 166]);
  expect(session.destroy).not.toHaveBeenCalled();
});

it('pings resume after an idle period, and stop when the session closes', () => {
  let asked = 0;
  const { clock, pings, session } = setUp(() => ++asked > 2);
  clock.advance(220);
  session.emit('close');
  clock.advance(220);
  expect(pings).toEqual([210]);
});

it('no ping is sent while another is in flight', () => {
  const { pings, pingNow } = setUp();
  for (let i = 0; i < 3; i++) pingNow();
  expect(pings).toEqual([0]);
});

it.each(['closed', 'destroyed'])('a session that is %s gets no ping', (state) => {
  const { clock, pings, session } = setUp();
  Object.assign(session, { [state]: true });
  clock.advance(200);
  expect(pings).toEqual([]);
});
