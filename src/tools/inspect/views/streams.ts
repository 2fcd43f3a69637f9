/**
 * Supplies the data for the status page's stream views: a consumer group with the records that it is stuck on, its dead
 * letters, and search by id or key.
 */
import { QuorateError } from '../../../base/core/errors.ts';
import { countInBatches } from '../../../services/engine-client/operate.ts';
import { decodeDeadLetter, type DeadLetter } from '../../../services/stream/groups/dead-letters.ts';
import type { Group, GroupStatus, StuckRecord } from '../../../services/stream/groups/group.ts';
import {
  countStreams,
  findDeadLetter,
  pageDeadLetters,
  readRecordAt,
  requireGroup,
  requireStream,
  scanDeadLetters,
  withStacks,
} from '../../../services/stream/operate.ts';
import type { Stream } from '../../../services/stream/stream.ts';
import type { Streams } from '../../../services/stream/streams.ts';
import {
  formatJson,
  PAGE_SIZE,
  parameter,
  searchesKeys,
  type Match,
  type SearchResult,
  type ViewRequest,
  type Views,
} from './view.ts';

/** A record's data and headers as JSON, or `null` if the reader may not see them. */
interface RecordContent {
  readonly data: string | null;
  readonly headers: string | null;
}

const HIDDEN: RecordContent = { data: null, headers: null };

/** The stack of the last error; empty if the consumer has stored none. */
interface Stack {
  readonly stack: string;
}

/** A group, with the first records that it is stuck on. */
export interface GroupDetails extends GroupStatus {
  readonly stuck: readonly (StuckRecord & Stack & RecordContent)[];
  readonly omittedStuck: number;
}

type DeadLetterRow = Omit<DeadLetter, keyof RecordContent>;

/** A page of dead letters. Pass `next` as the query parameter `after` to get the next page. */
export interface DeadLetterPage {
  readonly letters: readonly DeadLetterRow[];
  readonly next: string | null;
}

export type DeadLetterDetails = DeadLetterRow & Stack & RecordContent;

/** A stuck record or a dead letter that a search has found. */
export type RecordMatch = Match &
  ({ readonly stuck: StuckRecord & Stack } | { readonly letter: DeadLetterRow & Stack });

export function streamViews(streams: Streams): Views {
  return {
    group: (request) => readGroup(streams, request),
    'dead-letters': (request) => listDeadLetters(streams, request),
    'dead-letter': (request) => readDeadLetter(streams, request),
    find: (request) => findRecords(streams, request),
  };
}

async function openGroup(streams: Streams, { query, signal }: ViewRequest): Promise<[Stream, Group]> {
  const stream = await requireStream(streams, parameter(query, 'stream'), { signal });
  return [stream, await requireGroup(stream, parameter(query, 'group'), { signal })];
}

async function readGroup(streams: Streams, request: ViewRequest): Promise<GroupDetails> {
  const { signal, payloads } = request;
  const [stream, group] = await openGroup(streams, request);
  const { stuck: all = [], ...status } = await group.status({ signal });
  const shown = await withStacks(stream, group.name, all.slice(0, PAGE_SIZE), { signal });
  const stuck = await countInBatches(shown, signal, async (record) => {
    if (payloads !== 'all') return { ...record, ...HIDDEN };
    return {
      ...record,
      ...toRecordContent((await readRecordAt(stream, record.partition, record.offset, { signal })) ?? {}),
    };
  });
  return { ...status, stuck, omittedStuck: all.length - stuck.length };
}

async function listDeadLetters(streams: Streams, request: ViewRequest): Promise<DeadLetterPage> {
  const [stream, group] = await openGroup(streams, request);
  const options = { after: request.query.get('after') ?? undefined, limit: PAGE_SIZE, signal: request.signal };
  const { letters, next } = await pageDeadLetters(stream, group.name, options);
  return { letters: letters.map(({ data: _data, headers: _headers, ...row }) => row), next };
}

/** Finds a dead letter by id. The search starts at the pagination cursor in the query parameter `after`, if given. */
async function readDeadLetter(streams: Streams, request: ViewRequest): Promise<DeadLetterDetails> {
  const { query, signal, payloads } = request;
  const id = parameter(query, 'id');
  const [stream, group] = await openGroup(streams, request);
  const { letter, isComplete } = await findDeadLetter(stream, group.name, id, {
    after: query.get('after') ?? undefined,
    withStack: true,
    signal,
  });
  if (letter !== null) return { stack: '', ...letter, ...(payloads === 'none' ? HIDDEN : toRecordContent(letter)) };
  const reason = isComplete ? 'it may have been replayed' : 'only the oldest were searched';
  throw new QuorateError('not-found', `no dead letter ${id} was found in ${group.name} of ${stream.name}; ${reason}`);
}

async function findRecords(streams: Streams, request: ViewRequest): Promise<SearchResult<RecordMatch>> {
  const { query, signal } = request;
  const wanted = parameter(query, 'id');
  // The id and key of a stuck record may be truncated.
  const isWanted = (text: string | null): boolean =>
    text === wanted || (text?.endsWith('…') === true && wanted.startsWith(text.slice(0, -1)));
  const groups = (await countStreams(streams.engine, signal)).flatMap(({ groups }) => groups);
  const results: SearchResult<RecordMatch>[] = [];
  for (const { stream, group, dead, stuck = [] } of groups) {
    const records = stuck.filter(({ id, key }) => isWanted(id) || (searchesKeys(query) && isWanted(key)));
    const matches = (await withStacks(streams.stream(stream), group, records, { signal })).map((record) => ({
      title: `Record that ${group} of ${stream} is stuck on`,
      query: { view: 'group', stream, group },
      stuck: record,
    }));
    results.push({ matches, isComplete: true, unsearched: [] });
    if (dead > 0) results.push(await findDeadLetters(streams.stream(stream), group, wanted, request));
  }
  return {
    matches: results.flatMap(({ matches }) => matches),
    isComplete: results.every(({ isComplete }) => isComplete),
    unsearched: results.flatMap(({ unsearched }) => unsearched),
  };
}

/** Scans a group's oldest dead letters, which have no index. */
async function findDeadLetters(
  stream: Stream,
  group: string,
  wanted: string,
  { query, signal, isLate }: ViewRequest,
): Promise<SearchResult<RecordMatch>> {
  const byKey = searchesKeys(query);
  const letters = new Map<string, DeadLetterRow & Stack>();
  let read = 0;
  const next = await scanDeadLetters(stream, group, { signal }, (stored) => {
    const { record, partition, attempts, error, stack = '', deadAt = stored.time } = decodeDeadLetter(stored);
    const { id, key, offset } = record;
    read++;
    if ((id === wanted || (byKey && key === wanted)) && !letters.has(id))
      letters.set(id, { id, key, partition, offset, attempts, error, stack, deadAt });
    return byKey ? letters.size >= PAGE_SIZE || isLate() : letters.size > 0;
  });
  const subject = `${group} of ${stream.name}`;
  return {
    matches: Array.from(letters, ([id, letter]) => ({
      title: `Dead letter in ${subject}`,
      query: { view: 'dead-letter', stream: stream.name, group, id },
      letter,
    })),
    isComplete: next === null || letters.has(wanted),
    unsearched:
      next === null || !byKey ? [] : [`the dead letters of ${subject} after the oldest ${read.toLocaleString('en')}`],
  };
}

function toRecordContent({
  data,
  headers = {},
}: {
  readonly data?: unknown;
  readonly headers?: object;
}): RecordContent {
  return { data: formatJson(data), headers: Object.keys(headers).length === 0 ? '' : formatJson(headers) };
}
