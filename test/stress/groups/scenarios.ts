/** Measures the useful work of a consumer group in virtual time. */
import { memoryStreams, type Consumer } from 'quorate/stream';
import { describe, expect, it } from 'vitest';
import { Traffic, type Fault } from '../traffic/harness.ts';

export interface Scale {
  /** The mean duration of a handler. */
  readonly handlerMs: number;
  readonly consumers: number;
}

const CONCURRENCY = 4;
/** How long a phase of load lasts, in handler durations. */
const PHASE = 30;
const SETTLE_MS = 5000;

/** A group whose consumers each call their own server. Records are numbered in the order of their appends. */
class SimulatedGroup {
  readonly traffic = new Traffic();
  readonly streams = memoryStreams({ clock: this.traffic.clock, random: this.traffic.random, onError() {} });
  readonly counts = { appended: 0, attempts: 0, handled: 0, outOfOrder: 0 };
  readonly servers;
  readonly consumers: Consumer[];
  readonly #stream;
  readonly #scale: Scale;
  readonly #lastByKey = new Map<unknown, number>();

  constructor(scale: Scale) {
    this.#scale = scale;
    this.#stream = this.streams.stream<number>('orders', { partitions: 2 * scale.consumers });
    this.servers = Array.from({ length: scale.consumers }, () => this.traffic.server({ latencyMs: scale.handlerMs }));
    this.consumers = this.servers.map((_, index) => this.join(index));
  }

  join(index: number): Consumer {
    const { handlerMs } = this.#scale;
    return this.#stream.consume(
      'mail',
      async ({ key, data }, { signal }) => {
        this.counts.attempts++;
        await this.servers[index]!.call(signal);
        if (data <= (this.#lastByKey.get(key) ?? -1)) this.counts.outOfOrder++;
        else this.counts.handled++;
        this.#lastByKey.set(key, data);
      },
      { concurrency: CONCURRENCY, timeoutMs: 20 * handlerMs, maxAttempts: 150, drainMs: Math.max(8000, 4 * handlerMs) },
    );
  }

  /** Appends at `load` times the group's capacity, and returns the fraction of the capacity that did useful work. */
  async offer(load: number): Promise<number> {
    const [{ handlerMs, consumers }, { counts }] = [this.#scale, this];
    const [slots, before] = [consumers * CONCURRENCY, counts.handled];
    const length = Math.ceil(load) ** 2; // batches make overload cheap to simulate
    const next = () => ({ key: `customer-${counts.appended % (20 * slots)}`, data: counts.appended++ });
    await this.traffic.offer(
      { perSecond: (load * slots * 1000) / handlerMs / length, durationMs: PHASE * handlerMs },
      () => this.#stream.append(Array.from({ length }, next)),
    );
    return (counts.handled - before) / (slots * PHASE);
  }

  async expectCaughtUpIn(ms: number): Promise<void> {
    await this.traffic.clock.run(ms);
    expect(this.counts).toMatchObject({ handled: this.counts.appended, outOfOrder: 0 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.streams.close(), this.traffic.clock.run(10_000 + 4 * this.#scale.handlerMs)]);
  }
}

export function groupSuite(scales: readonly Scale[], faults: readonly Fault[]): void {
  describe.each(scales)('a group of $consumers consumers with handlers of $handlerMs ms', (scale) => {
    const phaseMs = PHASE * scale.handlerMs;
    async function open(): Promise<SimulatedGroup> {
      const group = new SimulatedGroup(scale);
      await group.traffic.clock.run(SETTLE_MS);
      return group;
    }

    it.each([0.2, 0.7])(
      'handles each record once, and uses every consumer, when the load is %d times its capacity',
      async (load) => {
        await using group = await open();
        await group.offer(load);
        await group.expectCaughtUpIn(phaseMs / 3);
        expect(group.counts.attempts).toBe(group.counts.appended);
        for (const { received } of group.servers)
          expect(received).toBeGreaterThan(group.counts.appended / scale.consumers / 3);
      },
    );

    it.each([2, 10])('uses most of its capacity when records arrive %d times as fast', async (load) => {
      await using group = await open();
      expect(await group.offer(load)).toBeGreaterThan(0.7);
    });

    it.each(faults)("continues under the fault '%s' of one consumer's server, and then catches up", async (fault) => {
      await using group = await open();
      group.servers[0]!.fault = fault;
      expect(await group.offer(0.5)).toBeGreaterThan(0.7 * 0.5 * (1 - 1 / scale.consumers));
      group.servers[0]!.fault = null;
      await group.expectCaughtUpIn(60_000 + 2 * phaseMs);
      const repeatsPerRecord = (group.counts.attempts / group.counts.appended - 1) * scale.consumers;
      expect(repeatsPerRecord).toBeLessThan(3 + phaseMs / 30_000);
    });

    it('continues without repeats while one consumer keeps restarting', async () => {
      await using group = await open();
      let useful = 0;
      for (let restart = 0; restart < 3; restart++) {
        void group.consumers[0]!.close();
        group.consumers[0] = group.join(0);
        useful += (await group.offer(0.5)) / 3;
      }
      expect(useful).toBeGreaterThan(0.7 * 0.5 * (1 - 1 / scale.consumers));
      await group.expectCaughtUpIn(SETTLE_MS + phaseMs);
    });
  });
}
