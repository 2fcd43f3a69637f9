import type { Query } from '../../engines/sql/query.ts';

/**
 * A position (a mark) in a database's replication log, with the server or timeline that wrote it. Indexes of one log
 * can be compared only within one history.
 *
 * |            | `log`             | `writer`          | `index`            |
 * | ---------- | ----------------- | ----------------- | ------------------ |
 * | PostgreSQL | system identifier | timeline          | LSN                |
 * | MariaDB    | GTID domain       | server id         | sequence number    |
 * | MySQL      | server UUID       | hash of the UUID  | transaction number |
 */
export interface LogMark {
  readonly log: string;
  readonly writer: string;
  readonly index: number;
}

/** The result of polling a server. */
export interface Observation {
  readonly isWritable: boolean;
  /** The `writer` id of this server's own writes. */
  readonly writer: string;
  /** The WAL timeline (PostgreSQL only). A standby may already be on a later timeline than it reports. */
  readonly timeline?: number;
  /**
   * The server's position in each replication log. For a replica it is a lower bound on the visible changes; for a
   * primary, an upper bound.
   */
  readonly position: readonly LogMark[];
  /** For a writable server: the last position that it has from each current or former primary. */
  readonly history: readonly LogMark[];
  /** The server's own clock, read before the position. */
  readonly serverTimeMs: number;
}

/** An observation with the local times of its request and response. */
export interface Sample extends Observation {
  readonly sentAt: number;
  readonly answeredAt: number;
}

/**
 * Queries the replication position of one server. Needs no special privileges, and leaves no state on the connection.
 */
export type Probe = (query: Query) => Promise<Observation>;

/** The primary's last position for the same log and writer as `mark`; `undefined` if it has none. */
export function endOf(primary: Observation, mark: LogMark): LogMark | undefined {
  return primary.history.find(({ log, writer }) => log === mark.log && writer === mark.writer);
}

/** Whether a primary had this change when it was polled. */
export function includes(primary: Observation, mark: LogMark): boolean {
  return mark.index <= (endOf(primary, mark)?.index ?? -1);
}

/** Whether a primary has this change, or may have written it since it was polled. */
export function mayInclude(primary: Observation, mark: LogMark): boolean {
  return mark.writer === primary.writer || includes(primary, mark);
}

/** Whether a replica has applied these changes. The replica and the marks must share one history. */
export function hasReached(replica: Observation, marks: readonly LogMark[]): boolean {
  return marks.every((mark) => replica.position.some(({ log, index }) => log === mark.log && index >= mark.index));
}

/** Whether marks are from another cluster: the primary knows none of their logs. */
export function areForeign(primary: Observation, marks: readonly LogMark[]): boolean {
  return marks.length > 0 && !marks.some((mark) => primary.history.some(({ log }) => log === mark.log));
}

/** The log positions of `server` whose changes originated at `writer`. */
export function marksWrittenBy(writer: string, server: Observation): LogMark[] {
  return server.position.filter((mark) => mark.writer === writer);
}

/** Formats a mark for error messages. */
export function describeMark({ log, writer, index }: LogMark): string {
  return `position ${index} (log ${log}, timeline or server ${writer})`;
}
