/**
 * Session guarantees on replicas that may be behind: a client reads what it wrote and never sees older data than before, whichever
 * replica answers. For replicas of Raft, of merged values, and of anything that tells its position.
 *
 * @module session-token
 */
export { positionsOf, ReplicaBehindError, SessionReplica } from '../replication/session-token/replica.js';
export type { AppliedLogMember, SessionAnswer, SessionReplicaOptions } from '../replication/session-token/replica.js';
export {
  comparePositions,
  formatToken,
  joinTokens,
  parseToken,
  Session,
  splitToken,
} from '../replication/session-token/token.js';
export type { Position, SessionToken } from '../replication/session-token/token.js';
