/**
 * Opens a member or a client of a replicated state in one call, over TCP and with a journal on disk. Also has
 * a state machine in SQLite. Needs Node.js.
 *
 * @module state/node
 */
export type { BackupCall, BackUpOptions } from '../../replication/state/node/backup.ts';
export { connect, type ConnectedClient, type ConnectOptions } from '../../replication/state/node/connect.ts';
export { openMember, openMemberOn } from '../../replication/state/node/member.ts';
export type { Member, MemberOn, MemberOptions } from '../../replication/state/node/member.ts';
export type { SqliteResult } from '../../replication/state/node/sqlite/commands.ts';
export {
  sqliteStateMachine,
  type SqliteStateMachine,
  type SqliteStateMachineOptions,
} from '../../replication/state/node/sqlite/state-machine.ts';
export type { InStatefulSet, StatefulSetOptions } from '../../replication/state/node/stateful-set.ts';
export { stopOnSignals } from '../../core/waiting/shutdown.ts';
