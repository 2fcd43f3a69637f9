// More than 1,000 embedded streams, counting dead-letter streams. Those beyond 1,000 are created by a different log
// entry.
import { join } from 'node:path';
import { open } from './streams-embedded.js';
import { checkBytes, checkStreams, makeBytes, makeStreams } from './support/streams.js';
import { keep, same, temporary } from './support/tools.js';

export async function make(folder) {
  const live = temporary();
  const streams = await open(live);
  const first = await makeStreams(streams); // two streams and a dead-letter stream
  await Promise.all(Array.from({ length: 997 }, (_, n) => streams.stream(`s${n}`, { partitions: 1 }).status()));
  await streams.member.node.snapshot();
  const last = await makeBytes(streams);
  keep(live, join(folder, 'a'));
  return { first, last, count: (await streams.streams()).length };
}

export async function check(folder, { first, last, count }) {
  const streams = await open(join(folder, 'a'));
  same((await streams.streams()).length, count, 'the number of streams');
  await checkStreams(streams, first);
  await checkBytes(streams, last);
}
