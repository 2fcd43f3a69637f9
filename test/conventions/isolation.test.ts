import { expect, it, onTestFinished } from 'vitest';
import { QuorateError } from '../../src/entries/core.ts';
import { memoryJobs } from '../../src/entries/jobs/embedded.ts';
import { Aggregate, upcasting, type StreamEngine } from '../../src/entries/stream.ts';
import { unavailable, never } from '../services/jobs/world.ts';
import { World } from '../services/stream/world.ts';
import { LARGE, MemoryCalls } from '../traffic/rpc/grpc/memory-calls.ts';

/** Opens a service in which `bad` fails or hangs. Returns a function that does some work for `bad` or for `good`. */
type FaultScenario = (world: World, done: (name: string) => unknown) => (name: string) => Promise<unknown>;

const partitionOf = (key: string): number => Number(key === 'bad');
const fail = (): Promise<never> => Promise.reject(unavailable('failed'));

/**
 * Runs aggregate commands, and routes appends for the partition of `bad` to `faultyAppend`. Plain appends would not do,
 * because they keep their order.
 */
const aggregateCommands =
  (faultyAppend: StreamEngine['append']): FaultScenario =>
  (world, done) => {
    const append: StreamEngine['append'] = (info, all) =>
      all.some(({ partition }) => partition === 1) ? faultyAppend(info, all) : world.engine.append(info, all);
    const stream = world.open({ append, partitionOf }).stream('s', { partitions: 2, versioned: true });
    const aggregate = new Aggregate(stream, { initial: () => 0, decide: () => 1, evolve: () => 1 });
    return (key) => aggregate.execute(key, {}).then(() => done(key));
  };

/** The connection `bad` opens more stalled calls than the server has capacity for. */
const grpcCalls =
  (stall: (calls: MemoryCalls) => unknown): FaultScenario =>
  (world, done) => {
    const calls = new MemoryCalls(world.clock);
    return async (name) => {
      if (name === 'bad') return Array.from({ length: 8 }, () => stall(calls));
      const call = calls.open('get', name).sendAll(1, LARGE).readAll();
      await world.sleep(500);
      return call.status === '0' && done(name);
    };
  };

const scenarios: Record<string, FaultScenario> = {
  'aggregates: a partition that fails': aggregateCommands(fail),
  'aggregates: a partition that does not answer': aggregateCommands(never),
  'aggregates: a key that a transaction holds': aggregateCommands(async (_, all) => {
    const held = { refused: new QuorateError('conflict', 'held'), untilFree: never };
    return all.map(({ partition }) => (partition === 1 ? held : { added: 1, next: 1, version: 1 }));
  }),
  'appends: a full stream'(world, done) {
    const streams = world.open();
    return async (name) => {
      const stream = streams.stream(name, { versioned: true, maxBytes: 100_000 });
      await stream.append({ key: 'k', data: name === 'bad' ? 'x'.repeat(100_000) : 1 });
      done(name);
    };
  },
  'consumers: a key whose handler fails'(world, done) {
    const stream = world.open().stream('s');
    stream.consume('g', ({ key }) => (key === 'bad' ? fail() : done(key!)), { maxAttempts: Infinity });
    return (key) => stream.append({ key, data: 1 });
  },
  'consumers: a partition that cannot be read'(world, done) {
    const read: StreamEngine['read'] = (info, partition, from) =>
      partition === 1 ? fail() : world.engine.read(info, partition, from);
    const stream = world.open({ read, partitionOf }).stream('s', { partitions: 2 });
    stream.consume('g', ({ key }) => done(key!));
    return (key) => stream.append({ key, data: 1 });
  },
  'consumers: a group that hangs'(world, done) {
    const stream = world.open().stream('s');
    stream.consume('bad', never);
    stream.consume('good', ({ key }) => void (key === 'good' && done(key)));
    return (key) => stream.append({ key, data: 1 });
  },
  'aggregates: a key whose command hangs'(world, done) {
    const decide = (key: string) => (key === 'bad' ? never() : 1);
    const stream = world.open().stream('s', { versioned: true });
    const aggregate = new Aggregate(stream, { initial: () => 0, decide, evolve: () => 1 });
    return (key) => aggregate.execute(key, key).then(() => done(key));
  },
  'aggregates: a key with an unknown event'(world, done) {
    const writer = world.open().stream('s', { versioned: true });
    const stream = world.open().stream('s', { versioned: true, schema: upcasting<{ type: 'good' }>({ good: [] }) });
    const aggregate = new Aggregate(stream, { initial: () => 0, decide: () => [], evolve: () => 1 });
    return async (key) => {
      await writer.append({ key, data: { type: key } });
      await aggregate.load(key);
      done(key);
    };
  },
  'gRPC: answers that are not read': grpcCalls((calls) => calls.open('get', 'bad').sendAll(LARGE)),
  'gRPC: streams that are not read': grpcCalls((calls) => calls.open('watch', 'bad').sendAll(LARGE)),
  'gRPC: uploads that stop': grpcCalls((calls) => calls.open('get', 'bad').sendPart(LARGE)),
  'jobs: a key whose handler fails'(world, done) {
    const jobs = memoryJobs({ clock: world.clock, onError: () => {} });
    onTestFinished(() => world.end(jobs.close(), 5000));
    const queue = jobs.queue<string>('q');
    queue.work(({ input }) => (input === 'bad' ? fail() : done(input)));
    return (key) => queue.addMany([{ key, input: key }]);
  },
};

it.each(Object.keys(scenarios))('faulty work does not block healthy work in the same service (%s)', async (name) => {
  const world = new World();
  const done: string[] = [];
  const work = scenarios[name]!(world, (one) => done.push(one));
  for (let round = 0; round < 3; round++) {
    void Promise.allSettled(['bad', 'good'].map(work));
    await world.end(world.sleep(5000), 250);
  }
  expect(done).toEqual(['good', 'good', 'good']);
});
