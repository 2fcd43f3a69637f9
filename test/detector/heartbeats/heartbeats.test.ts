import { describe, expect, it, onTestFinished } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import type { NodeId, Transport } from '../../../src/entries/core.ts';
import { FixedTimeout } from '../../../src/entries/detector.ts';
import { Heartbeats, type HeartbeatsEvents, type HeartbeatsOptions } from '../../../src/entries/detector/heartbeats.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { CountingClock } from '../../host/driver/counting-clock.ts';
import { uncaughtDuring } from '../../raft/node-cluster.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { gpidOf, runOf } from './any-message.ts';

type RecordedEvent = readonly [name: string, value: unknown];

interface Member {
  readonly heartbeats: Heartbeats;
  readonly transport: Transport;
  /** Every event, oldest first. `takeEvents` empties the list. */
  readonly heard: RecordedEvent[];
}

/** Processes on one network and one virtual clock. */
class Processes {
  readonly clock = new VirtualClock(1000);
  readonly timers = new CountingClock(this.clock);
  readonly network = new MemoryNetwork({ latencyMs: 1, clock: this.clock, codec: messagePackCodec() });

  start(id: NodeId, run = 1, options: Partial<HeartbeatsOptions> = {}): Member {
    const transport = this.network.transport(id);
    const gpid = gpidOf(id.charCodeAt(0) - 'a'.charCodeAt(0) + 1, run);
    const heartbeats = new Heartbeats({ gpid, transport, clock: this.timers, ...options });
    const heard: RecordedEvent[] = [];
    const names: (keyof HeartbeatsEvents)[] = ['trusted', 'suspected', 'restarted', 'stopped', 'paused', 'error'];
    for (const name of names) heartbeats.on(name, (value: unknown) => heard.push([name, value]));
    onTestFinished(() => heartbeats.close());
    return { heartbeats, transport, heard };
  }

  run(ms: number): Promise<void> {
    return this.clock.run(ms);
  }
}

const takeEvents = ({ heard }: Member): string[] =>
  heard.splice(0).map(([name, value]) => `${name} ${(value as { peer?: string }).peer ?? ''}`.trim());

async function pair(options: Partial<HeartbeatsOptions> = {}): Promise<{ processes: Processes; a: Member; b: Member }> {
  const processes = new Processes();
  const a = processes.start('a', 1, options);
  const b = processes.start('b', 1);
  a.heartbeats.watch('b');
  b.heartbeats.beatTo('a');
  await processes.run(1500);
  expect(takeEvents(a)).toEqual(['trusted b']);
  return { processes, a, b };
}

