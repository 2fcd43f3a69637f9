/**
 * A member or a client of a replicated state in one call, over TCP and with a journal in files. Needs Node.js.
 *
 * @module state/node
 */
export { connect } from './node/connect.js';
export type { ConnectOptions } from './node/connect.js';
export { openMember, openMemberOn } from './node/member.js';
export type { Member, MemberOn, MemberOptions } from './node/member.js';
export { stopOnSignals } from '../waiting/shutdown.js';
