/**
 * Finds the records that a consumer group has not finished: those that it is stuck on, its dead letters, and those
 * after its position. Streams have no index of ids or keys, so the scans are bounded, and say what they left out.
 */
import { QuorateError } from '../../../core/errors.ts';
import { nullOnError } from '../../../engines/client/errors.ts';
import { countInBatches } from '../../../services/engine-client/operate.ts';
import { decodeDeadLetter, type DeadLetter } from '../../../services/stream/groups/dead-letters.ts';
import type { Group, GroupStatus, StuckRecord } from '../../../services/stream/groups/group.ts';
import { countStreams, scanDeadLetters, withStacks, type StreamCounts } from '../../../services/stream/operate.ts';
import type { Stream } from '../../../services/stream/stream.ts';
import type { Streams } from '../../../services/stream/streams.ts';
import {
  createMatcher,
  MAX_MATCHES,
  PAGE_SIZE,
  parameter,
  toSearchResult,
  type Match,
  type SearchResult,
  type ViewRequest,
} from './view.ts';

/** No further partition is read once a search has read this many records after the groups' positions. */
const MAX_SCANNED = 20_000;

type Position = Pick<StuckRecord, 'partition' | 'offset'>;
type Names = Pick<StuckRecord, 'id' | 'key'>;

/**
 * A record in one group. A `pending` record is at or after the group's position. A partition reports only its first
 * stuck record (`behind`), so a later record may be failing too, be waiting, or have been handled. A `consumed` record
 * is before the position, and is no dead letter.
 */
export type RecordMatch = Match &
  (
    | { readonly stuck: StuckRecord & { readonly stack: string } }
    | { readonly letter: Omit<DeadLetter, 'data' | 'headers'> & { readonly stack: string } }
    | { readonly pending: Position & Partial<Names> & { readonly behind: string | null } }
    | { readonly consumed: Position }
  );

/** Searches all groups for a string in the id or key of a record. */
export async function findRecords(streams: Streams, request: ViewRequest): Promise<SearchResult<RecordMatch>> {
  const wanted = parameter(request.query, 'id');
  const matches = createMatcher(wanted);
  // The id and key of a stuck record may be truncated.
  const isWanted = (text: string | null): boolean =>
    matches(text) || (text?.endsWith('…') === true && wanted.startsWith(text.slice(0, -1)));
  const search = new RecordSearch(({ id, key }) => isWanted(id) || isWanted(key), request);
  const groups = (await countStreams(streams.engine, request.signal)).flatMap(({ name, bounds, groups }) =>
    groups.map((status) => ({ stream: streams.stream(name), status, bounds })),
  );
  for (const { stream, status } of groups) {
    await search.addStuck(stream, status);
    if (status.dead > 0) await search.addDeadLetters(stream, status);
  }
  for (const { stream, status, bounds } of groups) await search.addPending(stream, status, bounds);
  return toSearchResult([...search.found.values()], search.unsearched);
}

/**
 * Reads the state of the record at one position.
 *
 * @throws QuorateError with code `not-found`; `too-large` if the group has too many dead letters to tell
 */
export async function readRecordMatch(stream: Stream, group: Group, request: ViewRequest): Promise<RecordMatch> {
  const { query, signal } = request;
  const at = { partition: Number(parameter(query, 'partition')), offset: Number(parameter(query, 'offset')) };
  const search = new RecordSearch(
    ({ partition, offset }) => partition === at.partition && offset === at.offset,
    request,
  );
  // A consumer writes a dead letter before it moves on, so the position must be read first.
  const status = await group.status({ signal });
  const progress = status.partitions.find(({ partition }) => partition === at.partition);
  if (progress === undefined || !(at.offset >= 0 && at.offset < progress.end))
    throw new QuorateError('not-found', `${stream.name} has no offset ${at.offset} in partition ${at.partition}`);
  await search.addStuck(stream, status);
  await search.addDeadLetters(stream, status);
  const [match] = search.found.values();
  if (match !== undefined) return match;
  const [gap] = search.unsearched;
  if (gap !== undefined) throw new QuorateError('too-large', `the record may be among ${gap}; page through them`);
  return (progress.offset ?? 0) > at.offset
    ? { ...describe('Record', status, at), consumed: at }
    : toPendingMatch(status, at);
}

