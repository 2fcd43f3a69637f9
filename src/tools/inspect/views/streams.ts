/**
 * Supplies the data for the status page's stream views: a consumer group with the records that it is stuck on, its dead
 * letters, and search by id.
 */
import { QuorateError } from '../../../base/core/errors.js';
import { countInBatches } from '../../../services/engine-client/operate.js';
import type { DeadLetter } from '../../../services/stream/groups/dead-letters.js';
import type { Group, GroupStatus, StuckRecord } from '../../../services/stream/groups/group.js';
import {
  countStreams,
  findDeadLetter,
  pageDeadLetters,
  readRecordAt,
  requireGroup,
  requireStream,
} from '../../../services/stream/operate.js';
import type { Stream } from '../../../services/stream/stream.js';
import type { Streams } from '../../../services/stream/streams.js';
import { formatJson, PAGE_SIZE, parameter, type SearchResult, type ViewRequest, type Views } from './view.js';

/** A record's data and headers as JSON, or `null` if the reader may not see them. */
interface RecordContent {
  readonly data: string | null;
  readonly headers: string | null;
}

const HIDDEN: RecordContent = { data: null, headers: null };

/** A group, with the first records that it is stuck on. */
export interface GroupDetails extends GroupStatus {
  readonly stuck: readonly (StuckRecord & RecordContent)[];
  readonly omittedStuck: number;
}

type DeadLetterRow = Omit<DeadLetter, keyof RecordContent>;

/** A page of dead letters. Pass `next` as the query parameter `after` to get the next page. */
export interface DeadLetterPage {
  readonly letters: readonly DeadLetterRow[];
  readonly next: string | null;
}

export type DeadLetterDetails = DeadLetterRow & RecordContent;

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
  const stuck = await countInBatches(all.slice(0, PAGE_SIZE), signal, async (record) => {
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
    signal,
  });
  if (letter !== null) return { ...letter, ...(payloads === 'none' ? HIDDEN : toRecordContent(letter)) };
  const reason = isComplete ? 'it may have been replayed' : 'only the oldest were searched';
  throw new QuorateError('not-found', `no dead letter ${id} was found in ${group.name} of ${stream.name}; ${reason}`);
}

async function findRecords(streams: Streams, { query, signal }: ViewRequest): Promise<SearchResult> {
  const id = parameter(query, 'id');
  const groups = (await countStreams(streams.engine, signal)).flatMap(({ groups }) => groups);
  const matches: SearchResult['matches'][number][] = [];
  let isComplete = true;
  for (const { stream, group, dead, stuck = [] } of groups) {
    if (stuck.some((record) => record.id === id))
      matches.push({ title: `Record that ${group} of ${stream} is stuck on`, query: { view: 'group', stream, group } });
    if (dead === 0) continue;
    const search = await findDeadLetter(streams.stream(stream), group, id, { signal });
    isComplete &&= search.isComplete;
    if (search.letter !== null)
      matches.push({
        title: `Dead letter in ${group} of ${stream}`,
        query: { view: 'dead-letter', stream, group, id },
      });
  }
  return { matches, isComplete };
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
