import { linkAbort, WakeablePause } from '../../../base/waiting/index.js';
import { reporterOf, WATCH_FAILED } from '../background.js';
import { accessOf, type StoreAccess } from '../embedded/access.js';
import type { KeyRange } from '../embedded/read.js';
import { FIRST_REVISION } from '../embedded/rows.js';
import { unlessRefused } from '../errors.js';
import type { CoordinationStore } from '../store.js';
import { retryWatch } from '../waits.js';
import { compact, Fields, headerOf, keyValue, malformed } from './json.js';
import { toRange } from './requests.js';
import { compactedOf } from './transactions.js';

/** A watch that a client asks for. */
interface Watch {
  /** `0n`: the gateway chooses one. */
  readonly id: bigint;
  readonly range: KeyRange;
  /** It may be yet to come; 0 for the next revision. */
  readonly start: number;
  readonly withPrevious: boolean;
  readonly leftOut: readonly string[];
  readonly notesProgress: boolean;
}

/** One object in the body of `/v3/watch`. */
export type WatchStreamRequest = { readonly create: Watch } | { readonly cancel: bigint } | 'progress';

/** How many requests one body may have. */
const MAX_REQUESTS = 1000;

/** Reads all requests before the answer begins: afterwards an error could only break the connection. @throws QuorateError with code `malformed` */
export function toWatchRequests(objects: readonly Fields[]): WatchStreamRequest[] {
  if (objects.length > MAX_REQUESTS) throw malformed(`a body has at most ${MAX_REQUESTS} watch requests; split it`);
  const requests = objects.flatMap((fields): WatchStreamRequest[] => {
    if (fields.has('create_request')) return [{ create: toWatch(fields.object('create_request')) }];
    if (fields.has('cancel_request')) return [{ cancel: fields.object('cancel_request').integer('watch_id') }];
    return fields.has('progress_request') ? ['progress'] : [];
  });
  if (requests.length === 0) throw malformed('create_request is not provided');
  return requests;
}

function toWatch(fields: Fields): Watch {
  return {
    id: fields.integer('watch_id'),
    range: toRange(fields, fields.bytes('key') || '\0'),
    start: fields.number('start_revision'),
    withPrevious: fields.flag('prev_kv'),
    leftOut: fields.list('filters').map((filter) => new Fields({ filter }).choice('filter', ['NOPUT', 'NODELETE'])),
    notesProgress: fields.flag('progress_notify'),
  };
}

/** Answers the requests of one body, one JSON object for each line, for as long as it is read. */
export async function* answerWatches(
  store: CoordinationStore,
  requests: readonly WatchStreamRequest[],
  signal: AbortSignal,
): AsyncGenerator<object> {
  const { revision } = await accessOf(store).with({ signal }).head();
  const { answers, watches } = settle(requests);
  for (const answer of answers) yield { result: compact({ header: headerOf(revision), ...answer }) };
  const over = new AbortController();
  const unlink = linkAbort(over, [signal]);
  try {
    const sources = watches.map((watch) => follow(store, watch, revision, over.signal));
    for await (const result of merged(sources, new WakeablePause(store.clock))) yield { result: compact(result) };
  } finally {
    unlink();
    over.abort();
  }
}

/** The answer to each request, and the watches that are left, with their ids. */
function settle(requests: readonly WatchStreamRequest[]): { readonly answers: object[]; readonly watches: Watch[] } {
  const watches = new Map<bigint, Watch>();
  let nextId = 0n;
  const refused = (why: string): object => ({ watch_id: '-1', created: true, canceled: true, cancel_reason: why });
  const create = (watch: Watch): object => {
    const { from, to } = watch.range;
    if (to !== undefined && from >= to) return refused('mvcc: watcher range is empty');
    if (watch.id !== 0n && watches.has(watch.id))
      return refused('mvcc: duplicate watch ID provided on the WatchStream');
    while (watch.id === 0n && watches.has(nextId)) nextId++;
    const id = watch.id === 0n ? nextId++ : watch.id;
    watches.set(id, { ...watch, id });
    return { watch_id: `${id}`, created: true };
  };
  const answers = requests.flatMap((request) => {
    if (request === 'progress') return [{ watch_id: '-1' }];
    if ('create' in request) return [create(request.create)];
    return watches.delete(request.cancel) ? [{ watch_id: `${request.cancel}`, canceled: true }] : [];
  });
  return { answers, watches: [...watches.values()] };
}

type Result = Readonly<Record<string, unknown>>;

/** What several sources yield, as it comes. Each is asked for its next once the last was read. */
async function* merged(sources: readonly AsyncGenerator<Result>[], arrival: WakeablePause): AsyncGenerator<Result> {
  const arrived: (readonly [AsyncGenerator<Result>, Promise<IteratorResult<Result>>])[] = [];
  const ask = (source: AsyncGenerator<Result>): void => {
    const next = source.next();
    const arrive = (): void => (arrived.push([source, next]), arrival.wake());
    next.then(arrive, arrive);
  };
  sources.forEach(ask);
  for (let open = sources.length; open > 0;) {
    while (arrived.length === 0) await arrival.wait(Infinity);
    const [source, answer] = arrived.shift()!;
    const next = await answer;
    if (next.done === true) open--;
    else {
      yield next.value;
      ask(source);
    }
  }
}

/** @param last - the revision at which the watch was created */
async function* follow(
  store: CoordinationStore,
  watch: Watch,
  last: number,
  signal: AbortSignal,
): AsyncGenerator<Result> {
  const { id, range, start, withPrevious, leftOut, notesProgress } = watch;
  const [access, report] = [accessOf(store), reporterOf(store, {}, WATCH_FAILED)];
  for (let after = start > 0 ? Math.max(Math.min(start - 1, last), FIRST_REVISION) : last; ;) {
    const answer = await retryWatch(store, signal, report, () => access.watch({ ...range, after }, signal));
    const about = { header: headerOf(answer.revision), watch_id: `${id}` };
    if (answer.changes === null) {
      const compacted = compactedOf(await access.with({ signal }).head());
      yield { ...about, canceled: true, compact_revision: String(compacted || FIRST_REVISION) };
      return;
    }
    const events: object[] = [];
    for (const [key, revision, row] of answer.changes) {
      if (revision < start || leftOut.includes(row === null ? 'NODELETE' : 'NOPUT')) continue;
      const previous = withPrevious ? await previousOf(access, key, revision, signal) : undefined;
      const kv = row === null ? { key: btoa(key), mod_revision: String(revision) } : keyValue([key, row]);
      events.push(compact({ type: row === null ? 'DELETE' : undefined, kv, prev_kv: previous }));
    }
    if (events.length > 0 || notesProgress) yield { ...about, events };
    after = answer.revision;
  }
}

/** What was there before a change; nothing when that is forgotten, as in etcd. */
async function previousOf(access: StoreAccess, key: string, revision: number, signal: AbortSignal): Promise<unknown> {
  const range = access.with({ signal }).range({ from: key, to: `${key}\0`, revision: revision - 1 });
  const row = (await unlessRefused('compacted', range))?.rows[0];
  return row && keyValue(row);
}
