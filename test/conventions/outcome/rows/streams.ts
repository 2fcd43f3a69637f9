import { createStore } from '../../../../src/entries/coordination.ts';
import {
  Aggregate,
  Projection,
  storeGroups,
  Streams,
  type Consumer,
  type Stream,
} from '../../../../src/entries/stream.ts';
import { MemoryEngine } from '../../../../src/services/coordination/memory-engine.ts';
import { MemoryStreamEngine } from '../../../../src/services/stream/memory.ts';
import { budget } from '../../../support/budget.ts';
import type { Row, Table } from '../driver.ts';
import { CLOSED, DENIED, ENGINE_FAULTS, LOST_THEN_DENIED } from '../faults.ts';

type Call = (stream: Stream, options: { signal: AbortSignal }) => unknown;
type Prepare = (direct: Stream, stream: Stream) => unknown;

const records = Array.from({ length: 4 }, (_, index) => ({ key: `${index}`, data: 0 }));

/** The steps are the requests to the engine, and those to the store in which it keeps the groups. */
const onStream =
  (call: Call, prepare: Prepare = () => {}, { versioned = false } = {}): Row =>
  async (trial) => {
    const keys = new MemoryEngine(trial.clock);
    const engine = new MemoryStreamEngine(trial.clock, createStore(keys, { log() {} }));
    const groups = storeGroups(trial.keep(createStore(trial.faulty(keys), { log() {} })));
    const faulty = new Proxy(trial.faulty(engine), {
      get: (target, name): unknown => (name === 'groups' ? groups : Reflect.get(target, name)),
    });
    const all = trial.keep(new Streams(engine, trial.options));
    const direct = all.stream('s', { partitions: 2, versioned });
    const stream = trial.subject(new Streams(faulty, trial.options)).stream('s', { partitions: 2, versioned });
    await direct.append(records);
    await prepare(direct, stream);
    const viewOf = async ({ name }: { name: string }): Promise<unknown> => {
      const stored = all.stream(name);
      const groups = name.endsWith('.dead') ? [] : await stored.groups(); // `dead` shows the position in the dead letters
      const statuses = await Promise.all(groups.map((group) => stored.group(group).status()));
      const { bounds } = await stored.status();
      return [name, bounds, statuses.map(({ group, isPaused, lag, dead }) => [group, isPaused, lag, dead])];
    };
    return [() => call(stream, { signal: trial.signal }), async () => Promise.all((await all.streams()).map(viewOf))];
  };

/** Gives the group `g` positions and dead letters. */
async function failAll(stream: Stream): Promise<void> {
  const fail = (): never => JSON.parse('a mistake') as never;
  await using consumer = stream.consume('g', fail, { from: 'start', maxAttempts: 1 });
  await consumer.group.untilCaughtUp();
}

async function project(stream: Stream): Promise<void> {
  const projection = new Projection(stream, 'p');
  const projector = await projection.run(1, () => {});
  await projection.untilReady(1).finally(() => projector.close());
}

const counter = (stream: Stream): Aggregate<number, null, unknown> =>
  new Aggregate(stream, { initial: () => 0, decide: () => 1, evolve: (count: number) => count + 1 });
const versioned = { versioned: true };

const consumers = new WeakMap<Stream, Consumer>();

export const streams: Table = {
  faults: ENGINE_FAULTS,
  rows: {
    'Stream.append': onStream((stream, options) => stream.append(records, options)),
    'Stream.append, with an id that another key has': onStream(
      (stream, options) => stream.append({ key: '1', id: 'id', data: 0 }, { ...options, expected: 1 }),
      (stream) => stream.append(records.filter(({ key }) => key !== '1').map((record) => ({ ...record, id: 'id' }))),
      versioned,
    ),
    'Stream.trim': onStream((stream, options) => stream.trim('end', options)),
    'Stream.erase': onStream((stream, options) => stream.erase('0', options), undefined, versioned),

    'Group.pause': onStream((stream, options) => stream.group('g').pause(options)),
    'Group.resume': onStream(
      (stream, options) => stream.group('g').resume(options),
      (stream) => stream.group('g').pause(),
    ),
    'Group.seek': onStream((stream, options) => stream.group('g').seek('end', options)),
    'Aggregate.execute': onStream(
      (stream, options) => counter(stream).execute('0', null, options),
      undefined,
      versioned,
    ),
    'Aggregate.erase': onStream((stream, options) => counter(stream).erase('0', options), undefined, versioned),
  },
};

/** These calls have dozens of steps. A temporary refusal ends them with a timeout, as in the rows above. */
export const longStreamCalls: Table = {
  faults: budget([DENIED, LOST_THEN_DENIED, CLOSED], ENGINE_FAULTS),
  rows: {
    'Stream.delete': onStream((stream, options) => stream.delete(options), failAll),
    'Group.dropDead': onStream((stream, options) => stream.group('g').dropDead(options), failAll),
    'Group.delete': onStream((stream, options) => stream.group('g').delete(options), failAll),
    'Consumer.replayDead': onStream(
      (stream, options) => consumers.get(stream)!.replayDead(options),
      async (direct, stream) => {
        await failAll(direct);
        consumers.set(
          stream,
          stream.consume('g', () => {}),
        );
      },
    ),
    'Projection.drop': onStream((stream, options) => new Projection(stream, 'p').drop(1, options), project),
  },
};
