/**
 * Session guarantees on replicas that may lag: a client reads its own writes and never sees older data than before,
 * whichever replica answers. Works with Raft, CRDTs, and any replica that reports its position.
 *
 * @module session-token
 */
export { positionsOf, ReplicaBehindError, SessionReplica } from '../replication/session-token/replica.ts';
export type { AppliedLogMember, SessionAnswer, SessionReplicaOptions } from '../replication/session-token/replica.ts';
export {
  comparePositions,
  formatToken,
  joinTokens,
  parseToken,
  Session,
  splitToken,
} from '../replication/session-token/token.ts';
export type { Position, SessionToken } from '../replication/session-token/token.ts';
