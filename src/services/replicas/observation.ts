import type { Query } from '../../io/sql/query.js';

/**
 * A place in a log of changes, and who wrote it. Indexes of one log can be compared only within one history.
 *
 * |            | `log`             | `writer`          | `index`            |
 * | ---------- | ----------------- | ----------------- | ------------------ |
 * | PostgreSQL | system identifier | timeline          | LSN                |
 * | MariaDB    | GTID domain       | server id         | sequence number    |
 * | MySQL      | server UUID       | hash of the UUID  | transaction number |
 */
export interface Mark {
  readonly log: string;
  readonly writer: string;
  readonly index: number;
}

/** What one poll learns of a server. */
export interface Observation {
  readonly isWritable: boolean;
  /** The writer in the marks of its own writes. */
  readonly writer: string;
  /** PostgreSQL only. A standby may be on a later one than it can tell. */
  readonly timeline?: number;
  /** One mark for each log. A replica shows all changes up to there, and a primary shows none beyond. */
  readonly position: readonly Mark[];
  /** Of a writable server: the last mark that it has of each writer, as far as it knows. */
  readonly history: readonly Mark[];
  /** The server's own clock, read before the position. */
  readonly serverTimeMs: number;
}

/** An observation, and when it was asked for and received by the clock of this process. */
export interface Sample extends Observation {
  readonly sentAt: number;
  readonly answeredAt: number;
}

/** Queries the replication position of one server. Needs no special rights, and leaves no state on the connection. */
export type Probe = (query: Query) => Promise<Observation>;

/** The last mark that a primary has of the log and writer of `mark`. */
export function endOf(primary: Observation, mark: Mark): Mark | undefined {
  return primary.history.find(({ log, writer }) => log === mark.log && writer === mark.writer);
}

/** Whether a primary had this change when it was polled. */
export function includes(primary: Observation, mark: Mark): boolean {
  return mark.index <= (endOf(primary, mark)?.index ?? -1);
}

/** Whether a primary has this change, or may have written it since it was polled. */
export function mayInclude(primary: Observation, mark: Mark): boolean {
  return mark.writer === primary.writer || includes(primary, mark);
}

/** Whether a replica has applied these changes. It and they must be of one history. */
export function hasReached(replica: Observation, marks: readonly Mark[]): boolean {
  return marks.every((mark) => replica.position.some(({ log, index }) => log === mark.log && index >= mark.index));
}

/** Whether marks are of another cluster: the primary knows none of their logs. */
export function areForeign(primary: Observation, marks: readonly Mark[]): boolean {
  return marks.length > 0 && !marks.some((mark) => primary.history.some(({ log }) => log === mark.log));
}

/** The marks of a server that `writer` wrote. */
export function marksBy(writer: string, server: Observation): Mark[] {
  return server.position.filter((mark) => mark.writer === writer);
}

/** A mark for messages. */
export function describeMark({ log, writer, index }: Mark): string {
  return `position ${index} (log ${log}, timeline or server ${writer})`;
}
