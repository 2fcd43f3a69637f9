import { Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { addressOf, Agents } from '../../../src/traffic/http/node/agents.ts';

function setUp() {
  const clock = new VirtualClock();
  const agents = new Agents({ clock, tls: undefined, connectTimeoutMs: 9, idleTimeoutMs: 70, maxHeaderBytes: 99 });
  const socket = new Socket();
  agents.markIdle(socket, 70);
  clock.advance(30);
  agents.markBusy(socket);
  return { clock, agents, socket };
}

describe('a reused connection', () => {
  it('is not closed by the idle timeout while in use', () => {
    const { clock, socket } = setUp();
    clock.advance(500);
    expect(socket.destroyed).toBe(false);
  });

  it('gets a full idle timeout once it is idle again', () => {
    const { clock, agents, socket } = setUp();
    agents.markIdle(socket, 70);
    clock.advance(69);
    expect(socket.destroyed).toBe(false);
    clock.advance(2);
    expect(socket.destroyed).toBe(true);
  });

  it('is neither destroyed nor returned to the pool when the agents close', () => {
    const { agents, socket } = setUp();
    agents.close();
    expect([socket.destroyed, agents.markIdle(socket, 70)]).toEqual([false, false]);
  });
});

it.each([
  ['http://a.test', 'a.test', 80],
  ['https://a.test', 'a.test', 443],
  ['https://[::1]:81', '::1', 81],
])('`addressOf` parses %s into the host %s and the port %i', (url, host, port) => {
  expect(addressOf(url)).toEqual({ host, port });
});