/** One search through groups. */
class RecordSearch {
  /** The matches by group and position. A record that is found twice keeps its first state. */
  readonly found = new Map<string, RecordMatch>();
  readonly unsearched: string[] = [];
  readonly #isWanted: (record: Position & Names) => boolean;
  readonly #request: ViewRequest;
  #scanned = 0;

  constructor(isWanted: (record: Position & Names) => boolean, request: ViewRequest) {
    this.#isWanted = isWanted;
    this.#request = request;
  }

  get #isExhausted(): boolean {
    return this.#scanned >= MAX_SCANNED || this.found.size >= MAX_MATCHES || this.#request.isLate();
  }

  /** Returns whether the match is new. */
  #add(match: RecordMatch): boolean {
    return this.found.getOrInsert(JSON.stringify(match.item), match) === match;
  }

  async addStuck(stream: Stream, status: GroupStatus): Promise<void> {
    const records = status.stuck?.filter(this.#isWanted) ?? [];
    for (const stuck of await withStacks(stream, status.group, records, { signal: this.#request.signal }))
      this.#add({ ...describe('Stuck record', status, stuck), stuck });
  }

  /** Scans a group's oldest dead letters. */
  async addDeadLetters(stream: Stream, status: GroupStatus): Promise<void> {
    const { group } = status;
    const subject = `the dead letters of ${group} of ${stream.name}`;
    if (this.#isExhausted) return void this.unsearched.push(subject);
    let [read, matched] = [0, 0];
    const next = await scanDeadLetters(stream, group, { signal: this.#request.signal }, (stored) => {
      const { record, partition, attempts, error, stack = '', deadAt = stored.time } = decodeDeadLetter(stored);
      const { id, key, offset } = record;
      const letter = { id, key, partition, offset, attempts, error, stack, deadAt };
      const query = { view: 'dead-letter', stream: stream.name, group, id };
      read++;
      if (this.#isWanted(letter) && this.#add({ ...describe('Dead letter', status, letter), query, letter })) matched++;
      return matched >= PAGE_SIZE || this.#isExhausted;
    });
    if (next !== null) this.unsearched.push(`${subject} after the oldest ${read.toLocaleString('en')}`);
  }

  /** Scans one page after the group's position in each partition that lags. */
  async addPending(stream: Stream, status: GroupStatus, bounds: StreamCounts['bounds']): Promise<void> {
    const [{ log }, { signal }] = [stream.parts.appender, this.#request];
    const lagging = status.partitions.filter(({ lag }) => lag > 0);
    let matched = 0;
    let isBehindStuck = false;
    const areRead = await countInBatches(lagging, signal, async ({ partition, offset: position, end }) => {
      if (this.#isExhausted) return false;
      const from = Math.max(position ?? 0, bounds[partition]?.start ?? 0);
      const read = log.call(signal, (info, signal) => log.read(info, partition, from, signal));
      const page = await nullOnError('trimmed', read);
      if (page === null) return false;
      this.#scanned += page.records.length;
      for (const { id, key, offset } of page.records) {
        const record = { id, key, partition, offset };
        if (!this.#isWanted(record)) continue;
        if (matched === PAGE_SIZE) return false;
        const match = toPendingMatch(status, record);
        if (!this.#add(match)) continue;
        matched++;
        isBehindStuck ||= match.pending.behind !== null;
      }
      return page.next >= end;
    });
    const subject = `${status.group} of ${stream.name}`;
    if (areRead.includes(false)) this.unsearched.push(`the later records that ${subject} has yet to handle`);
    if (isBehindStuck) this.unsearched.push(`the errors in ${subject} behind the first stuck record of a partition`);
  }
}

function toPendingMatch(
  status: GroupStatus,
  record: Position & Partial<Names>,
): Extract<RecordMatch, { readonly pending: object }> {
  const behind = status.stuck?.find(({ partition }) => partition === record.partition)?.id ?? null;
  return { ...describe('Pending record', status, record), pending: { ...record, behind } };
}

function describe(noun: string, { stream, group }: GroupStatus, { partition, offset }: Position): Match {
  const item = { stream, group, partition: String(partition), offset: String(offset) };
  return { title: `${noun} in ${group} of ${stream}`, query: { view: 'group', ...item }, item };
}
