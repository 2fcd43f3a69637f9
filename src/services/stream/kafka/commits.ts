/**
 * Reads and encodes a consumer group's Kafka offset commits. Quorate's own per-partition state is stored as JSON in
 * each commit's metadata.
 */
import { unavailableError } from '../../../engines/client/errors.ts';
import type { Assignment, StreamInfo } from '../engine.ts';
import type { KafkaAdmin } from './client.ts';
import type { Topics } from './topics.ts';

/**
 * The maximum length of the serialized `starts`. A broker accepts 4,096 characters of commit metadata by default, and
 * the field `note` may use 2,000 of them.
 */
const MAX_STARTS_LENGTH = 1500;

/** A group's commit for a partition. All fields except `offset` are stored in the commit's metadata. */
export interface KafkaCommit {
  readonly offset: number | null;
  /** Whether the offset only mirrors a position that is stored in the consumer's own database. */
  readonly isCopy?: boolean;
  /** Opaque metadata for the partition's next owner. */
  readonly note?: string | undefined;
  /**
   * The start offsets of all partitions of a new group with `from: 'end'`. They are stored because the partitions make
   * their first commits separately.
   */
  readonly starts?: readonly number[] | undefined;
  /** The fencing token of the owner that committed. */
  readonly token: number;
  readonly seek: Assignment['seek'];
  /** The id of the consumer that committed. `member` is its Kafka member id. */
  readonly owner?: string;
  readonly member?: string;
}

/** A partition's commit as Kafka stores it. */
export interface OffsetCommit {
  readonly partition: number;
  readonly offset: string;
  readonly metadata: string;
}

/** Kafka's response to a request for the offsets of one topic. */
export type FetchedOffsets = Awaited<ReturnType<KafkaAdmin['fetchOffsets']>>;

export function toMetadata({ token, seek, isCopy, note, owner, member, starts }: KafkaCommit): string {
  const fits = String(starts).length <= MAX_STARTS_LENGTH;
  return JSON.stringify({ quorate: 1, token, seek, isCopy, note, owner, member, starts: fits ? starts : undefined });
}

/** Parses a commit's metadata. Returns defaults for metadata from other programs or Kafka's tools. */
function fromMetadata(metadata: string | null): Omit<KafkaCommit, 'offset'> {
  return metadata?.startsWith('{"quorate":1,') === true
    ? (JSON.parse(metadata) as KafkaCommit)
    : { token: 0, seek: null };
}

/** Reads a group's commits, indexed by partition. */
export async function readCommits(
  topics: Topics,
  stream: StreamInfo,
  group: string,
  signal?: AbortSignal,
): Promise<readonly KafkaCommit[]> {
  const request = { groupId: topics.groupIds.idOf(stream, group), topics: [stream.name] };
  return parseCommits(stream, await topics.callAdmin(stream, signal, (admin) => admin.fetchOffsets(request)));
}

/** Returns a group's commits, indexed by partition. */
export function parseCommits(stream: StreamInfo, [topic]: FetchedOffsets): readonly KafkaCommit[] {
  const commits = Array.from({ length: stream.partitions }, (_, partition) => {
    // The admin client returns only the partitions in its metadata, which may briefly be incomplete.
    const entry = topic?.partitions.find((candidate) => candidate.partition === partition);
    if (entry === undefined) throw unavailableError('Kafka', `its answer lacks partition ${partition}`);
    const { offset, metadata } = entry;
    return { ...fromMetadata(metadata), offset: Number(offset) < 0 ? null : Number(offset) };
  });
  if (commits.every(({ offset }) => offset !== null))
    return commits.map((commit) => ({ ...commit, starts: undefined }));
  const starts = commits.find((commit) => commit.starts !== undefined)?.starts ?? [];
  // Flag a start offset as a mere copy, so that an offset in the consumer's own database overrides it. It does not
  // stand for records that were handled.
  return commits.map((commit, partition) =>
    commit.offset === null && partition < starts.length
      ? { ...commit, offset: starts[partition]!, isCopy: true }
      : commit,
  );
}
