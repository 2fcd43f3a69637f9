/**
 * Starts a member of a large group in one call, over UDP and TCP. Needs Node.js.
 *
 * @module membership/node
 */
export { openMembership, type OpenMembershipOptions } from '../../replication/membership/node/open.ts';
export type { GroupMember, ReadyOptions } from '../../replication/membership/node/group-member.ts';
export type { KeyRotation } from '../../replication/membership/node/rotate-key.ts';
