// The journal and segment files of a killed embedded stream engine: a snapshot followed by log entries.
import { join } from 'node:path';
import { openStreams } from 'quorate/stream/node';
import { checkStreams, makeStreams } from './support/streams.js';
import { keep, temporary } from './support/tools.js';

export const open = (directory, options) =>
  openStreams({
    id: 'a',
    members: { a: '127.0.0.1:4121' },
    listen: { host: '127.0.0.1', port: 0 },
    directory,
    ...options,
  });

export async function make(folder, options) {
  const live = temporary();
  const streams = await open(live, options);
  const expected = await makeStreams(streams, () => streams.member.node.snapshot());
  keep(live, join(folder, 'a'));
  return expected;
}

export const check = async (folder, expected, options) =>
  checkStreams(await open(join(folder, 'a'), options), expected);
