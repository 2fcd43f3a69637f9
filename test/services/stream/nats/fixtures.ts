import { onTestFinished, vi } from 'vitest';
import { memoryStore } from '../../../../src/entries/coordination.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { NatsStreamEngine } from '../../../../src/services/stream/nats/engine.ts';
import { StreamFixture } from '../../../../src/tools/testing/conformance/stream/fixture.ts';
import { FakeJetStream } from './fake-jetstream.ts';

/** A JetStream API error with the given code. */
export const jetStreamError = (code: number): Error => Object.assign(new Error(`error ${code}`), { code });

/**
 * Opens an engine on a fake JetStream, with one three-partition stream. `first` is the server's view of partition 0.
 */
export async function openFakeEngine(definition: Parameters<StreamFixture['open']>[0] = {}, replicas = 1) {
  const clock = new VirtualClock(0, 1.8e12);
  const fake = new FakeJetStream(clock);
  const store = memoryStore({ clock });
  const server = fake.connect();
  const warn = vi.fn();
  const engine = new NatsStreamEngine({ server, store, prefix: 'p', replicas, warner: { warn, warnOnce: warn } });
  onTestFinished(() => engine.close());
  const bench = new StreamFixture(engine, engine, 's', { clock, timeoutMs: 0, partitions: 3 });
  const stream = await bench.open(definition);
  const { client, manager } = await server.run(undefined, 'failed', async (jetStream) => jetStream);
  const first = [...fake.streams.values()][0]!;
  return { clock, fake, store, server, warn, engine, bench, stream, client, admin: manager.streams, first };
}

/** Runs `action` just before the next call of a method, to simulate a concurrent process. */
export function beforeNext<Name extends string>(
  target: Record<NoInfer<Name>, (...values: never[]) => Promise<unknown>>,
  name: Name,
  action: () => unknown,
): void {
  const method = target[name];
  target[name] = async (...values) => {
    target[name] = method;
    await action();
    return method.apply(target, values);
  };
}
