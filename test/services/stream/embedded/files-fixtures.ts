import type { StreamEngine, StreamInfo } from '../../../../src/entries/stream.ts';
import { append, definition, readAll, record, World } from './world.ts';

export const SMALL = { segmentBytes: 300, trailingEntries: 0, maxTrailingEntries: 0 };

export const ids = (from: number, to: number) => Array.from({ length: to - from }, (_, n) => `r${from + n}`);

export async function openClusterStream(members: string[], overrides: Partial<StreamInfo> = {}) {
  const world = await World.open(members, SMALL);
  const { engine } = world.client();
  const stream = await world.run(engine.open(definition('s', overrides)));
  const add = (from: number, to: number, key = 'k') =>
    world.run(
      append(
        engine,
        stream,
        ids(from, to).map((id) => record(id, key)),
      ),
    );
  const read = async (source: StreamEngine = engine) => (await world.run(readAll(source, stream))).map(({ id }) => id);
  return { world, engine, stream, add, read, [Symbol.asyncDispose]: () => world[Symbol.asyncDispose]() };
}
