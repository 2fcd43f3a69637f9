import type { Mutant } from '../../../mutants.js';

const watches = 'test/services/coordination/etcd-gateway/watch-stream.';
const streams = 'test/services/coordination/etcd-server/streams.test.ts';
const server = 'test/services/coordination/etcd-server/server.test.ts';

const inStream = { suite: watches, file: 'services/coordination/etcd-gateway/watch-stream.ts' };
const inEvents = { suite: watches, file: 'services/coordination/etcd-gateway/watch-events.ts' };
const inFeed = { suite: watches, file: 'services/coordination/etcd-gateway/watch-feed.ts' };

/** Bugs by which a client of etcd misses an event, repeats a write, or is let in without its token. */
export const etcdMutants: readonly Mutant[] = [
  {
    name: 'answers a request for progress below a write that was acknowledged',
    ...inStream,
    find: "if (request === 'progress') this.#progress = await this.#attach();",
    replace: "if (request === 'progress') this.#progress = 0;",
  },
  {
    name: 'reports progress for a watch that has not got its events',
    ...inStream,
    find: 'return !this.#behind.has(watch) && watch.after',
    replace: 'return watch.after',
  },
  {
    name: 'reports progress before the start of a watch',
    ...inStream,
    find: ' && watch.after <= this.#feed.revision;',
    replace: ';',
  },
  {
    name: 'queues events without a limit for a slow reader',
    ...inStream,
    suite: 'test/services/coordination/etcd-gateway/watch-stream.system.test.ts',
    find: 'events !== null && !this.#isFull',
    replace: 'events !== null',
  },
  {
    name: 'drops the events that find no room',
    ...inStream,
    suite: 'test/services/coordination/etcd-gateway/watch-stream.system.test.ts',
    find: 'if (watch.after >= last) return;',
    replace: 'return;',
  },
  {
    name: 'takes requests whose answers nobody reads',
    ...inStream,
    suite: 'test/services/coordination/etcd-gateway/watch-stream.system.test.ts',
    find: 'while (this.#isFull) await this.#room.wait(Infinity);',
    replace: '',
  },
  {
    name: 'cancels all watches that are behind when one is compacted',
    ...inStream,
    find: 'this.#behind.has(watch) && isLost(watch)',
    replace: 'this.#behind.has(watch)',
  },
  {
    name: 'keeps the room of a watch that has ended',
    ...inStream,
    find: 'this.#feed.release(watch);',
    replace: '',
  },
  {
    name: 'splits a revision at the end of a page',
    ...inEvents,
    find: 'if (revision !== events.at(-1)?.[1]) [wholeBytes',
    replace: '[wholeBytes',
  },
  {
    name: 'skips the revision after a page',
    ...inEvents,
    find: 'revision: revision - 1 }',
    replace: 'revision }',
  },
  {
    name: 'sends fragments to a watch that does not take them',
    ...inEvents,
    find: 'if (!watch.takesFragments) return [events];',
    replace: '',
  },
  {
    name: 'goes on in silence after changes that the member has skipped',
    ...inFeed,
    find: 'listener.hear(null, after, revision)',
    replace: 'listener.hear([], after, revision)',
  },
  {
    name: 'follows the store after the last stream',
    ...inFeed,
    find: 'this.#following?.abort();',
    replace: '',
  },
  {
    name: 'gives as prev_kv a value that the same revision wrote',
    suite: watches,
    file: 'services/coordination/embedded/read.ts',
    find: 'first.get(changes[at] as string) ?? null',
    replace: 'changes[at + 1] as Row | null',
  },
  {
    name: 'says "no leader" of a write that may have happened',
    suite: streams,
    file: 'services/coordination/etcd-server/errors.ts',
    find: "error.outcome === 'unknown' || ",
    replace: '',
  },
  {
    name: 'ends the streams at every election',
    suite: streams,
    file: 'services/coordination/etcd-server/streams.ts',
    find: 'hasLeader() ? 0 : misses + 1',
    replace: 'hasLeader() ? misses : misses + 1',
  },
  {
    name: 'wants the token only for the calls of KV',
    suite: server,
    file: 'services/coordination/etcd-server/guard.ts',
    find: "context.method === 'Authenticate'",
    replace: "context.service !== 'etcdserverpb.KV'",
  },
];
