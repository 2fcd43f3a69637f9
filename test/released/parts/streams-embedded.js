// The journal and the segment files of an embedded engine of streams whose process was killed: a snapshot, and entries behind it.
import { join } from 'node:path';
import { openStreams } from 'quorate/stream/node';
import { checkStreams, makeStreams } from './support/streams.js';
import { keep, temporary } from './support/tools.js';

const open = (directory) =>
  openStreams({ id: 'a', members: { a: '127.0.0.1:4121' }, listen: { host: '127.0.0.1', port: 0 }, directory });

export async function make(folder) {
  const live = temporary();
  const streams = await open(live);
  const expected = await makeStreams(streams, () => streams.member.node.snapshot());
  keep(live, join(folder, 'a'));
  return expected;
}

export const check = async (folder, expected) => checkStreams(await open(join(folder, 'a')), expected);