describe('Heartbeats over a transport', () => {
  it('exchanges heartbeats in both directions, and reports the status of each peer', async () => {
    const { processes, a, b } = await pair();
    a.heartbeats.beatTo('b');
    b.heartbeats.watch('a');
    b.heartbeats.report({ load: 0.5, metadata: { zone: 'x' } });
    await processes.run(60_000);
    expect(takeEvents(b)).toEqual(['trusted a']);
    expect(takeEvents(a)).toEqual([]);
    const [peer] = a.heartbeats.peers();
    expect(peer).toEqual(a.heartbeats.peer('b'));
    expect(peer).toMatchObject({ id: 'b', condition: 'trusted', run: runOf(2, 1), load: 0.5, metadata: { zone: 'x' } });
    expect(peer).toMatchObject({ lost: 0, heartbeats: 62, lastSequence: 61, intervalMs: 1000, threshold: 1 });
    expect(a.heartbeats.peer('x')).toBeUndefined();
    expect(a.heartbeats.status()).toMatchObject({ sent: 62, received: 63, malformed: 0, dropped: 0, pauses: 0 });
  });

  it('suspects a disconnected peer immediately, and a silent peer after its timeout', async () => {
    const { processes, a, b } = await pair();
    processes.network.disconnect('a', 'b');
    await processes.run(1);
    expect(a.heard).toEqual([
      ['suspected', { type: 'suspected', peer: 'b', run: runOf(2, 1), reason: 'disconnected' }],
    ]);
    a.heard.length = 0;
    await processes.run(5000);
    expect(b.heartbeats.status().dropped).toBe(5);
    processes.network.connect('a', 'b');
    await processes.run(1000);
    expect(takeEvents(a)).toEqual(['trusted b']);
    b.heartbeats.stopBeatingTo('a');
    await processes.run(6000);
    expect(a.heard).toMatchObject([['suspected', { peer: 'b', reason: 'silence' }]]);
    a.heartbeats.unwatch('b');
    await processes.run(1);
    expect(a.heartbeats.peers()).toEqual([]);
  });

  it('emits `restarted` when a peer comes back with a new gpid', async () => {
    const { processes, a, b } = await pair();
    await b.heartbeats.close();
    await b.transport.close();
    const again = processes.start('b', 2);
    again.heartbeats.beatTo('a');
    await processes.run(2000);
    expect(a.heard).toMatchObject([
      ['suspected', { peer: 'b', reason: 'disconnected' }],
      ['restarted', { peer: 'b', run: runOf(2, 2), previous: runOf(2, 1) }],
      ['trusted', { peer: 'b', run: runOf(2, 2) }],
    ]);
  });

  it.each(['stop', 'close'] as const)(
    'after a peer calls `%s`, trusts its replacement with the same process id on the first heartbeat',
    async (end) => {
      const { processes, a, b } = await pair();
      let current = b;
      for (const intervalMs of [1000, 200, 3000]) {
        await processes.run(30_000);
        await Promise.all([current.heartbeats[end](), processes.run(10)]);
        await current.heartbeats.close();
        await current.transport.close();
        current = processes.start('b', 1, { intervalMs });
        current.heartbeats.beatTo('a');
        await processes.run(10);
        expect(a.heartbeats.peer('b')).toMatchObject({ condition: 'trusted', intervalMs, heartbeats: 1 });
      }
    },
  );

  it('emits `stopped`, not `suspected`, for a peer that stops gracefully', async () => {
    const { processes, a, b } = await pair();
    const stopped = b.heartbeats.stop();
    await processes.run(1);
    await stopped;
    await b.heartbeats.close();
    await processes.run(1);
    await b.transport.close();
    await processes.run(60_000);
    expect(a.heard).toEqual([['stopped', { type: 'stopped', peer: 'b', run: runOf(2, 1) }]]);
    await b.heartbeats.stop();
  });

  it('suspects no peers when its own connections close after `stop`', async () => {
    const { processes, a, b } = await pair();
    a.heartbeats.beatTo('b');
    b.heartbeats.watch('a');
    await processes.run(1000);
    b.heard.length = 0;
    const stopped = b.heartbeats.stop();
    await processes.run(1);
    await stopped;
    await b.transport.close();
    await processes.run(60_000);
    expect(b.heard).toEqual([]);
    await b.heartbeats.close();
  });

  it('withholds heartbeats when `progress` is not called within `progressTimeoutMs`', async () => {
    const processes = new Processes();
    const a = processes.start('a');
    const b = processes.start('b', 1, { progressTimeoutMs: 1600 });
    a.heartbeats.watch('b');
    b.heartbeats.beatTo('a');
    for (let i = 0; i < 100; i++) {
      b.heartbeats.progress();
      await processes.run(100);
    }
    expect(takeEvents(a)).toEqual(['trusted b']);
    expect(b.heartbeats.status().withheld).toBe(0);
    await processes.run(10_000);
    expect(takeEvents(a)).toEqual(['suspected b']);
    expect(b.heartbeats.status().withheld).toBeGreaterThan(5);
    b.heartbeats.progress();
    await processes.run(1500);
    expect(takeEvents(a)).toEqual(['trusted b']);
  });

  it('emits `paused` when the local process was paused', async () => {
    const { processes, a } = await pair();
    processes.clock.advance(0);
    const frozen = processes.clock.now() + 30_000;
    Object.defineProperty(processes.timers, 'now', { value: () => Math.max(frozen, processes.clock.now()) });
    await processes.run(1);
    a.heartbeats.watch('c'); // wakes the monitor
    await processes.run(1);
    expect(takeEvents(a)).toEqual(['paused']);
    expect(a.heartbeats.status().pauses).toBe(1);
  });

  it('drops and counts malformed messages', async () => {
    const { processes, a, b } = await pair();
    await b.heartbeats.close();
    const channel = b.transport.channel('heartbeats');
    for (const message of [null, 'x', { type: 'beat' }, { type: 'beat', run: 'x', sequence: -1 }])
      channel.send('a', message);
    channel.send('a', { type: 'beat', run: 'no gpid', sequence: 1, sentAt: 0, intervalMs: 1000 });
    await processes.run(1);
    expect(a.heartbeats.status()).toMatchObject({ malformed: 4, badRuns: 1 });
  });

  it('shares a transport with an instance that has a different `channelName`', async () => {
    const processes = new Processes();
    const [a, b] = [processes.start('a', 1, { channelName: 'one' }), processes.start('b', 1, { channelName: 'one' })];
    const options = { clock: processes.timers, channelName: 'two' };
    const [a2, b2] = [
      new Heartbeats({ ...options, transport: a.transport, gpid: gpidOf(1, 1), watchAll: true }),
      new Heartbeats({ ...options, transport: b.transport, gpid: gpidOf(2, 1) }),
    ];
    onTestFinished(async () => {
      await a2.close();
      await b2.close();
    });
    b2.beatTo('a');
    await processes.run(1500);
    expect(a2.peers()).toHaveLength(1);
    expect(a.heartbeats.peers()).toEqual([]);
    expect(() => new Heartbeats({ ...options, transport: a.transport, gpid: gpidOf(1, 1) })).toThrow('channel two');
    expect(b.heard).toEqual([]);
  });

  it('emits `error` for a peer beyond `maxPeers`', async () => {
    const { processes, a } = await pair({ maxPeers: 1 });
    a.heartbeats.watch('c');
    await processes.run(1);
    expect(a.heard.find(([name]) => name === 'error')![1]).toMatchObject({ code: 'overloaded' });
  });
});

