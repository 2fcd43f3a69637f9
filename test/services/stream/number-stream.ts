import type { ConsumeOptions, StreamEngine } from '../../../src/entries/stream.ts';
import { range } from '../jobs/world.ts';
import { World } from './world.ts';

/** Creates a stream of the numbers below `count`, each keyed by its remainder modulo `keys`. */
export async function numberStream(count: number, keys: number, partitions = 1) {
  const world = new World();
  const stream = world.open().stream<number>('s', { partitions });
  await world.end(stream.status());
  const append = (from: number, until: number) =>
    world.end(stream.append(range(until - from).map((n) => ({ key: `k${(from + n) % keys}`, data: from + n }))));
  for (let from = 0; from < count; from += 1000) await append(from, Math.min(count, from + 1000));
  const seen: number[] = [];
  /** Starts a consumer in a separate simulated process. */
  const consume = (
    work: (n: number, signal: AbortSignal) => unknown = () => {},
    options: ConsumeOptions = {},
    changes: Partial<StreamEngine> = {},
  ) =>
    world
      .open(changes)
      .stream<number>('s')
      .consume('g', async ({ data }, { signal }) => (await work(data, signal), seen.push(data)), options);
  const group = stream.group('g');
  const offset = async () => (await world.end(group.status())).partitions[0]!.offset;
  return { world, stream, group, seen, append, consume, offset, caughtUp: () => world.end(group.untilCaughtUp(), 100) };
}

export const failWhen = (bad: (n: number) => boolean) => (n: number) =>
  bad(n) ? Promise.reject(new Error('a bug')) : null;
