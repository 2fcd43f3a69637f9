// One member of scenarios/ids.mjs, or with `url` a client of Redis. Its wall clock is `aheadMs` fast.
import { systemClock } from 'quorate/core';
import { openStreams } from 'quorate/stream/node';
import { connectRedisStreams } from 'quorate/stream/redis';
import { answer, settings, timeoutMs } from './ipc.js';
import { MEMBER, serve } from './member.js';

const { url, aheadMs = 0 } = settings;
const clock = { ...systemClock, wall: () => Date.now() + aheadMs };
// Snapshots are taken only on request, so that the scenario decides which ids are in a snapshot and which in the log.
const options = { ...MEMBER, snapshotEveryEntries: 0, clock, timeoutMs };
const streams = await (url ? connectRedisStreams({ url }) : openStreams(options));
const stream = streams.stream('sales', { versioned: true });
const questions = {
  append: async (ids) => (await stream.append(Array.from(ids, (id) => ({ id, key: 'ann', data: 30 })))).added,
  async records() {
    const records = [];
    for await (const record of stream.read()) records.push(record);
    return records;
  },
  deduplicationWindowMs: async () => (await stream.status()).deduplicationWindowMs,
  snapshot: () => streams.member.node.snapshot(),
  delete: () => stream.delete(),
};
if (url) answer(questions);
else
  serve({
    nodes: { ids: streams.member.node },
    transport: streams.member.transport,
    stop: () => streams.close(),
    questions,
  });
