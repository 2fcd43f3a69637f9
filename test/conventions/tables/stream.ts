import { memoryStore } from '../../../src/entries/coordination.ts';
import {
  Aggregate,
  memoryStreams,
  openMemoryProjection,
  Projection,
  Streams,
  type MemoryProjection,
  type Stream,
  type StreamEngine,
} from '../../../src/entries/stream.ts';
import { MemoryStreamEngine } from '../../../src/services/stream/memory.ts';
import { never } from '../../services/jobs/world.ts';
import { overlay } from '../../support/engine-world.ts';
import type { RowFixture, Tables, WaitCheck } from '../table.ts';

type Options = { readonly signal?: AbortSignal; readonly timeoutMs?: number };

const engineOf = ({ clock }: RowFixture): StreamEngine => new MemoryStreamEngine(clock, memoryStore({ clock }));

/** A call to an engine that never answers. */
function unanswered(call: (stream: Stream, options: Options, streams: Streams) => Promise<unknown>): WaitCheck {
  return {
    prepare(fixture) {
      const engine = overlay(engineOf(fixture), { open: never, list: never, find: never });
      const streams = fixture.keep(new Streams(engine, { clock: fixture.clock, onError: () => {} }));
      return { call: (options) => call(streams.stream('s'), options, streams) };
    },
  };
}

const waits: Record<string, WaitCheck> = {
  streams: unanswered((_, options, streams) => streams.streams(options)),
  'stream.append': {
    ...unanswered((stream, options) => stream.append({ data: 1 }, options)),
    outlivesClose: '`close` waits for a pending write, which ends with its own timeout',
  },
  'stream.read': unanswered(async (stream, options) => stream.read(options).next()),
  'stream.readBatches': unanswered(async (stream, options) => stream.readBatches(options).next()),
  'stream.readKey': unanswered(async (stream, options) => stream.readKey('k', options).next()),
  'stream.groups': unanswered((stream, options) => stream.groups(options)),
  'stream.status': unanswered((stream, options) => stream.status(options)),
  'stream.trim': unanswered((stream, options) => stream.trim('end', options)),
  'stream.erase': unanswered((stream, options) => stream.erase('k', options)),
  'stream.delete': unanswered((stream, options) => stream.delete(options)),
  'consumer.replayDead': {
    prepare(fixture) {
      const streams = fixture.keep(
        new Streams(overlay(engineOf(fixture), { open: never, list: never, find: never }), { clock: fixture.clock }),
      );
      const consumer = streams.stream('s').consume('g', () => {});
      return { call: (options) => consumer.replayDead(options) };
    },
  },
  'group.status': unanswered((stream, options) => stream.group('g').status(options)),
  'group.untilCaughtUp': {
    ...unanswered((stream, options) => stream.group('g').untilCaughtUp(options)),
    timesOut: 'timeout',
  },
  'group.waitFor': {
    ...unanswered((stream, options) => stream.group('g').waitFor('a:0.1', options)),
    timesOut: 'timeout',
  },
  'group.pause': unanswered((stream, options) => stream.group('g').pause(options)),
  'group.resume': unanswered((stream, options) => stream.group('g').resume(options)),
  'group.seek': unanswered((stream, options) => stream.group('g').seek('end', options)),
  'group.deadLetters': unanswered((stream, options) => stream.group('g').deadLetters(options)),
  'group.dropDead': unanswered((stream, options) => stream.group('g').dropDead(options)),
  'group.delete': unanswered((stream, options) => stream.group('g').delete(options)),
};

function withConsumer(streams: Streams): Streams {
  streams.stream('s').consume('g', () => {});
  return streams;
}

async function failHandler(streams: Streams): Promise<void> {
  await streams.stream('s').append({ data: 1 });
  streams.stream('s').consume('g', () => Promise.reject(new Error('a bug')));
}

const COUNTING = { initial: () => 0, evolve: (count: number) => count + 1 };
const counter = (stream: Stream, more = {}) => new Aggregate(stream, { ...COUNTING, decide: () => 1, ...more });

/** A projection call that blocks because the engine has stopped responding. */
function stalled(
  call: (projection: MemoryProjection<number>, options: Options, end: string) => Promise<unknown>,
): WaitCheck {
  return {
    timesOut: 'timeout',
    async prepare(fixture) {
      const changes: Partial<StreamEngine> = {};
      const streams = fixture.keep(new Streams(overlay(engineOf(fixture), changes), { clock: fixture.clock }));
      const projection = await openMemoryProjection(streams.stream('s'), COUNTING);
      const { end } = await streams.stream('s').status();
      changes.bounds = never;
      return { call: (options) => call(projection, options, end) };
    },
  };
}

const projectionWait = (call: (projection: Projection, options: Options) => Promise<unknown>): WaitCheck =>
  unanswered((stream, options) => call(new Projection(stream, 'p'), options));

export default {
  'quorate/stream': {
    plain: `groupInUse keyErased recordBytes streamDeleted streamFull toStream trimmed upcasting versionConflict`,
    rows: {
      Streams: {
        make: (more, fixture) => withConsumer(new Streams(engineOf(fixture), more)),
        waits,
        fails: (options, fixture) => failHandler(fixture.keep(new Streams(engineOf(fixture), options))),
      },
      memoryStreams: {
        make: (more) => withConsumer(memoryStreams(more)),
        waits: { streams: 'it is that of `Streams`' },
        fails: (options, { keep }) => failHandler(keep(memoryStreams(options))),
      },
      Aggregate: {
        make: (more, { keep }) => counter(keep(memoryStreams()).stream('s'), more),
        waits: {
          load: unanswered((stream, options) => counter(stream).load('k', options)),
          execute: unanswered((stream, options) => counter(stream).execute('k', 1, options)),
          erase: unanswered((stream, options) => counter(stream).erase('k', options)),
        },
      },
      storeSnapshots: { waits: { get: 'it is `get` of the store' } },
      openMemoryProjection: {
        make: (more, { keep }) => openMemoryProjection(keep(memoryStreams()).stream('s'), { ...COUNTING, ...more }),
        waits: {
          call: unanswered((stream, options) => openMemoryProjection(stream, { ...COUNTING, ...options })),
          waitFor: stalled((projection, options, end) => projection.waitFor(end, options)),
          untilCaughtUp: stalled((projection, options) => projection.untilCaughtUp(options)),
        },
        async fails(options, { keep }) {
          const stream = keep(memoryStreams()).stream('s');
          await openMemoryProjection(stream, {
            ...options,
            initial: () => 0,
            evolve: () => JSON.parse('a bug') as number,
          });
          await stream.append({ data: 1 });
        },
      },
      Projection: {
        make: (more, { keep }) => new Projection(keep(memoryStreams()).stream('s'), 'p', more),
        waits: {
          run: projectionWait((projection, options) => projection.run(1, () => {}, options)),
          current: projectionWait((projection, options) => projection.current(options)),
          status: projectionWait((projection, options) => projection.status(options)),
          drop: projectionWait((projection, options) => projection.drop(1, options)),
          untilReady: {
            ...projectionWait((projection, options) => projection.untilReady(1, options)),
            timesOut: 'timeout',
          },
          waitFor: {
            ...projectionWait((projection, options) => projection.waitFor('a:0.1', options)),
            timesOut: 'timeout',
          },
        },
      },
      storeGroups: {
        waits: Object.fromEntries(
          'join list get setPaused seek request remove'.split(' ').map((name) => [name, 'it makes calls of the store']),
        ),
      },
    },
  },
} satisfies Tables;
