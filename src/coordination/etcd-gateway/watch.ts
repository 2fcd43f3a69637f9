import { reporterOf, WATCH_FAILED } from '../background.js';
import { accessOf, type StoreAccess } from '../embedded/access.js';
import type { Change, KeyRange } from '../embedded/read.js';
import { unlessRefused } from '../errors.js';
import type { CoordinationStore } from '../store.js';
import { retryWatch } from '../waits.js';
import { compact, keyValue, type Fields } from './json.js';
import { toRange } from './requests.js';

/** What a watch of etcd asks for. */
interface WatchSettings {
  readonly range: KeyRange;
  readonly withPrevious: boolean;
  /** Which kinds of events are left out. */
  readonly filters: readonly string[];
  readonly notesProgress: boolean;
  /** Changes before this revision are left out: it may be yet to come. */
  readonly start: number;
}

/** Answers a watch, one JSON object for each line, for as long as it is read. */
export async function* answerWatch(
  store: CoordinationStore,
  create: Fields,
  signal: AbortSignal,
): AsyncGenerator<object> {
  const start = create.number('start_revision');
  const settings: WatchSettings = {
    start,
    range: toRange(create),
    withPrevious: create.flag('prev_kv'),
    filters: create
      .list('filters')
      .map((filter) => (typeof filter === 'number' ? ['NOPUT', 'NODELETE'][filter]! : String(filter))),
    notesProgress: create.flag('progress_notify'),
  };
  const calls = accessOf(store).with({ signal });
  const { revision } = await calls.head();
  yield { result: { header: headerOf(revision), created: true } };
  yield* follow(store, settings, start > 0 ? Math.min(start - 1, revision) : revision, signal);
}

async function* follow(
  store: CoordinationStore,
  settings: WatchSettings,
  from: number,
  signal: AbortSignal,
): AsyncGenerator<object> {
  const [access, report] = [accessOf(store), reporterOf(store, {}, WATCH_FAILED)];
  for (let after = from; ;) {
    const answer = await retryWatch(store, signal, report, () => access.watch({ ...settings.range, after }, signal));
    const header = headerOf(answer.revision);
    if (answer.changes === null) {
      const { compacted } = await access.with({ signal }).head();
      yield { result: { header, canceled: true, compact_revision: String(compacted + 1) } };
      return;
    }
    const events = await eventsOf(access, settings, answer.changes, signal);
    if (events.length > 0 || settings.notesProgress) yield { result: compact({ header, events }) };
    after = answer.revision;
  }
}

async function eventsOf(
  access: StoreAccess,
  { filters, withPrevious, start }: WatchSettings,
  changes: readonly Change[],
  signal: AbortSignal,
): Promise<object[]> {
  const events: object[] = [];
  for (const [key, revision, row] of changes) {
    if (revision < start || filters.includes(row === null ? 'NODELETE' : 'NOPUT')) continue;
    const previous = withPrevious ? await previousOf(access, key, revision, signal) : undefined;
    const kv = row === null ? { key: btoa(key), mod_revision: String(revision) } : keyValue([key, row]);
    events.push(compact({ type: row === null ? 'DELETE' : undefined, kv, prev_kv: previous }));
  }
  return events;
}

/** What was there before a change; nothing when that is forgotten, as in etcd. */
async function previousOf(access: StoreAccess, key: string, revision: number, signal: AbortSignal): Promise<unknown> {
  const range = access.with({ signal }).range({ from: key, to: `${key}\0`, revision: revision - 1 });
  const row = (await unlessRefused('compacted', range))?.rows[0];
  return row && keyValue(row);
}

/** The header of an answer. */
export function headerOf(revision: number): Record<string, string> {
  return { revision: String(revision) };
}
