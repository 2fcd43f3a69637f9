import { expect, it, vi } from 'vitest';
import { GatedTransport } from '../../../../src/replication/state/stateful-set/gated-transport.ts';

function gated() {
  const calls: string[] = [];
  const channel = vi.fn((name: string) => ({
    send: (to: string) => calls.push(`send ${name} ${to}`) > 0,
    maxBytesTo: (to: string) => to.length,
    listen() {
      calls.push(`listen ${name}`);
      return () => calls.push(`stop ${name}`);
    },
  }));
  const transport = { id: 'a', channel, setAddress: vi.fn(), close: vi.fn() };
  return { calls, transport, gate: new GatedTransport(transport as never) };
}

it.each([
  ['one', 'x@one'],
  ['', 'x'],
])('`GatedTransport` sends nothing until opened for cluster "%s", then uses the channel %s', (cluster, name) => {
  const { gate, calls } = gated();
  const channel = gate.channel('x');
  expect(channel.send('b', 1)).toBe(false);
  gate.open(cluster);
  expect([channel.send('c', 1), gate.channel('xx').send('d', 1)]).toEqual([true, true]);
  expect(calls).toEqual([`send ${name} c`, `send x${name} d`]);
});

it('`GatedTransport` starts and stops listeners added before or after `open()`', () => {
  const { gate, calls } = gated();
  const listen = (name: string) => gate.channel(name).listen({} as never);
  listen('stopped')();
  const stops = [listen('x'), listen('y')];
  gate.channel('x');
  gate.open('1');
  for (const stop of [...stops, listen('z')]) stop();
  expect(calls).toEqual(['listen x@1', 'listen y@1', 'listen z@1', 'stop x@1', 'stop y@1', 'stop z@1']);
});

it('`GatedTransport` delegates channel options, limits, addresses and `close` to the inner transport', async () => {
  const { gate, transport } = gated();
  gate.open('1');
  expect(gate.channel('x', {}).maxBytesTo?.('four')).toBe(4);
  expect(transport.channel).toHaveBeenLastCalledWith('x@1', {});
  gate.setAddress('b', null);
  expect(transport.setAddress).toHaveBeenCalledWith('b', null);
  await gate[Symbol.asyncDispose]();
  expect(transport.close).toHaveBeenCalledOnce();
});
