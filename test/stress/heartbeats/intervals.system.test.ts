import { describe, expect, it } from 'vitest';
import type { Clock } from '../../../src/entries/core.ts';
import { Bertier, ChenNfdE, LogisticPhi } from '../../../src/entries/detector.ts';
import { Heartbeats, type HeartbeatsOptions } from '../../../src/entries/detector/heartbeats.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';

type Options = Partial<HeartbeatsOptions>;

/** The clock of a process that can be paused. */
class ProcessClock implements Clock {
  readonly #clock: VirtualClock;
  #resumesAt = 0;
  #lostMs = 0;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  now = (): number => this.#clock.now() - this.#lostMs;
  wall = (): number => this.#clock.wall();

  after(ms: number, callback: () => void): () => void {
    const fire = (): void => {
      const waitMs = this.#resumesAt - this.#clock.now();
      if (waitMs > 0) cancel = this.#clock.after(waitMs, fire);
      else callback();
    };
    let cancel = this.#clock.after(ms, fire);
    return () => cancel();
  }

  /** Holds back timers. The clock of a suspended machine also stands still. */
  pause(ms: number, kind: 'blocked' | 'suspended'): Promise<void> {
    this.#resumesAt = this.#clock.now() + ms;
    if (kind === 'suspended') this.#lostMs += ms;
    return this.#clock.run(ms);
  }
}

/** A monitor and a worker on one network. */
class Pair {
  readonly clock = new VirtualClock();
  readonly monitorClock = new ProcessClock(this.clock);
  readonly workerClock = new ProcessClock(this.clock);
  readonly events: string[] = [];
  readonly network: MemoryNetwork;
  readonly monitor: Heartbeats;
  isReading = true;
  readonly #transport: HeartbeatsOptions['transport'];
  readonly #intervalMs: number;
  #starts = 0;

  constructor(intervalMs: number, options: Options = {}, bytesPerSecond = Infinity) {
    this.#intervalMs = intervalMs;
    this.network = new MemoryNetwork({ clock: this.clock, latencyMs: 1, bytesPerSecond });
    const transport = this.network.transport('monitor');
    transport.channel('data').listen({ message: () => {} });
    const channel = transport.channel('heartbeats');
    const listen = channel.listen.bind(channel);
    channel.listen = (listener) =>
      listen({ ...listener, message: (from, message) => void (this.isReading && listener.message(from, message)) });
    this.#transport = this.network.transport('worker');
    const gpid = '127.0.0.1:0:1:1';
    this.monitor = new Heartbeats({ transport, gpid, clock: this.monitorClock, watchAll: true, ...options });
    for (const name of ['trusted', 'suspected', 'restarted'] as const)
      this.monitor.on(name, () => this.events.push(name));
  }

  start(options: Options = {}): Heartbeats {
    const gpid = `127.0.0.1:0:${++this.#starts}:2`;
    const worker = new Heartbeats({
      transport: this.#transport,
      gpid,
      clock: this.workerClock,
      intervalMs: this.#intervalMs,
      ...options,
    });
    worker.beatTo('monitor');
    return worker;
  }

  sendData(messages: number): void {
    for (let i = 0; i < messages; i++) this.#transport.channel('data').send('monitor', new Uint8Array(5000));
  }

