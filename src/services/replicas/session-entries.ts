/**
 * Encodes what a session has read and written in its token, so that any process can route its later reads to a replica
 * that has caught up.
 */
import { MalformedError } from '../../core/errors.ts';
import { Session, type Position, type SessionToken, decodeToken } from '../../replication/session-token/token.ts';
import { includes, type LogMark, type Observation } from './observation.ts';

/** The maximum length of a session token, which is the size limit of a cookie. */
const MAX_TOKEN_LENGTH = 4096;

/** How many entries of one router a token may have. */
export const MAX_ENTRIES = 64;

/** A read or write on a server, no later than `timeMs` by the primary's clock. */
interface Access {
  /** The server name for a read, or the writer id for a write. */
  readonly by: string;
  readonly timeMs: number;
}

/** The positions, reads and writes that a session has recorded for one cluster. */
export interface SessionHistory {
  /** The token from which these entries were parsed. */
  readonly token: SessionToken;
  /** The replication log positions that the session has seen. */
  readonly marks: readonly LogMark[];
  /**
   * The session's reads, recorded by time. A log position would not do, because a read may see changes made after its
   * server's last poll.
   */
  readonly reads: readonly Access[];
  /** Writes whose position could not be read. */
  readonly writes: readonly Access[];
}

export const EMPTY_HISTORY: SessionHistory = { token: {}, marks: [], reads: [], writes: [] };

const MARK_PATTERN = /^([\w-]{1,80})\.([\da-f]{1,10})$/;

/**
 * Stores a session's history for one cluster in its token. A token maps names, called shards, to an epoch and an index.
 * This class uses the names below with epoch 0, and leaves other entries alone.
 *
 * | shard               | index                       |
 * | ------------------- | --------------------------- |
 * | `PREFIX.p.LOG.WRITER` | that of a mark            |
 * | `PREFIX.r.SERVER`   | the time of a read          |
 * | `PREFIX.w.WRITER`   | the time of a write without a mark |
 */
export class SessionEntries {
  readonly #prefix: string;

  constructor(prefix: string) {
    this.#prefix = `${prefix}.`;
  }

  /** Parses this cluster's entries from a session's token. @throws MalformedError */
  seenBy(session: Session): SessionHistory {
    const token = session.seen;
    const [marks, reads, writes] = [[] as LogMark[], [] as Access[], [] as Access[]];
    for (const shard of Object.keys(token)) {
      if (!shard.startsWith(this.#prefix)) continue;
      const { index } = token[shard]!;
      const kind = shard.slice(this.#prefix.length, this.#prefix.length + 2);
      const by = shard.slice(this.#prefix.length + 2);
      const mark = kind === 'p.' ? MARK_PATTERN.exec(by) : null;
      if (mark !== null) marks.push({ log: mark[1]!, writer: mark[2]!, index });
      else if (kind === 'r.' || kind === 'w.') (kind === 'r.' ? reads : writes).push({ by, timeMs: index });
      else throw malformedError('has an invalid entry');
    }
    if (marks.length + reads.length + writes.length > MAX_ENTRIES)
      throw malformedError(`has more than ${MAX_ENTRIES} entries for one cluster`);
    return { token, marks, reads, writes };
  }

  /**
   * Adds log positions to a session, and drops those of former primaries that they supersede. A position that the
   * current primary lacks was lost in a failover, and is kept so that the loss is reported.
   */
  addMarks(session: Session, marks: readonly LogMark[], primary: Observation): void {
    for (const mark of marks) {
      const isRaised = raiseIndex(session, this.#shardOf(mark), mark.index);
      if (!isRaised || mark.writer !== primary.writer || primary.history.length === 1) continue;
      const isReplaced = (old: LogMark): boolean =>
        old.log === mark.log && old.writer !== mark.writer && old.index <= mark.index && includes(primary, old);
      const replaced = this.seenBy(session).marks.filter(isReplaced);
      dropEntries(session, (shard) => replaced.some((old) => this.#shardOf(old) === shard));
    }
  }

  /**
   * Records a finished read. `covered` is the session's history when the read began. The server had caught up with that
   * history, so the new entry replaces the earlier reads. A read on a replica also replaces the earlier writes.
   */
  addRead(session: Session, { by, timeMs }: Access, covered: SessionHistory, isOnReplica: boolean): void {
    const [reads, writes] = [`${this.#prefix}r.`, `${this.#prefix}w.`];
    dropEntries(
      session,
      (shard, position) =>
        covered.token[shard] === position && (shard.startsWith(reads) || (isOnReplica && shard.startsWith(writes))),
    );
    raiseIndex(session, reads + by, timeMs);
  }

  /** Adds a write whose position is not known. */
  addWrite(session: Session, { by, timeMs }: Access): void {
    raiseIndex(session, `${this.#prefix}w.${by}`, timeMs);
  }

  /**
   * Removes the entry that {@link addWrite} made for `writer`, unless the entry differs from that in the earlier token
   * `covered`. Call it once the session has a later log position from the same writer.
   */
  dropWrite(session: Session, writer: string, covered: SessionToken): void {
    const shard = `${this.#prefix}w.${writer}`;
    if (shard in covered) dropEntries(session, (name, position) => name === shard && position === covered[shard]);
  }

  #shardOf({ log, writer }: LogMark): string {
    return `${this.#prefix}p.${log}.${writer}`;
  }
}

/** Raises the session's index for a shard. Returns whether it changed. */
function raiseIndex(session: Session, shard: string, index: number): boolean {
  if ((session.seen[shard]?.index ?? -1) >= index) return false;
  session.seen = { ...session.seen, [shard]: { epoch: 0, index } };
  return true;
}

function dropEntries(session: Session, isDropped: (shard: string, position: Position) => boolean): void {
  const entries = Object.entries(session.seen);
  session.seen = Object.fromEntries(entries.filter(([shard, position]) => !isDropped(shard, position)));
}

/** Restores a session from an untrusted token, which may be percent-encoded as in a cookie. @throws MalformedError */
export function sessionOf(token: unknown): Session {
  const session = new Session();
  if (token === undefined || token === null) return session;
  if (typeof token !== 'string') throw malformedError('is not a string');
  if (token.length > MAX_TOKEN_LENGTH) throw malformedError(`is longer than ${MAX_TOKEN_LENGTH} characters`);
  const text = decodeToken(token);
  if (/[^!-~]/.test(text)) throw malformedError('has invalid characters');
  session.receive(text);
  return session;
}

function malformedError(problem: string): MalformedError {
  return new MalformedError(`the session token ${problem}; send session.token unchanged, or begin a new session`);
}
