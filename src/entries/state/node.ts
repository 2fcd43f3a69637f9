/**
 * Opens a member or a client of a replicated state in one call, over TCP and with a journal on disk. Needs Node.js.
 *
 * @module state/node
 */
export type { BackupCall, BackUpOptions } from '../../replication/state/node/backup.js';
export { connect, type ConnectedClient, type ConnectOptions } from '../../replication/state/node/connect.js';
export { openMember, openMemberOn } from '../../replication/state/node/member.js';
export type { Member, MemberOn, MemberOptions } from '../../replication/state/node/member.js';
export type { InStatefulSet, StatefulSetOptions } from '../../replication/state/node/stateful-set.js';
export { stopOnSignals } from '../../base/waiting/shutdown.js';
