import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { StreamRefusal } from '../../src/transport/stream/byte-stream.ts';
import type { StreamNode } from '../../src/transport/stream/node.ts';
import type { StreamTransportOptions } from '../../src/transport/stream/options.ts';
import { VirtualWire } from './virtual-wire.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const isConnected = (node: StreamNode) => node.status().peers[0]?.connected === true;
const openFlows = (wire: VirtualWire) => wire.flows.filter(({ isOver }) => !isOver);

/** Records each connect and disconnect that a node sees. */
function eventsOf(node: StreamNode): boolean[] {
  const events: boolean[] = [];
  node.channel('watch').listen({ message() {}, peer: (_id, up) => events.push(up) });
  return events;
}

/** Creates `a`, which dials `b`, and records its warnings. */
function dialerOn(wire: VirtualWire, options: Partial<StreamTransportOptions> = {}) {
  const warnings: string[] = [];
  const log = (level: string, message: string) => void (level === 'debug' || warnings.push(`${level}: ${message}`));
  return { a: wire.node('a', { addresses: { b: 'b' }, log, ...options }), warnings };
}

/** Connects `a` to `b`, then cuts `b` off until the patient attempt has stalled. */
async function partitioned() {
  const wire = new VirtualWire();
  wire.node('b');
  const { a, warnings } = dialerOn(wire, { reconnectMinMs: 1 });
  await pass(100);
  wire.cut('b');
  wire.flows[0]!.end(null);
  await pass(600);
  return { wire, a, warnings };
}

/** Makes the next `count` connections carry no data, as a proxy does that has lost its backend. */
function swallow(wire: VirtualWire, count: number, from = 'a'): void {
  const dial = wire.dial.bind(wire);
  vi.spyOn(wire, 'dial').mockImplementation((dialer, to) => {
    const stream = dial(dialer, to);
    if (dialer === from && count-- > 0) wire.flows.at(-1)!.isForgotten = true;
    return stream;
  });
}

describe('on a slow link', () => {
  const roundTrips = [2, 240, 260, 600, 1000, 1900, 2000, 2100, 5000];

  it.each(roundTrips)('the first attempt connects, and stays connected, at a round trip of %i ms', async (ms) => {
    const wire = Object.assign(new VirtualWire(), { delayMs: ms / 2 });
    const { a, warnings } = dialerOn(wire);
    const events = [eventsOf(a), eventsOf(wire.node('b'))];
    await pass(2 * ms + 10);
    expect(isConnected(a)).toBe(true);
    await pass(30_000);
    expect({ events, warnings }).toEqual({ events: [[true], [true]], warnings: [] });
    expect(openFlows(wire)).toEqual([wire.flows[0]]);
  });

  it.each(roundTrips)('two nodes that dial each other keep one connection at a round trip of %i ms', async (ms) => {
    for (const offset of [0, 0.25, 0.5, 1, 1.5]) {
      const wire = Object.assign(new VirtualWire(), { delayMs: ms / 2 });
      const [a, b] = [dialerOn(wire).a, wire.node('b')];
      const events = [eventsOf(a), eventsOf(b)];
      await pass(offset * ms);
      b.setAddress('a', 'a');
      await pass(30_000);
      expect([offset, events, openFlows(wire).length]).toEqual([offset, [[true], [true]], 1]);
      await Promise.all([a.close(), b.close(), pass(10_000)]);
    }
  });

  it('starts no attempt after `close`, whichever step the patient attempt has reached', async () => {
    for (let ms = 500; ms < 10_000; ms += 1000) {
      const wire = Object.assign(new VirtualWire(), { delayMs: 2500 });
      const [b, { a }] = [wire.node('b'), dialerOn(wire)];
      await pass(ms);
      const dials = wire.flows.length;
      await Promise.all([a.close(), b.close(), pass(10_000)]);
      expect([ms, wire.flows.length]).toEqual([ms, dials]);
    }
  });

  it('reconnects to a peer that was nearby before', async () => {
    const { wire, a } = await partitioned();
    wire.delayMs = 1000;
    wire.heal();
    await pass(5100);
    expect(isConnected(a)).toBe(true);
  });

  it.each([
    [500, false],
    [900, true],
  ])('applies a `handshakeTimeoutMs` of %i to the sum of two steps of 400 ms', async (handshakeTimeoutMs, connects) => {
    const wire = Object.assign(new VirtualWire(), { delayMs: 200 });
    wire.node('b');
    const { a } = dialerOn(wire, { handshakeTimeoutMs });
    await pass(810);
    expect(isConnected(a)).toBe(connects);
  });

  it('gives `admit` a `handshakeTimeoutMs` of its own', async () => {
    const wire = Object.assign(new VirtualWire(), { delayMs: 200 });
    const answer = Promise.withResolvers<StreamRefusal | null>();
    const events = eventsOf(wire.node('b', { handshakeTimeoutMs: 500 }));
    dialerOn(wire);
    await pass(0);
    Object.assign(wire.flows[0]!.ends[1], { admit: () => answer.promise });
    wire.pause('a'); // `b` accepts the connection at 600 ms, and gets the hello at 900 ms
    await pass(700);
    wire.resume('a');
    await pass(550);
    answer.resolve(null);
    await pass(1);
    expect(events).toEqual([true]);
  });

  it("gives a host's addresses more time after the first attempt has failed", async () => {
    const wire = new VirtualWire();
    dialerOn(wire);
    await pass(1000);
    expect(wire.dialTimeoutsMs.slice(0, 3)).toEqual([2000, 12_000, 12_000]);
  });

  it("shows the patient attempt's problem, although quick attempts keep timing out", async () => {
    const wire = Object.assign(new VirtualWire(), { delayMs: 1500 });
    const { a } = dialerOn(wire);
    await pass(3100);
    for (let second = 0; second < 20; second++, await pass(1000)) {
      expect(a.status().peers[0]!.problem?.reason).toBe('not-listening');
    }
  });
});

