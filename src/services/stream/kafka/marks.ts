import type { Assignment, StreamInfo } from '../engine.js';
import { entryOf, type Topics } from './topics.js';

/** A broker takes 4,096 characters of metadata by default, and a note may have 2,000. */
const MAX_STARTS_LENGTH = 1500;

/** What a group has committed for a partition. All but the offset is in the metadata of the commit. */
export interface Mark {
  readonly offset: number | null;
  readonly isCopy?: boolean;
  readonly note?: string | undefined;
  /** Where all partitions of a new group with `from: 'end'` begin, since their first commits come one by one. */
  readonly starts?: readonly number[] | undefined;
  readonly token: number;
  readonly seek: Assignment['seek'];
  /** Who wrote it: the id of the consumer, and the id that Kafka has given it. */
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

/** By partition. */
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
  // A start counts as a copy: nobody has handled what is before it, so a position in a database holds.
  return marks.map((mark, at) =>
    mark.offset === null && at < starts.length ? { ...mark, offset: starts[at]!, isCopy: true } : mark,
  );
}
