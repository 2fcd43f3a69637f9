import { reporterOf, WATCH_FAILED } from '../background.js';
import { accessOf, type StoreAccess } from '../embedded/access.js';
import { unlessRefused } from '../errors.js';
import type { CoordinationStore } from '../store.js';
import { retryWatch } from '../waits.js';
import { compact, headerOf, keyValue, type Fields } from './json.js';
import { toRange } from './requests.js';

/** Answers a watch, one JSON object for each line, for as long as it is read. */
export async function* answerWatch(
  store: CoordinationStore,
  create: Fields,
  signal: AbortSignal,
): AsyncGenerator<object> {
  const start = create.number('start_revision'); // it may be yet to come
  const range = toRange(create, create.bytes('key') || '\0');
  const withPrevious = create.flag('prev_kv');
  const leftOut = create
    .list('filters')
    .map((filter) => (typeof filter === 'number' ? ['NOPUT', 'NODELETE'][filter]! : String(filter)));
  const notesProgress = create.flag('progress_notify');
  const [access, report] = [accessOf(store), reporterOf(store, {}, WATCH_FAILED)];
  const { revision: last } = await access.with({ signal }).head();
  yield { result: { header: headerOf(last), created: true } };
  for (let after = start > 0 ? Math.min(start - 1, last) : last; ;) {
    const answer = await retryWatch(store, signal, report, () => access.watch({ ...range, after }, signal));
    const header = headerOf(answer.revision);
    if (answer.changes === null) {
      const { compacted } = await access.with({ signal }).head();
      yield { result: { header, canceled: true, compact_revision: String(compacted + 1) } };
      return;
    }
    const events: object[] = [];
    for (const [key, revision, row] of answer.changes) {
      if (revision < start || leftOut.includes(row === null ? 'NODELETE' : 'NOPUT')) continue;
      const previous = withPrevious ? await previousOf(access, key, revision, signal) : undefined;
      const kv = row === null ? { key: btoa(key), mod_revision: String(revision) } : keyValue([key, row]);
      events.push(compact({ type: row === null ? 'DELETE' : undefined, kv, prev_kv: previous }));
    }
    if (events.length > 0 || notesProgress) yield { result: compact({ header, events }) };
    after = answer.revision;
  }
}

/** What was there before a change; nothing when that is forgotten, as in etcd. */
async function previousOf(access: StoreAccess, key: string, revision: number, signal: AbortSignal): Promise<unknown> {
  const range = access.with({ signal }).range({ from: key, to: `${key}\0`, revision: revision - 1 });
  const row = (await unlessRefused('compacted', range))?.rows[0];
  return row && keyValue(row);
}