  /** Runs for a number of the worker's intervals, and returns the new events. */
  async run(intervals: number): Promise<string[]> {
    await this.clock.run(intervals * this.#intervalMs + 5);
    return this.events.splice(0);
  }
}

describe.each([100, 1000, 60_000, 3_600_000])('a default monitor of a sender with an interval of %i ms', (ms) => {
  it('suspects it only after five silent intervals', async () => {
    const pair = new Pair(ms);
    const worker = pair.start();
    expect(await pair.run(2)).toEqual(['trusted']);
    await worker.close();
    expect([await pair.run(4.7), await pair.run(0.5)]).toEqual([[], ['suspected']]);
  });

  it('sees its start, restart and reconnection at once', async () => {
    const pair = new Pair(ms);
    const worker = pair.start();
    expect(await pair.run(0)).toEqual(['trusted']);
    await worker.close();
    pair.start();
    expect(await pair.run(0)).toEqual(['restarted']);
    pair.network.disconnect('worker', 'monitor');
    expect(await pair.run(0.1)).toEqual(['suspected']);
    pair.network.connect('worker', 'monitor');
    expect(await pair.run(0)).toEqual(['trusted']);
    expect(pair.monitor.peer('worker')).toMatchObject({ lost: 0 });
  });

  it('trusts the sender when `watch` is called between two heartbeats', async () => {
    const pair = new Pair(ms, { watchAll: false });
    pair.start();
    await pair.run(0.5);
    pair.monitor.watch('worker');
    expect(await pair.run(1)).toEqual(['trusted']);
  });

  it('accepts the heartbeats that follow a short pause of the sender', async () => {
    const pair = new Pair(ms);
    pair.start();
    await pair.run(0);
    await pair.workerClock.pause(1.7 * ms, 'blocked');
    expect([await pair.run(0.5), pair.monitor.peer('worker')?.lastSequence]).toEqual([[], 2]);
  });

  it.each([
    [5.2, 'blocked'],
    [8, 'blocked'],
    [700, 'suspended'],
  ] as const)(
    'does not suspect the sender after %d intervals in which the monitor itself was %s',
    async (intervals, kind) => {
      const pair = new Pair(ms);
      pair.start();
      await pair.run(1);
      pair.isReading = false;
      await pair.monitorClock.pause(intervals * ms, kind);
      pair.isReading = true;
      expect(await pair.run(ms > 60_000 ? 1 : 6)).toEqual([]); // the monitor wakes every second, so hours are costly
    },
  );
});

describe.each<[string, Options]>([
  ['the default detector', {}],
  ['ChenNfdE', { detector: (_peer, intervalMs) => new ChenNfdE({ intervalMs }) }],
  ['Bertier', { detector: (_peer, intervalMs) => new Bertier({ intervalMs }) }],
  ['LogisticPhi', { detector: (_peer, intervalMs) => new LogisticPhi({ intervalMs }) }],
])('a monitor with %s', (_name, options) => {
  it.each([7000, 600_000])('trusts a sender that was suspended for %i ms, and soon detects its crash', async (ms) => {
    const pair = new Pair(1000, options);
    const worker = pair.start();
    await pair.run(50);
    await pair.workerClock.pause(ms, 'suspended');
    expect([await pair.run(2), await pair.run(10)]).toEqual([['suspected', 'trusted'], []]);
    await worker.close();
    expect(await pair.run(6)).toEqual(['suspected']);
  });
});

describe.each([100, 1000, 60_000])('a sender with an interval of %i ms that also sends data', (ms) => {
  it('is trusted while its heartbeats wait behind the data', async () => {
    const pair = new Pair(ms, {}, 1e7 / ms);
    pair.start();
    await pair.run(2);
    pair.sendData(60); // takes 30 intervals
    expect(await pair.run(40)).toEqual([]);
  });

  it.each(['close', 'stopBeatingTo', 'a lack of progress'])('is suspected after %s', async (cause) => {
    const pair = new Pair(ms);
    const worker = pair.start(cause === 'a lack of progress' ? { progressTimeoutMs: 2.5 * ms } : {});
    await pair.run(2);
    if (cause === 'close') await worker.close();
    if (cause === 'stopBeatingTo') worker.stopBeatingTo('monitor');
    for (let i = 0; i < 11; i++) {
      pair.sendData(1);
      await pair.clock.run(ms / 2);
    }
    expect(pair.events).toEqual(['suspected']);
  });
});

it('a monitor with a long interval suspects a fast sender on time', async () => {
  const pair = new Pair(100, { intervalMs: 3_600_000 });
  const worker = pair.start();
  await pair.run(2);
  await worker.close();
  expect(await pair.run(5.5)).toEqual(['suspected']);
});

it('a sender withholds no heartbeat while every gap in its progress is within `progressTimeoutMs`', async () => {
  const pair = new Pair(1000);
  const worker = pair.start({ progressTimeoutMs: 60_000 });
  for (const seconds of [6, 59, 1, 59]) {
    worker.progress();
    await pair.run(seconds);
  }
  expect(worker.status().withheld).toBe(0);
});