describe('the Heartbeats lifecycle', () => {
  it('closes idempotently through `close` or disposal, and leaves no timers', async () => {
    const { processes, a, b } = await pair();
    await a.heartbeats.close();
    await a.heartbeats.close();
    await b.heartbeats[Symbol.asyncDispose]();
    expect(processes.timers.armed).toBe(0);
    expect(() => a.heartbeats.watch('c')).toThrow('this Heartbeats object is closed');
    expect(() => a.heartbeats.beatTo('c')).toThrow('closed');
    expect(() => a.heartbeats.report({ load: 1 })).toThrow('closed');
    a.heartbeats.progress();
    a.heartbeats.unwatch('b');
    a.heartbeats.stopBeatingTo('b');
    expect(a.heartbeats.peer('b')).toMatchObject({ condition: 'trusted' });
    await processes.run(60_000);
    expect([a.heard, b.heard]).toEqual([[], []]);
  });

  it('frees its channel for a new instance on close', async () => {
    const { processes, a } = await pair();
    await a.heartbeats.close();
    const next = new Heartbeats({ transport: a.transport, gpid: gpidOf(1, 1), clock: processes.timers });
    next.watch('b');
    await processes.run(2000);
    expect(next.peer('b')).toMatchObject({ condition: 'trusted' });
    await next.close();
  });

  it('resolves a pending `stop` on close', async () => {
    const { b } = await pair();
    const stopped = b.heartbeats.stop();
    await b.heartbeats.close();
    await stopped;
  });

  it('arms no timer while there is nothing to do', async () => {
    const processes = new Processes();
    const a = processes.start('a');
    await processes.run(10_000);
    a.heartbeats.watch('b');
    await processes.run(1);
    expect(processes.timers.armed).toBeGreaterThan(0);
    a.heartbeats.unwatch('b');
    await processes.run(10_000);
    const { total } = processes.timers;
    await processes.run(60_000);
    expect(processes.timers).toMatchObject({ armed: 0, total });
  });

  it('emits `error` and closes when the detector factory throws', async () => {
    const detector = (peer: string): FixedTimeout => {
      if (peer === 'c') throw new Error('no detector for c');
      return new FixedTimeout();
    };
    const { processes, a } = await pair({ detector });
    processes.start('c').heartbeats.beatTo('a');
    a.heartbeats.watch('c');
    await processes.run(2000);
    expect(a.heard).toMatchObject([['error', { code: 'heartbeats-failed', cause: { message: 'no detector for c' } }]]);
    expect(() => a.heartbeats.watch('d')).toThrow('closed');
  });

  it('reports a failure in `status` and as an uncaught error when there is no listener', async () => {
    const { clock, network } = new Processes();
    const detector = (() => undefined) as never;
    const watching = new Heartbeats({ gpid: gpidOf(1, 1), transport: network.transport('a'), clock, detector });
    const beating = new Heartbeats({ gpid: gpidOf(2, 1), transport: network.transport('b'), clock });
    onTestFinished(() => beating.close());
    const errors = await uncaughtDuring(async () => {
      watching.watch('b');
      beating.beatTo('a');
      await clock.run(2000);
    });
    const { failed } = watching.status();
    expect(failed?.message).toContain('the result of detector() is undefined; it must be a failure detector');
    expect(errors).toEqual([failed]);
  });

  it('ignores its own id in `watch` and `beatTo`', async () => {
    const { processes, a } = await pair();
    for (const peer of ['a', 'b']) {
      a.heartbeats.watch(peer);
      a.heartbeats.beatTo(peer);
    }
    await processes.run(60_000);
    expect([takeEvents(a), a.heartbeats.peers().length]).toEqual([[], 1]);
  });

  it('rejects invalid arguments synchronously', async () => {
    const { a, b } = await pair();
    expect(() => a.heartbeats.watch('no id')).toThrow('peer is "no id"');
    expect(() => a.heartbeats.beatTo('')).toThrow('peer is ""');
    expect(() => b.heartbeats.report({ load: Infinity })).toThrow('load is Infinity');
    expect(() => b.heartbeats.report({ metadata: { a: 1 } as never })).toThrow('metadata.a is 1');
    expect(() => new Heartbeats({ transport: a.transport, gpid: gpidOf(1, 1), intervalMs: 0 })).toThrow('intervalMs');
  });

  it('keeps running when a listener throws, and raises the error as uncaught', async () => {
    const { processes, a, b } = await pair();
    const uncaught: unknown[] = [];
    const listeners = process.listeners('uncaughtException');
    process.removeAllListeners('uncaughtException');
    process.on('uncaughtException', (error) => uncaught.push(error));
    onTestFinished(() => {
      process.removeAllListeners('uncaughtException');
      for (const listener of listeners) process.on('uncaughtException', listener);
    });
    a.heartbeats.once('stopped', () => {
      throw new Error('mine');
    });
    void b.heartbeats.stop();
    await processes.run(2000);
    await new Promise((resolve) => setImmediate(resolve));
    expect(uncaught).toMatchObject([{ message: 'mine' }]);
    expect(a.heartbeats.peer('b')).toMatchObject({ condition: 'stopped' });
  });
});