describe('during a partition', () => {
  it('keeps one patient and one quick attempt open', async () => {
    const { wire } = await partitioned();
    for (let step = 0; step < 100; step++, await pass(310)) expect(openFlows(wire).length).toBeLessThanOrEqual(2);
  });

  it.each([0, 3100, 11_500, 60_000])('reconnects to a nearby peer within 260 ms, after %i ms more', async (ms) => {
    const { wire, a, warnings } = await partitioned();
    await pass(ms);
    wire.heal();
    await pass(260);
    expect([isConnected(a), openFlows(wire).length, warnings]).toEqual([true, 1, []]);
  });

  it('dials a peer that has never answered only every 2 s, also after its address has changed', async () => {
    const { wire, a } = await partitioned();
    wire.cut('c');
    a.setAddress('b', 'c');
    const before = wire.flows.length;
    await pass(10_100);
    expect(wire.flows.length - before).toBe(5);
  });

  it('keeps no reference to an attempt that has ended', async () => {
    const { wire } = await partitioned();
    const quick = new WeakRef(wire.flows.at(-1)!);
    await pass(30_000);
    wire.flows.length = 0;
    setFlagsFromString('--expose-gc');
    (runInNewContext('gc') as () => void)();
    expect(quick.deref() === undefined).toBe(true);
  });

  it.each(['the address is removed', 'the node closes'])('ends both attempts when %s', async (event) => {
    const { wire, a } = await partitioned();
    expect(openFlows(wire)).toHaveLength(2);
    if (event === 'the node closes') void a.close();
    else a.setAddress('b', null);
    await pass(10);
    expect(openFlows(wire)).toHaveLength(0);
  });
});

describe('in a browser, which opens one WebSocket at a time', () => {
  /** Connects at the given round trip, then loses the connection in a partition. */
  async function outage(roundTripMs: number) {
    const wire = Object.assign(new VirtualWire(), { delayMs: roundTripMs / 2 });
    const dial = wire.dial.bind(wire);
    vi.spyOn(wire, 'dial').mockImplementation((from, to) =>
      Object.assign(dial(from, to), { isExclusive: true, isUnanswered: undefined }),
    );
    wire.node('b');
    const { a } = dialerOn(wire);
    await pass(5000);
    wire.cut('b');
    wire.flows[0]!.end(null);
    await pass(10);
    return { wire, a, first: wire.flows.at(-1)! };
  }

  it('starts with five quick attempts alone if the link was fast', async () => {
    const { wire, a } = await outage(10);
    for (let attempt = 0; attempt < 5; attempt++, await pass(2010))
      expect(openFlows(wire)).toEqual([wire.flows.at(-1)]);
    expect(a.status().peers[0]!.problem?.reason).toBe('no-answer');
    await pass(2010);
    expect(openFlows(wire)).toHaveLength(2);
  });

  it('starts with the patient attempt if the link was slow', async () => {
    const { first } = await outage(1200);
    await pass(11_000);
    expect(first.isOver).toBe(false);
  });
});

