import { expect, it, onTestFinished, vi } from 'vitest';
import { failWhen, numberStream } from '../../services/stream/number-stream.ts';
import { memoryStreams, type Streams } from '../../../src/entries/stream.ts';
import { STREAM_ENGINES } from '../../../src/tools/cli/stream/connect.ts';
import { quorate } from './in-process.ts';
import { quiet, exerciseStreamCommands } from './stream-command-cases.ts';

const call = (line: string) => quorate(...`stream ${line} --member a=mock`.split(' '));

/** Creates in-memory streams and mocks the command's connection to use them. */
function mockStreams(): Streams {
  const streams = memoryStreams(quiet);
  streams[Symbol.asyncDispose] = () => Promise.resolve(); // stay open for the next command
  const connect = vi.spyOn(STREAM_ENGINES, 'members').mockResolvedValue(streams);
  onTestFinished(() => connect.mockRestore());
  onTestFinished(() => streams.close());
  return streams;
}

it('quorate stream inspects and controls in-memory streams', async () => {
  await exerciseStreamCommands([mockStreams(), '--member a=mock']);
});

it('`stream list <name>` shows only that stream, with its limits and partitions', async () => {
  const streams = mockStreams();
  for (const name of ['a', 'b', 'c'])
    await streams.stream(name, { partitions: 1, maxAgeMs: 900_000 }).append([{ data: 1 }, { data: 2 }]);
  expect((await call('list b')).out).toMatch(/^stream .*\nb +1 +2 .* 900 s\n\npartition .*\n0 +0 +2 +\d+\n$/);
  expect(await call('list d')).toMatchObject({ code: 1, out: '' });
});

it('`quorate stream` warns when --limit omits dead letters', async () => {
  const orders = mockStreams().stream('orders', { partitions: 1 });
  await orders.append([1, 2, 3].map((data) => ({ data })));
  await using consumer = orders.consume('mail', () => Promise.reject(new Error('no')), { maxAttempts: 1 });
  await consumer.group.untilCaughtUp();
  expect((await call('dead orders mail --limit 2')).error).toContain('the oldest 2 of 3');
  expect((await call('dead orders mail --limit 3')).error).toBe('');
});

it('`stream pause --create` pauses a group that has no consumer yet', async () => {
  const orders = mockStreams().stream('orders');
  await orders.append({ data: 1 });
  await call('pause orders mail --create');
  expect(await orders.group('mail').status()).toMatchObject({ isPaused: true });
});

it('`stream check` fails for a stuck group, which `skip` and `replay-dead` repair', async () => {
  const { world, consume, seen } = await numberStream(3, 1);
  const connect = vi.spyOn(STREAM_ENGINES, 'members').mockImplementation(async () => world.open());
  onTestFinished(() => connect.mockRestore());
  let bad = 1;
  consume(
    failWhen((n) => n === bad),
    { maxAttempts: Infinity },
  );
  await world.run(70_000);
  expect(await call('check')).toMatchObject({ code: 1, out: expect.stringMatching(/a bug.*skip s g 0 1/) });
  expect((await call('groups s g')).out).toContain('a bug');
  expect((await world.end(call('skip s g 0 1'))).code).toBe(0);
  bad = -1;
  expect((await world.end(call('replay-dead s g unknown'))).code).toBe(1);
  expect((await world.end(call('replay-dead s g'))).code).toBe(0);
  expect([(await call('check s')).code, seen]).toEqual([0, [0, 2, 1]]);
});

it('`stream retry` ends the backoff of a stuck record in another process, once for each request', async () => {
  const { world, consume, seen } = await numberStream(3, 1);
  const connect = vi.spyOn(STREAM_ENGINES, 'members').mockImplementation(async () => world.open());
  onTestFinished(() => connect.mockRestore());
  let [bad, failures] = [1, 0];
  const options = { maxAttempts: Infinity, backoffMs: 600_000, maxBackoffMs: 600_000 };
  consume(
    failWhen((n) => n === bad && ++failures > 0),
    options,
  );
  while (failures < 4) await world.run(5000);
  expect((await world.end(call('retry s g 0 2'))).code).toBe(1);
  for (const expected of [5, 6]) {
    expect((await world.end(call('retry s g 0 1'))).out).toContain('is still stuck: a bug');
    expect(failures).toBe(expected);
  }
  bad = -1;
  expect((await world.end(call('retry s g 0 1'))).out).toBe('g of s has passed the record\n');
  expect(seen).toEqual([0, 1, 2]);
});

it('`stream retry` says so if the last attempt makes the record a dead letter', async () => {
  const { world, consume } = await numberStream(1, 1);
  const connect = vi.spyOn(STREAM_ENGINES, 'members').mockImplementation(async () => world.open());
  onTestFinished(() => connect.mockRestore());
  const handler = vi.fn(failWhen(() => true));
  consume(handler, { maxAttempts: 5, backoffMs: 600_000, maxBackoffMs: 600_000 });
  while (handler.mock.calls.length < 4) await world.run(5000);
  expect((await world.end(call('retry s g 0 0'))).out).toContain('has moved it to the dead letters: a bug');
});
