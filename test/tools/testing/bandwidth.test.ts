import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { InvalidOptionError } from '../../../src/entries/core.ts';
import { VirtualClock, type Conditions } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { checkDisturbances, FaultyNetwork } from '../../../src/tools/testing/state/network.ts';
import { Probes } from './simulation/probe.ts';

const bytesPerSecond = 2000;
const text = (bytes: number): string => 'x'.repeat(bytes);

function connect(network: Pick<FaultyNetwork, 'transport'>, clock: VirtualClock) {
  const arrivals: number[] = [];
  const transports = new Map([...'abc'].map((id) => [id, network.transport(id)]));
  for (const transport of transports.values())
    for (const name of ['one', 'two'])
      transport.channel(name).listen({ message: () => void arrivals.push(clock.now()) });
  const send = (from: string, to: string, message: unknown, channel = 'one') =>
    transports.get(from)!.channel(channel).send(to, message);
  return { clock, arrivals, send };
}

function memory(options: ConstructorParameters<typeof MemoryNetwork>[0] = {}) {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock, bytesPerSecond, ...options });
  return { network, ...connect(network, clock) };
}

function cluster() {
  const clock = new VirtualClock();
  const network = new FaultyNetwork([...'abc'], clock, () => 0.5);
  network.disturbances = checkDisturbances({ bytesPerSecond });
  return connect(network, clock);
}

function simulated(conditions: Partial<Conditions> = {}) {
  const arrivals: (number | null)[] = [];
  const probes = new Probes(
    { onSend: ({ arrivesAt }) => void arrivals.push(arrivesAt) },
    { bytesPerSecond, latencyMs: [0, 0], ...conditions },
  );
  const send = (from: string, to: string, message: string, _channel?: string) => {
    probes.send(from, to, message);
    probes.simulation.run(0);
  };
  const clock = { run: async (ms: number) => probes.simulation.run(ms) };
  return { simulation: probes.simulation, clock, arrivals, send };
}

describe.each([
  ['a MemoryNetwork', memory],
  ['a test cluster', cluster],
  ['a simulation', simulated],
] as const)('`bytesPerSecond` in %s', (_name, open) => {
  it('queues the messages of all channels on a link, and allows no burst after idle time', async () => {
    const { clock, arrivals, send } = open();
    send('a', 'b', text(600));
    send('a', 'b', text(20), 'two');
    await clock.run(1000);
    send('a', 'b', text(100));
    await clock.run(1000);
    expect(arrivals).toEqual([300, 310, 1050]);
  });

  it('limits each link and direction separately', async () => {
    const { clock, arrivals, send } = open();
    for (const [from, to] of ['ab', 'ba', 'ac', 'cb']) send(from!, to!, text(600));
    await clock.run(2000);
    expect(arrivals).toEqual([300, 300, 300, 300]);
  });
});

it('a MemoryNetwork counts encoded bytes, and adds the latency', async () => {
  const { clock, arrivals, send } = memory({ codec: messagePackCodec(), latencyMs: 7 });
  for (let i = 0; i < 3; i++) send('a', 'b', text(198));
  await clock.run(1000);
  expect(arrivals).toEqual([107, 207, 307]);
});

it('the estimated size of a message includes nested bytes and strings', async () => {
  const { clock, arrivals, send } = memory();
  send('a', 'b', { entries: [{ data: new Uint8Array(4000) }, null], names: new Map([[1, 'é'.repeat(1000)]]) });
  await clock.run(4000);
  expect(arrivals[0]).toBeCloseTo(3000, -2);
});

it('messages dropped by `disconnect` do not delay later messages', async () => {
  const { network, clock, arrivals, send } = memory();
  send('a', 'b', text(1000));
  network.disconnect('a', 'b');
  network.connect('a', 'b');
  send('a', 'b', text(20));
  await clock.run(1000);
  expect(arrivals).toEqual([10]);
});

it('a lost message uses bandwidth, and `setConditions` keeps the limit until it is lifted', () => {
  const { simulation, arrivals, send } = simulated({ loss: 1 });
  for (const conditions of [{}, { loss: 0 }, { bytesPerSecond: Infinity }]) {
    simulation.setConditions(conditions);
    send('a', 'b', text(200));
  }
  expect(arrivals).toEqual([null, 200, 0]);
});

it.each([0, -1, NaN])('all networks refuse a `bytesPerSecond` of %d', (value) => {
  for (const open of [memory, simulated, checkDisturbances])
    expect(() => open({ bytesPerSecond: value })).toThrow(InvalidOptionError);
});

it('a MemoryNetwork refuses `bytesPerSecond` without a clock', () => {
  expect(() => new MemoryNetwork({ bytesPerSecond })).toThrow(InvalidOptionError);
});