describe('a hello without an answer', () => {
  it.each([1, 3, 7])('is replaced by the first attempt that works, after %i lost ones', async (count) => {
    const wire = new VirtualWire();
    swallow(wire, count);
    wire.node('b');
    const { a } = dialerOn(wire);
    await pass(count * 2010 + 10);
    expect([isConnected(a), openFlows(wire).length]).toEqual([true, 1]);
  });

  it('is not replaced if the peer was only busy', async () => {
    const wire = new VirtualWire();
    const b = wire.node('b');
    wire.pause('b');
    const events = [eventsOf(dialerOn(wire).a), eventsOf(b)];
    await pass(9000);
    wire.resume('b');
    await pass(30_000);
    expect(events).toEqual([[true], [true]]);
    expect(openFlows(wire)).toEqual([wire.flows[0]]);
  });

  it("delays the peer's own connection by at most two quick attempts", async () => {
    const wire = new VirtualWire();
    swallow(wire, Infinity);
    const [{ a }, b] = [dialerOn(wire), wire.node('b')];
    await pass(100);
    b.setAddress('a', 'a');
    await pass(4000);
    expect([isConnected(a), isConnected(b)]).toEqual([true, true]);
  });

  it('is closed by the dialer after 30 s', async () => {
    const wire = new VirtualWire();
    wire.listen('b', (stream) => stream.begin({ connected() {}, data() {}, closed() {} }));
    dialerOn(wire);
    await pass(29_990);
    expect(wire.flows[0]!.isOver).toBe(false);
    await pass(20);
    expect(wire.flows[0]!.isOver).toBe(true);
  });
});

describe("while the peer's `admit` is slow, the peer's own connection", () => {
  /** `b` is still deciding about the connection of `a`, which has the smaller id, and dials `a` itself. */
  async function standingBy() {
    const wire = new VirtualWire();
    const answer = Promise.withResolvers<StreamRefusal | null>();
    const b = wire.node('b', { onConnectionProblem() {} });
    const { a } = dialerOn(wire, { onConnectionProblem() {} });
    const events = [eventsOf(a), eventsOf(b)];
    await pass(0);
    Object.assign(wire.flows[0]!.ends[1], { admit: () => answer.promise });
    await pass(100);
    b.setAddress('a', 'a');
    await pass(1000);
    expect(events).toEqual([[], []]);
    return { wire, a, b, answer, events };
  }

  it.each([
    ['is closed if `admit` accepts', null, 0],
    ['is used at once if `admit` refuses', { reason: 'not-admitted', detail: '' }, 1],
  ] as const)('%s', async (_name, refusal, keptIndex) => {
    const { wire, answer, events } = await standingBy();
    answer.resolve(refusal);
    for (const ms of [20, 30_000]) {
      await pass(ms);
      expect(events).toEqual([[true], [true]]);
      expect(openFlows(wire).map((flow) => wire.flows.indexOf(flow))).toEqual([keptIndex]);
    }
  });

  it('is not used if the peer has closed it meanwhile', async () => {
    const { wire, b, answer, events } = await standingBy();
    b.setAddress('a', null);
    await pass(10);
    answer.resolve({ reason: 'not-admitted', detail: '' });
    await pass(30_000);
    expect([events, openFlows(wire).length]).toEqual([[[true], [true]], 1]);
  });

  it('is not used if the node closes', async () => {
    const { a, events } = await standingBy();
    await Promise.all([a.close(), pass(10_000)]);
    expect(events).toEqual([[], []]);
  });

  it('stays in use after a later dial has failed', async () => {
    const { wire, a, answer, events } = await standingBy();
    answer.resolve({ reason: 'not-admitted', detail: '' });
    await pass(100);
    wire.cut('b');
    a.channel('c').send('b', 1);
    await pass(4000);
    wire.heal();
    await pass(30_000);
    expect([events[0]!.at(-1), events[1]!.at(-1), openFlows(wire).length]).toEqual([true, true, 1]);
  });

  it('is used after two quick attempts, and stays in use if `admit` accepts later', async () => {
    const { wire, answer, events } = await standingBy();
    await pass(2000);
    expect(events).toEqual([[], []]);
    await pass(1000);
    expect(events).toEqual([[true], [true]]);
    answer.resolve(null);
    await pass(30_000);
    expect(events).toEqual([[true], [true]]);
    expect(openFlows(wire).map((flow) => wire.flows.indexOf(flow))).toEqual([1]);
  });
});

