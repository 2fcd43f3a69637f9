// The metrics of jobs, streams and shards have the names and types that alerts and dashboards ask for.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { memoryStore } from 'quorate/coordination';
import { memoryJobs } from 'quorate/jobs/embedded';
import { consumerMetrics, jobMetrics, Metrics, shardMetrics, streamMetrics, workerMetrics } from 'quorate/metrics';
import { openShards } from 'quorate/shards';
import { memoryStreams } from 'quorate/stream';
import { done, until } from '../../../program-support/tools.js';

const jobs = memoryJobs();
const streams = memoryStreams();
const store = memoryStore();
const shards = await openShards(store, { name: 'rooms', count: 3 });
const worker = jobs.queue('mails').work(() => {});
const consumer = streams.stream('orders').consume('mail', () => {});
await jobs.queue('mails').result((await jobs.queue('mails').add(1)).id);
await streams.stream('orders').append({ data: 1 });
await consumer.group.untilCaughtUp();

const metrics = new Metrics({ onError: assert.ifError });
const counted = [jobMetrics(jobs), streamMetrics(streams)];
for (const one of [...counted, workerMetrics(worker), consumerMetrics(consumer), shardMetrics(shards)])
  metrics.add(one);
await until('the engines are counted', () => counted.every((one) => one.read() !== null));
const { body } = metrics.render();
const types = readFileSync(new URL('metric-names.txt', import.meta.url), 'utf8')
  .trim()
  .split('\n');
assert.deepEqual(
  types.filter((type) => !body.includes(`# TYPE ${type}\n`)),
  [],
  'no metric is gone',
);
for (const part of [jobs, streams, shards, store]) await part.close();
done();
