import type { Assignment, StreamInfo } from '../engine.js';
import { entryOf, type Topics } from './topics.js';

/** A broker accepts 4,096 characters of metadata by default, and `note` may use 2,000 of them. */
const MAX_STARTS_LENGTH = 1500;

/** A group's commit for a partition. All fields except `offset` are stored in the commit's metadata. */
export interface Mark {
  readonly offset: number | null;
  readonly isCopy?: boolean;
  readonly note?: string | undefined;
  /**
   * The start offsets of all partitions of a new group with `from: 'end'`. They are stored because the partitions make
   * their first commits separately.
   */
  readonly starts?: readonly number[] | undefined;
  readonly token: number;
  readonly seek: Assignment['seek'];
  /** The id of the consumer that committed. `member` is its Kafka member id. */
  readonly owner?: string;
  readonly member?: string;
}

export function toMetadata({ token, seek, isCopy, note, owner, member, starts }: Mark): string {
  const fits = String(starts).length <= MAX_STARTS_LENGTH;
  return JSON.stringify({ quorate: 1, token, seek, isCopy, note, owner, member, starts: fits ? starts : undefined });
}

/** Other programs and Kafka's tools write other metadata, or none. */
function fromMetadata(metadata: string | null): Omit<Mark, 'offset'> {
  return metadata?.startsWith('{"quorate":1,') === true ? (JSON.parse(metadata) as Mark) : { token: 0, seek: null };
}

/** Reads a group's commits, indexed by partition. */
export async function readMarks(
  topics: Topics,
  stream: StreamInfo,
  group: string,
  signal?: AbortSignal,
): Promise<readonly Mark[]> {
  const request = { groupId: topics.groupIds.idOf(stream, group), topics: [stream.name] };
  const [topic] = await topics.ask(stream, signal, (admin) => admin.fetchOffsets(request));
  const marks = Array.from({ length: stream.partitions }, (_, partition) => {
    const { offset, metadata } = entryOf(topic?.partitions ?? [], partition);
    return { ...fromMetadata(metadata), offset: Number(offset) < 0 ? null : Number(offset) };
  });
  if (marks.every(({ offset }) => offset !== null)) return marks.map((mark) => ({ ...mark, starts: undefined }));
  const starts = marks.find((mark) => mark.starts !== undefined)?.starts ?? [];
  // A start offset counts as a copy: no earlier record was handled, so a position in a database takes precedence.
  return marks.map((mark, at) =>
    mark.offset === null && at < starts.length ? { ...mark, offset: starts[at]!, isCopy: true } : mark,
  );
}