it('keeps the attempt that a busy server has queued, and drops the attempt that it has not answered', async () => {
  const wire = new VirtualWire();
  const dial = wire.dial.bind(wire);
  wire.cut('lost');
  vi.spyOn(wire, 'dial').mockImplementation((_from, to) => {
    const stream = dial('lost', to);
    const flow = wire.flows.at(-1)!;
    if (wire.flows.length === 2) queueMicrotask(() => flow.ends[0].listener!.progressed!()); // TCP, but not TLS
    return stream;
  });
  dialerOn(wire);
  await pass(20_000);
  expect(wire.flows.slice(0, 3).map(({ isOver }) => isOver)).toEqual([true, false, true]);
});

it('dials again after losing a connection that the peer had dialed', async () => {
  const wire = new VirtualWire();
  const { a } = dialerOn(wire);
  const b = wire.node('b', { addresses: { a: 'a' } }, 'elsewhere');
  await pass(10_000);
  expect(isConnected(a)).toBe(true);
  await Promise.all([b.close(), pass(100)]);
  wire.node('b');
  await pass(10_000);
  expect(isConnected(a)).toBe(true);
});

it("accepts the peer's redial at once if only the peer has lost a connection that is 3 s old", async () => {
  const wire = new VirtualWire();
  const b = wire.node('b');
  dialerOn(wire);
  await pass(100);
  b.setAddress('a', 'a');
  await pass(3000);
  wire.flows[0]!.isForgotten = true;
  wire.flows[0]!.ends[1].listener!.closed(null);
  await pass(100);
  expect(isConnected(b)).toBe(true);
});

it('does not report a peer as gone because a new address has cancelled the dial to it', async () => {
  const wire = new VirtualWire();
  wire.node('b');
  const { a } = dialerOn(wire);
  const peer = vi.fn();
  await pass(100);
  a.channel('c').listen({ message() {}, timedOut() {}, peer });
  wire.cut('b');
  wire.flows[0]!.end(Object.assign(new Error('broken pipe'), { code: 'EPIPE' }));
  await pass(150);
  expect(openFlows(wire)).toHaveLength(1);
  a.setAddress('b', 'c');
  wire.cut('c');
  await pass(10);
  expect(peer).not.toHaveBeenCalledWith('b', false);
});

it('closes an incoming connection that sends nothing for 12 s', async () => {
  const wire = new VirtualWire();
  const b = wire.node('b');
  wire.dial('x', 'b');
  await pass(11_990);
  expect(b.status().refused).toEqual({});
  await pass(20);
  expect(b.status().refused).toEqual({ 'handshake-timeout': 1 });
});

describe('a peer that never connects', () => {
  const cases: [string, (wire: VirtualWire) => void, string][] = [
    ['nothing listens', () => {}, 'nothing listens at b; start it'],
    ['packets are dropped', (wire) => wire.cut('b'), 'no answer within 12000 ms; check that it runs'],
    [
      'it accepts connections and stays silent',
      (wire) => (wire.node('b'), wire.pause('b')),
      'no hello within 2000 ms; check its load',
    ],
  ];

  it.each(cases)('causes one warning with the reason if %s', async (_name, prepare, reason) => {
    const wire = new VirtualWire();
    prepare(wire);
    const onError = vi.fn();
    const { warnings } = dialerOn(wire, { onError });
    await pass(11_000);
    expect(warnings).toEqual([]);
    await pass(60_000);
    expect(warnings).toEqual([expect.stringContaining(`warn: a cannot connect to b and keeps trying: ${reason}`)]);
    expect(onError).not.toHaveBeenCalled();
  });

  it('has a problem in the status as soon as the first attempt stalls', async () => {
    const wire = new VirtualWire();
    wire.cut('b');
    const { a } = dialerOn(wire);
    await pass(2010);
    expect(a.status().peers[0]!.problem).toMatchObject({ reason: 'no-answer', message: 'no answer yet' });
  });

  it('causes no second report if it is misconfigured', async () => {
    const wire = new VirtualWire();
    wire.node('b', { cluster: 'other', onError() {} });
    const { warnings } = dialerOn(wire);
    await pass(60_000);
    expect(warnings).toEqual(['error: a transport has a problem']);
  });

  it('causes no warning if `onConnectionProblem` receives the problems', async () => {
    const { warnings } = dialerOn(new VirtualWire(), { onConnectionProblem() {} });
    await pass(60_000);
    expect(warnings).toEqual([]);
  });
});

it('enforces `maxConnections` after clients have left during their handshake', async () => {
  const wire = new VirtualWire();
  const b = wire.node('b', { maxConnections: 1, log() {} });
  const silent = wire.dial('x', 'b');
  await pass(10);
  silent.destroy();
  await pass(10);
  for (const id of ['y', 'z']) {
    wire.node(id, { addresses: { b: 'b' }, log() {} });
    await pass(100);
  }
  expect(b.status().peers.map(({ id }) => id)).toEqual(['y']);
});

