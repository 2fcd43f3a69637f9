/**
 * Client sessions on a replicated log: each command is applied exactly once, however often it is proposed. Wrap the
 * state machine in `withSessions` on every member, and call `openSession` on the client.
 *
 * @module host/sessions
 */
export { QuorateError } from '../../base/core/errors.js';
export type { NodeId } from '../../base/core/node-id.js';
export type { ReplicatedLog } from '../../replication/log/replicated-log.js';
export { resultOf, SessionExpiredError } from '../../replication/sessions/answer.js';
export type { SessionAnswer, SessionRefusal } from '../../replication/sessions/answer.js';
export { isWorthRepeating, type Proposer, type RepeatOptions } from '../../replication/sessions/retrying-call.js';
export { inBatches } from '../../replication/sessions/compat.js';
export type { InBatchesOptions } from '../../replication/sessions/compat.js';
export { LeaderRoute, serveClients, type AskOptions } from '../../replication/sessions/leader-route.js';
export type { LeaderRouteOptions } from '../../replication/sessions/route-options.js';
export type { SessionLimits } from '../../replication/sessions/limits.js';
export { openSession, type Session, type SessionStatus } from '../../replication/sessions/session.js';
export { plainCommand, sessionLimits, sessionRules } from '../../replication/sessions/session-command.js';
export type { SessionOptions } from '../../replication/sessions/session-options.js';
export { withSessions } from '../../replication/sessions/with-sessions.js';
export type {
  SessionMachine,
  SessionMachineStatus,
  WithSessionsOptions,
} from '../../replication/sessions/with-sessions.js';
