/** Validates, sorts and compares lists of cluster members. */
import { InvalidOptionError } from '../../core/errors.ts';
import { isList, listMembers, type FixedMembers } from '../../core/members.ts';
import { checkNodeId, isNodeId, type NodeId } from '../../core/node-id.ts';
import type { Transport } from '../../core/transport.ts';
import { areAddresses, dialNames } from './member-addresses.ts';

/** A member of a cluster and where it is reached. */
export interface Member {
  readonly id: NodeId;
  /** The member's address, in the transport's format; `null` if you set addresses by other means. */
  readonly address: string | null;
}

/** The maximum number of members that each list of a configuration may have. */
export const MAX_MEMBERS = 64;
/** The longest address that a member may have, in characters. */
export const MAX_ADDRESS_LENGTH = 1024;

/** Returns the members in ascending order of id, without extra fields. */
export function inOrder(members: readonly Member[]): Member[] {
  return members.map(({ id, address }) => ({ id, address })).sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** The ids of these members, each once, ascending. */
export function idsOf(...lists: readonly (readonly Member[])[]): NodeId[] {
  return [...new Set(lists.flat().map(({ id }) => id))].sort();
}

/** Whether two sorted lists name the same members at the same addresses. */
export function sameMembers(a: readonly Member[], b: readonly Member[]): boolean {
  return a.length === b.length && a.every(({ id, address }, i) => id === b[i]!.id && address === b[i]!.address);
}

/** Parses an untrusted value into members, in ascending order. Returns `undefined` if it is not a valid list. */
export function parseMembers(value: unknown): Member[] | undefined {
  if (!Array.isArray(value) || value.length > MAX_MEMBERS) return undefined;
  const members: Member[] = [];
  for (const item of value as readonly unknown[]) {
    const { id, address } = Object(item) as Record<string, unknown>;
    if (!isNodeId(id)) return undefined;
    if (address !== null && (typeof address !== 'string' || address.length > MAX_ADDRESS_LENGTH)) return undefined;
    if (members.length > 0 && members.at(-1)!.id >= id) return undefined; // strict order rules out duplicates
    members.push({ id, address });
  }
  return members;
}

/**
 * Checks the initial members, and has the transport dial the names of a list that are addresses.
 *
 * @param self - this node, which must be one of them
 * @param transport - the transport that must accept their addresses; `null` if it is not open yet
 * @param canJoin - whether a node can join the running cluster, as with a replicated log
 * @throws InvalidOptionError
 */
export function checkMembers(
  members: FixedMembers,
  self: NodeId,
  transport: Transport | null,
  canJoin = false,
): Member[] {
  const listed = listMembers('members', members);
  const ids = listed.map(({ id }) => checkNodeId('members', id));
  // A log stores these addresses, so that a restarted member, a new member and a client learn them too.
  const storesNames = isList(members) && areAddresses(ids, transport);
  const list = listed.map((member) =>
    checkMember('members', { address: storesNames ? member.id : null, ...member }, transport),
  );
  if (new Set(ids).size < ids.length) throw new InvalidOptionError('members', ids.join(), 'a list without duplicates');
  if (list.length > MAX_MEMBERS) {
    throw new InvalidOptionError('members', list.length, `a record of at most ${MAX_MEMBERS} members`);
  }
  if (list.length > 0 && !ids.includes(self)) {
    const allowed =
      `a record that includes this node, such as { ${self}: 'host:port' } beside the others, and is the same on all ` +
      (canJoin
        ? 'initial members of a new cluster. To join a running cluster, also set join'
        : 'members from their first start');
    throw new InvalidOptionError('members', ids.join(), allowed);
  }
  if (transport !== null && isList(members) && !storesNames) dialNames(transport, ids);
  return list;
}

/** Checks a member's id, and that the transport accepts the member's address. @throws InvalidOptionError */
export function checkMember(option: string, member: Member, transport: Transport | null): Member {
  const { id, address } = Object(member) as Member;
  const name = `${option}.${checkNodeId(option, id)}`;
  if (address === null) return { id, address };
  if (typeof address !== 'string' || address.length > MAX_ADDRESS_LENGTH || !address.isWellFormed()) {
    throw new InvalidOptionError(name, address, `an address of at most ${MAX_ADDRESS_LENGTH} characters, or null`);
  }
  try {
    transport?.setAddress(transport.id, address); // with the transport's own id, this only validates the address
  } catch (error) {
    throw error instanceof InvalidOptionError ? new InvalidOptionError(name, address, error.allowed) : error;
  }
  return { id, address };
}
