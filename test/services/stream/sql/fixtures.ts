import { onTestFinished } from 'vitest';
import type { Database } from '../../../../src/entries/sql.ts';
import type { Stream, StreamOptions } from '../../../../src/entries/stream.ts';
import { sqlStreams } from '../../../../src/entries/stream/sql.ts';

export { begin, intercepted } from '../../jobs/sql/fixtures.ts';

let streamCount = 0;

export const newName = (): string => `s${streamCount++}`;

/** Opens a stream handle as a separate process would, until the test ends. The stream may not exist yet. */
export async function streamOn(database: Database, name = newName(), options: StreamOptions = {}) {
  const streams = sqlStreams({ database, pollMs: 50, onError: () => {} });
  onTestFinished(() => streams.close());
  await streams.createTables();
  return streams.stream<string>(name, options);
}

/** The data of all records that a stream has now. */
export async function dataOf(stream: Stream<string>): Promise<string[]> {
  const all: string[] = [];
  for await (const { data } of stream.read({ follow: false })) all.push(data);
  return all;
}
