import { InvalidOptionError } from './errors.ts';
import { isObject } from './is-object.ts';
import { isPlain } from './is-plain.ts';
import type { NodeId } from './node-id.ts';
import { checkRecord } from './options.ts';

/**
 * Members that do not change: a list of names, or a record of addresses by name, with `null` where the transport knows
 * the address.
 */
export type FixedMembers = Iterable<NodeId> | Readonly<Record<NodeId, string | null>>;

/** An entry of {@link FixedMembers}. An entry of a list has no `address`. */
export interface ListedMember {
  readonly id: NodeId;
  readonly address?: string | null;
}

/** Whether `members` is an array, a set or another iterable object. */
export function isList<Item>(members: Iterable<Item> | object): members is Iterable<Item> {
  return isObject(members) && Symbol.iterator in members;
}

/** Whether `members` is a plain object that is neither a list nor a source. */
export function isRecord(members: unknown): members is Readonly<Record<string, string>> {
  return isObject(members) && isPlain(members) && !isList(members) && !(Symbol.asyncIterator in members);
}

/** Reads a list or a record of members. The caller validates the names and addresses. @throws InvalidOptionError */
export function listMembers(option: string, members: FixedMembers): ListedMember[] {
  if (isList(members) && !(members instanceof Map)) return Array.from(members, (id) => ({ id }));
  const allowed = "a list of ids, or a record of addresses by id, such as { a: '10.0.0.1:4100' }";
  if (Symbol.asyncIterator in Object(members))
    throw new InvalidOptionError(option, members, `${allowed}, not a source`);
  return checkRecord(option, members as Record<NodeId, string | null>, allowed).map(([id, address]) => ({
    id,
    address,
  }));
}

/** The names in a list or a record. A record of weights is refused, since they would be lost. @throws InvalidOptionError */
export function namesOf(option: string, members: FixedMembers): NodeId[] {
  return listMembers(option, members).map(({ id, address }) => {
    if (typeof (address ?? '') === 'string') return id;
    throw new InvalidOptionError(`${option}.${id}`, address, 'an address, or null');
  });
}