it('warns once when `maxConnections` turns clients away', async () => {
  const wire = new VirtualWire();
  const log = vi.fn();
  wire.node('b', { maxConnections: 1, log });
  wire.node('x', { addresses: { b: 'b' } });
  await pass(100);
  dialerOn(wire);
  await pass(5000);
  expect(log.mock.calls.filter(([level]) => level === 'warn').map(([, message]) => message)).toEqual([
    'b refuses connections: 1 clients are connected, which is the limit; raise maxConnections',
  ]);
});

it('a peer with an address connects although clients have reached `maxConnections`', async () => {
  const wire = new VirtualWire();
  const b = wire.node('b', { maxConnections: 1, addresses: { a: 'nowhere' }, log() {} });
  for (const id of ['x', 'y', 'a']) {
    wire.node(id, { addresses: { b: 'b' }, log() {} });
    await pass(100);
  }
  expect(b.status().peers.map(({ id, connected }) => `${id} ${connected}`)).toEqual(['a true', 'x true']);
});

it('a client that `maxConnections` turns away learns why', async () => {
  const wire = new VirtualWire();
  wire.node('b', { maxConnections: 1, log() {} });
  wire.node('x', { addresses: { b: 'b' } });
  await pass(100);
  const { a } = dialerOn(wire);
  await pass(100);
  expect(a.status().peers[0]!.problem).toMatchObject({ remedy: expect.stringContaining('maxConnections') });
});

it('a client replaces its own connection at `maxConnections`', async () => {
  const wire = new VirtualWire();
  wire.node('b', { maxConnections: 1, log() {} });
  dialerOn(wire);
  await pass(100);
  wire.cut('a');
  const restarted = wire.node('a', { addresses: { b: 'b' } }, 'elsewhere');
  await pass(100);
  expect(isConnected(restarted)).toBe(true);
});

it.each([
  [1, 256],
  [300, 300],
])(
  'with `maxConnections` of %i, a new connection evicts the oldest of %i handshakes',
  async (maxConnections, count) => {
    const wire = new VirtualWire();
    wire.node('b', { maxConnections, log() {} });
    for (let i = 0; i <= count; i++) wire.dial('x', 'b');
    await pass(10);
    expect(wire.flows.filter(({ isOver }) => isOver)).toEqual([wire.flows[0]]);
  },
);

it('a server that pings notices a client that has vanished', async () => {
  const wire = new VirtualWire();
  const b = wire.node('b', { pingIntervalMs: 1000 });
  dialerOn(wire);
  await pass(100);
  wire.cut('a');
  await pass(60_000);
  expect(isConnected(b)).toBe(false);
});

describe('a second process with the id of a peer that has an address', () => {
  async function setUp() {
    const wire = new VirtualWire();
    wire.node('a');
    const b = wire.node('b', { addresses: { a: 'a' }, log() {} });
    await pass(100);
    const onError = vi.fn();
    return { wire, b, onError, start: () => wire.node('a', { addresses: { b: 'b' }, onError }, 'elsewhere') };
  }

  it('is refused while the first process answers, and both sides show `same-id`', async () => {
    const { b, start } = await setUp();
    const events = eventsOf(b);
    const copy = start();
    await pass(20_000);
    expect(events).toEqual([true]);
    expect([b, copy].map((node) => node.status().peers)).toMatchObject([
      [{ connected: true, problem: { reason: 'same-id' } }],
      [{ connected: false, problem: { reason: 'same-id' } }],
    ]);
  });

  it('replaces the first process once the peer has its new address', async () => {
    const { b, start } = await setUp();
    const moved = start();
    b.setAddress('a', 'elsewhere');
    await pass(3000);
    expect(isConnected(moved)).toBe(true);
  });

  it('never shows `same-id` if the first process has vanished', async () => {
    const { wire, b, start } = await setUp();
    wire.cut('a');
    const nodes = [b, start()];
    for (let step = 0; step < 60; step++) {
      await pass(50);
      expect(nodes.map((node) => node.status().peers[0]!.problem?.reason)).not.toContain('same-id');
    }
  });

  it('connects without an error if the first process has vanished', async () => {
    const { wire, onError, start } = await setUp();
    wire.cut('a');
    const restarted = start();
    await pass(3000);
    expect([isConnected(restarted), onError.mock.calls]).toEqual([true, []]);
  });
});