describe('reporting by Heartbeats', () => {
  const detector = (): never => {
    throw new Error('no detector');
  };

  it.each(['failed', 'error'] as const)(
    'a failure is not thrown as uncaught when the only listener is for `%s`',
    async (event) => {
      const processes = new Processes();
      const { heartbeats } = processes.start('a', 1, { detector });
      const heard: unknown[] = [];
      heartbeats.removeAllListeners().on(event, (error) => heard.push(error));
      const uncaught = await uncaughtDuring(async () => {
        heartbeats.watch('b');
        processes.start('b').heartbeats.beatTo('a');
        await processes.run(2000);
      });
      expect([heard, uncaught]).toMatchObject([[{ code: 'heartbeats-failed' }], []]);
    },
  );

  it('the `log` option receives each event with its fields', async () => {
    const lines: unknown[] = [];
    const { processes, b } = await pair({ log: (...line) => lines.push(line) });
    await b.heartbeats.close();
    await processes.run(10_000);
    expect(lines).toMatchObject([
      ['info', 'peer trusted', { peer: 'b' }],
      ['warn', 'peer suspected', { peer: 'b', reason: 'silence' }],
    ]);
  });

  it('no process warning is emitted when there is an `error` listener', async () => {
    const [warnings, { clock, network }] = [catchWarnings(), new Processes()];
    await using heartbeats = new Heartbeats({
      gpid: gpidOf(1, 1),
      transport: network.transport('a'),
      clock,
      maxPeers: 1,
    });
    const heard: unknown[] = [];
    heartbeats.on('error', (error) => heard.push(error)).on('failed', (error) => heard.push(error));
    for (const peer of ['b', 'c']) heartbeats.watch(peer);
    await clock.run(1);
    expect([heard, warnings]).toMatchObject([[{ code: 'overloaded' }], []]);
  });

  it('a peer sees the most recently reported load and metadata', async () => {
    const { processes, a, b } = await pair();
    const seen: unknown[] = [];
    for (const report of [{ load: 1 }, { metadata: { zone: 'x' } }, { load: null }, { metadata: null }]) {
      b.heartbeats.report(report);
      await processes.run(1000);
      const { load, metadata } = a.heartbeats.peer('b')!;
      seen.push([load ?? null, metadata?.['zone'] ?? null]);
    }
    expect(seen).toEqual([
      [1, null],
      [1, 'x'],
      [null, 'x'],
      [null, null],
    ]);
  });
});
