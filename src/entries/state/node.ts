/**
 * Opens a member or a client of a replicated state in one call, over TCP and with a journal on disk. Needs Node.js.
 *
 * @module state/node
 */
export type { BackupCall, BackUpOptions } from '../../replication/state/node/backup.ts';
export { connect, type ConnectedClient, type ConnectOptions } from '../../replication/state/node/connect.ts';
export { openMember, openMemberOn } from '../../replication/state/node/member.ts';
export type { Member, MemberOn, MemberOptions } from '../../replication/state/node/member.ts';
export type { InStatefulSet, StatefulSetOptions } from '../../replication/state/node/stateful-set.ts';
export { stopOnSignals } from '../../core/waiting/shutdown.ts';
