import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { systemClock } from '../../src/entries/core.ts';
import type { StreamConnector } from '../../src/transport/stream/byte-stream.ts';
import { Connection } from '../../src/transport/stream/connection.ts';
import { StreamNode } from '../../src/transport/stream/node.ts';
import { checkStreamOptions } from '../../src/transport/stream/options.ts';
import { dialPlatform } from '../../src/transport/websocket/platform-stream.ts';
import { VirtualWire } from './virtual-wire.ts';

beforeEach(() => {
  vi.useFakeTimers();
});

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** Creates a node whose dials to `b` fail immediately. Records the reported problems and the number of dials. */
function createFailingDialer(error: Error): { readonly node: StreamNode; readonly told: string[]; dials: number } {
  const fixture = { told: [] as string[], dials: 0 };
  function FailingWebSocket(): never {
    throw error;
  }
  const connector: StreamConnector = {
    address: null,
    checkAddress: (_option, address) => String(address),
    dial(address) {
      fixture.dials++;
      return dialPlatform(FailingWebSocket as never, address);
    },
    listen() {},
    async close() {},
  };
  const onConnectionProblem = ({ message }: Error): void => void fixture.told.push(message);
  const options = { id: 'a', cluster: 'test', addresses: { b: 'b' }, onConnectionProblem };
  return Object.assign(fixture, {
    node: new StreamNode(checkStreamOptions(options, connector.checkAddress), connector),
  });
}

it('a failed dial to a host with several addresses reports the error for each address', async () => {
  const reasons = ['connect ECONNREFUSED ::1:7', 'connect ECONNREFUSED 127.0.0.1:7'];
  const { told } = createFailingDialer(new AggregateError(reasons.map((reason) => new Error(reason))));
  await vi.advanceTimersByTimeAsync(10);
  expect(told).toEqual([`cannot connect to b (${reasons.join('; ')}); retrying`]);
});

it('failed dials leak no abort listeners', async () => {
  const [added, removed] = [
    vi.spyOn(AbortSignal.prototype, 'addEventListener'),
    vi.spyOn(AbortSignal.prototype, 'removeEventListener'),
  ];
  const fixture = createFailingDialer(new Error('refused'));
  while (fixture.dials < 20) await vi.advanceTimersByTimeAsync(100);
  expect(added.mock.calls.length).toBeGreaterThan(0);
  expect(added.mock.calls.length - removed.mock.calls.length).toBeLessThanOrEqual(2);
  // Abort callbacks share one listener, so leaked callbacks only become visible when the signal aborts.
  const destroy = vi.spyOn(Connection.prototype, 'destroy');
  await fixture.node.close();
  expect(new Set(destroy.mock.contexts).size).toBeLessThanOrEqual(1);
});

it('a closed node accepts no new addresses, messages or connections', async () => {
  const wire = new VirtualWire();
  const listen = vi.spyOn(wire, 'listen');
  const node = wire.node('a');
  await node.close();
  node.setAddress('b', 'b');
  const late = { remote: 'c', host: 'c', begin() {}, destroy: vi.fn() };
  listen.mock.lastCall![1](late as never);
  expect([node.status().peers, node.channel('c').trySend!('b', 1)]).toEqual([[], 'closed']);
  expect(late.destroy).toHaveBeenCalledOnce();
});

it('reconnects when dials have become much slower than the last successful dial', async () => {
  const wire = new VirtualWire();
  wire.node('b');
  const a = wire.node('a', { addresses: { b: 'b' } });
  await vi.advanceTimersByTimeAsync(100);
  const dial = wire.dial.bind(wire);
  vi.spyOn(wire, 'dial').mockImplementation((from, to) => {
    const machine = `${from}${wire.flows.length}`;
    wire.cut(machine); // the first SYN is lost, so the dial takes a second
    systemClock.after(5, () => wire.heal());
    return dial(machine, to);
  });
  wire.flows[0]!.end(null);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(a.status().peers).toMatchObject([{ connected: true }]);
});
