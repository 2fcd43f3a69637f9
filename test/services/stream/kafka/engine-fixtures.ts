import { expect, it } from 'vitest';
import { sleep, sleepInBackground } from '../../../../src/core/waiting/index.ts';
import type { Assignment } from '../../../../src/entries/stream.ts';
import { kafkaStreams } from '../../../../src/entries/stream/kafka.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { addCodecs } from '../../../../src/services/stream/kafka/codecs.ts';
import { drive } from '../../jobs/drive.ts';
import { FakeKafka, protocolError } from './fake-kafka.ts';

class World {
  readonly clock = new VirtualClock(0, 1.8e12);
  readonly kafka = new FakeKafka(this.clock);
  readonly errors: unknown[] = [];
  readonly warnings: string[] = [];
  readonly opened: AsyncDisposable[] = [];
  readonly streams = this.open();
  readonly orders = this.streams.stream<unknown>('orders');

  /** Opens another `Streams` instance, to simulate a second process. */
  open(options = {}) {
    const { kafka, clock } = this;
    const streams = kafkaStreams({
      kafka,
      clock,
      onError: (error) => void this.errors.push(error),
      log: (_level, message) => void this.warnings.push(message),
      ...options,
    });
    this.opened.push(streams);
    return streams;
  }

  wait(ms = 1000): Promise<void> {
    return sleep(this.clock, ms);
  }

  append(...all: readonly unknown[]) {
    return this.orders.append(all.map((data) => ({ data })));
  }

  failOnce(call: string, error: Error): void {
    this.kafka.instead.set(call, () => Promise.reject(error));
  }

  /** Makes the next heartbeat find the group rebalancing, and waits for that heartbeat. */
  async rebalance(): Promise<void> {
    const heard = Promise.withResolvers<void>();
    this.kafka.instead.set(
      'heartbeat',
      () => (heard.resolve(), Promise.reject(protocolError('REBALANCE_IN_PROGRESS'))),
    );
    await heard.promise;
    await this.wait(1);
  }

  /** Joins a second member from another process, whose runs end when they are released. */
  async otherMember(): Promise<{ close(): Promise<void> }> {
    const run = ({ releasing }: Assignment): Promise<void> => sleepInBackground(this.clock, Infinity, releasing);
    const member = { id: 'other', ttlMs: 6000, drainMs: 100, report() {}, run };
    const membership = await this.open().engine.groups.join(await this.orders.status(), 'g', member);
    await this.wait(2000);
    return membership;
  }

  /** Joins a group member that holds each assignment until `finish()` is called. */
  async member() {
    const { engine } = this.streams;
    await this.append(1, 2, 3);
    const runs: (Assignment & { finish(): void })[] = [];
    const run = (assignment: Assignment): Promise<void> => {
      const { promise, resolve } = Promise.withResolvers<void>();
      runs.push({ ...assignment, finish: resolve });
      return promise;
    };
    const report = (error: unknown): void => void this.errors.push(error);
    await engine.groups.join(await this.orders.status(), 'g', { id: 'me', ttlMs: 6000, drainMs: 100, report, run });
    await this.wait();
    return { runs, first: runs[0]! };
  }
}

export function test(name: string, run: (world: World) => Promise<void>): void {
  it(name, async () => {
    await addCodecs(); // loads a module, which virtual time does not wait for
    const world = new World();
    const closed = run(world).finally(() => Promise.all(world.opened.map(async (one) => one[Symbol.asyncDispose]())));
    await drive(world.clock, closed, 50);
    expect(world.kafka.connections).toBe(0);
  });
}
