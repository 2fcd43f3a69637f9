/**
 * Supplies the data for the status page's stream views: a consumer group with the records that it is stuck on, and its
 * dead letters.
 */
import { QuorateError } from '../../../core/errors.ts';
import { countInBatches } from '../../../services/engine-client/operate.ts';
import type { DeadLetter } from '../../../services/stream/groups/dead-letters.ts';
import type { Group, GroupStatus, StuckRecord } from '../../../services/stream/groups/group.ts';
import {
  findDeadLetter,
  pageDeadLetters,
  readRecordAt,
  requireGroup,
  requireStream,
  withStacks,
} from '../../../services/stream/operate.ts';
import type { Stream } from '../../../services/stream/stream.ts';
import type { Streams } from '../../../services/stream/streams.ts';
import { findRecords, readRecordMatch } from './record-search.ts';
import { formatJson, PAGE_SIZE, parameter, type ViewRequest, type Views } from './view.ts';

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

export function streamViews(streams: Streams): Views {
  return {
    group: (request) => readGroup(streams, request),
    'dead-letters': (request) => listDeadLetters(streams, request),
    'dead-letter': (request) => readDeadLetter(streams, request),
    find: (request) => findRecords(streams, request),
    match: async (request) => readRecordMatch(...(await openGroup(streams, request)), request),
  };
}

async function openGroup(streams: Streams, { query, signal }: ViewRequest): Promise<[Stream, Group]> {
  const stream = await requireStream(streams, parameter(query, 'stream'), { signal });
  return [stream, await requireGroup(stream, parameter(query, 'group'), { signal })];
}

/** Reads a group. With the query parameters `partition` and `offset`, it omits the other stuck records. */
async function readGroup(streams: Streams, request: ViewRequest): Promise<GroupDetails> {
  const { query, signal, payloads } = request;
  const [stream, group] = await openGroup(streams, request);
  const { stuck: all = [], ...status } = await group.status({ signal });
  const isSelected = ({ partition, offset }: StuckRecord): boolean =>
    query.get('offset') === null || (query.get('partition') === `${partition}` && query.get('offset') === `${offset}`);
  const shown = await withStacks(stream, group.name, all.filter(isSelected).slice(0, PAGE_SIZE), { signal });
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
  const subject = `${group.name} of ${stream.name}`;
  if (isComplete) throw new QuorateError('not-found', `${subject} has no dead letter ${id}; it may have been replayed`);
  throw new QuorateError(
    'too-large',
    `${id} is not among the oldest dead letters of ${subject}; open it from their list`,
  );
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
