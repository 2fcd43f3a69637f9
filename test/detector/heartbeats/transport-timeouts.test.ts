import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Transport } from '../../../src/entries/core.ts';
import { FixedTimeout } from '../../../src/entries/detector.ts';
import { Heartbeats } from '../../../src/entries/detector/heartbeats.ts';
import { VirtualWire } from '../../transport/virtual-wire.ts';
import { gpidOf } from './any-message.ts';

const run = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);
const failure = (code: string): Error => Object.assign(new Error(code), { code });

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** The monitor a watches b with a timeout of a minute. Both send heartbeats, and only `dialer` has an address to dial. */
async function start(dialer: 'a' | 'b') {
  const wire = new VirtualWire();
  const nodes = { a: wire.node('a'), b: wire.node('b') };
  const other = dialer === 'a' ? 'b' : 'a';
  nodes[dialer].setAddress(other, other);
  const detector = () => new FixedTimeout({ timeoutMs: 60_000 });
  // No other file has these gpids: on the real clock, a thread counts the instances that have used each gpid.
  const monitor = new Heartbeats({ transport: nodes.a, gpid: gpidOf(71, 1), detector });
  const worker = new Heartbeats({ transport: nodes.b, gpid: gpidOf(72, 1) });
  onTestFinished(async () => void (await Promise.all([monitor.close(), worker.close()])));
  const reasons: string[] = [];
  monitor.on('suspected', ({ reason }) => reasons.push(reason));
  monitor.watch('b');
  monitor.beatTo('b');
  worker.beatTo('a');
  await run(3100);
  expect(monitor.peer('b')?.condition).toBe('trusted');
  return { wire, nodes, monitor, worker, reasons };
}

/** Records the connects and disconnects that a listener without `timedOut` is told of. */
function watchPeers(transport: Transport): boolean[] {
  const changes: boolean[] = [];
  transport.channel('data').listen({ message() {}, peer: (_, up) => void changes.push(up) });
  return changes;
}

describe.each(['a', 'b'] as const)('when %s dials, the detector alone judges a peer', (dialer) => {
  it.each([3000, 5200, 20_000])('across a partition of %i ms', async (ms) => {
    const { wire, reasons } = await start(dialer);
    wire.cut('b');
    await run(ms);
    wire.heal();
    await run(70_000);
    expect(reasons).toEqual([]);
  });

  it('that stays unreachable', async () => {
    const { wire, reasons } = await start(dialer);
    wire.cut('b');
    await run(55_000);
    expect(reasons).toEqual([]);
    await run(10_000);
    expect(reasons).toEqual(['silence']);
  });

  it('whose connection is replaced', async () => {
    const { wire, reasons } = await start(dialer);
    wire.flows[0]!.isForgotten = true;
    await run(70_000);
    expect([reasons, wire.flows.length]).toEqual([[], 2]);
  });

  it("whose own transport stops waiting for the monitor's answers", async () => {
    const { wire, nodes, monitor, reasons } = await start(dialer);
    monitor.stopBeatingTo('b');
    await run(1000);
    const [atA, atB] = dialer === 'a' ? wire.flows[0]!.ends : wire.flows[0]!.ends.toReversed();
    // Only the direction from b to a works, on this connection and for new ones. The last frame precedes the close.
    atA!.write = (_bytes, written) => queueMicrotask(written);
    atB!.destroy = () => atB!.end();
    wire.listen('a', () => {});
    await run(10_000);
    expect(nodes.b.status().refused).toMatchObject({ silent: 1 });
    expect(reasons).toEqual([]);
  });

  it('that ends its heartbeats during a partition, and sends other messages afterwards', async () => {
    const { wire, nodes, worker, reasons } = await start(dialer);
    nodes.a.channel('data').listen({ message() {} });
    wire.cut('b');
    await run(10_000);
    worker.stopBeatingTo('a');
    wire.heal();
    for (let second = 0; second < 70; second++) {
      nodes.b.channel('data').send('a', second);
      await run(1000);
    }
    expect(reasons).toEqual(['silence']);
  });

  it('whose connection the operating system gives up', async () => {
    const { wire, reasons } = await start(dialer);
    wire.flows[0]!.end(failure('ETIMEDOUT'));
    await run(10_000);
    expect(reasons).toEqual([]);
  });
});

describe('a peer whose process ends', () => {
  it.each(['a', 'b'] as const)('is suspected at once when %s dials', async (dialer) => {
    const { wire, reasons } = await start(dialer);
    wire.flows[0]!.end(failure('ECONNRESET'));
    await run(0);
    expect(reasons).toEqual(['disconnected']);
  });

  it("is suspected at the next dial if the transport's timeout had ended its connection", async () => {
    const { wire, nodes, reasons } = await start('a');
    wire.cut('b');
    await run(10_000);
    void nodes.b.close();
    wire.heal();
    await run(3000);
    expect(reasons).toEqual(['disconnected']);
  });

  it('is suspected when a new process connects in its place after a timeout', async () => {
    const { wire, nodes, reasons } = await start('a');
    wire.cut('b');
    await run(10_000);
    void nodes.b.close();
    await run(1000);
    wire.node('b');
    wire.heal();
    await run(3000);
    expect(reasons).toEqual(['disconnected']);
  });

  it('is suspected when a new process replaces a connection that is still open', async () => {
    const { wire, nodes, reasons } = await start('b');
    const changes = watchPeers(nodes.a);
    wire.cut('b');
    wire.node('b', {}, 'other machine').setAddress('a', 'a');
    await run(4000);
    expect([reasons, changes]).toEqual([['disconnected'], [true, false, true]]);
  });

  it('is suspected at once if a write fails, and there is no address to dial', async () => {
    const { wire, reasons } = await start('b');
    wire.cut('b');
    wire.flows[0]!.end(failure('EPIPE'));
    await run(0);
    expect(reasons).toEqual(['disconnected']);
  });

  it.each([
    [true, []],
    [false, ['disconnected']],
  ])('is told from a timeout by a dial, if a write fails first (reachable: %s)', async (isReachable, expected) => {
    const { wire, reasons } = await start('a');
    if (!isReachable) wire.cut('b');
    wire.flows[0]!.end(failure('EPIPE'));
    await run(3000);
    expect(reasons).toEqual(expected);
  });
});

describe('a listener without `timedOut`', () => {
  it.each(['a', 'b'] as const)('is told when a connection is replaced, and %s dials', async (dialer) => {
    const { wire, nodes } = await start(dialer);
    const changes = [watchPeers(nodes.a), watchPeers(nodes.b)];
    wire.flows[0]!.isForgotten = true;
    await run(20_000);
    expect(changes).toEqual(Array(2).fill([true, false, true]));
  });

  it('is told once of a timeout, although a dial then shows that the peer is gone', async () => {
    const { wire, nodes } = await start('a');
    const changes = watchPeers(nodes.a);
    wire.cut('b');
    await run(10_000);
    expect(changes).toEqual([true, false]);
    void nodes.b.close();
    wire.heal();
    await run(3000);
    expect(changes).toEqual([true, false]);
  });
});
