import { onTestFinished, vi } from 'vitest';
import { memoryStore } from '../../../../src/entries/coordination.js';
import { VirtualClock } from '../../../../src/entries/testing.js';
import { NatsStreamEngine } from '../../../../src/services/stream/nats/engine.js';
import { StreamFixture } from '../../../../src/tools/testing/conformance/stream/fixture.js';
import { FakeJetStream } from './fake-jetstream.js';

/** An error of JetStream, by its number. */
export const answer = (code: number): Error => Object.assign(new Error(`error ${code}`), { code });

/** An engine on a fake of JetStream, with one stream of three partitions. `first` is partition 0 as the server has it. */
export async function opened(definition: Parameters<StreamFixture['open']>[0] = {}, replicas = 1) {
  const clock = new VirtualClock(0, 1.8e12);
  const fake = new FakeJetStream(clock);
  const store = memoryStore({ clock });
  const server = fake.connect();
  const warn = vi.fn();
  const engine = new NatsStreamEngine({ server, store, prefix: 'p', replicas, warn });
  onTestFinished(() => engine.close());
  const bench = new StreamFixture(engine, engine, 's', { clock, timeoutMs: 0, partitions: 3 });
  const stream = await bench.open(definition);
  const { client, manager } = await server.run(undefined, 'failed', async (jetStream) => jetStream);
  const first = [...fake.streams.values()][0]!;
  return { clock, fake, store, server, warn, engine, bench, stream, client, admin: manager.streams, first };
}

/** Runs `action` just before the next call of a method, as another process could. */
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
