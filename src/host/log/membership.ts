/** Validates membership changes, and computes the steps from the current members to the requested ones. */
import { InvalidOptionError } from '../../core/errors.ts';
import { isObject } from '../../core/is-object.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import { checkList } from '../../core/options.ts';
import type { Transport } from '../../core/transport.ts';
import { checkMember, idsOf, inOrder, MAX_MEMBERS, parseMembers, sameMembers, type Member } from '../driver/members.ts';
import type { MembershipChange, MembershipRequest } from './replicated-log.ts';

/** The voters and the learners, each in ascending order of id. */
export interface Membership {
  readonly voters: readonly Member[];
  readonly learners: readonly Member[];
}

/** The members that result from applying a change to the current members. */
export function targetOf({ voters, learners }: Membership, change: MembershipChange): Membership {
  if (change.type === 'set') {
    const listedIds = idsOf(change.voters);
    const others = change.learners.filter(({ id }) => !listedIds.includes(id));
    return { voters: inOrder(change.voters), learners: inOrder(others) };
  }
  const changedId = change.type === 'add' ? change.member.id : change.member;
  const target = {
    voters: voters.filter(({ id }) => id !== changedId),
    learners: learners.filter(({ id }) => id !== changedId),
  };
  if (change.type === 'add') target[`${change.as}s`].push(change.member);
  return { voters: inOrder(target.voters), learners: inOrder(target.learners) };
}

/**
 * Whether the members can be changed to the target: the target has a voter, no member is both voter and learner, and
 * old and new members together do not exceed `MAX_MEMBERS`.
 */
export function isReachable(currentIds: readonly NodeId[], { voters, learners }: Membership): boolean {
  const listedIds = idsOf(voters, learners);
  const peakSize = new Set([...currentIds, ...listedIds]).size;
  return voters.length > 0 && listedIds.length === voters.length + learners.length && peakSize <= MAX_MEMBERS;
}

/**
 * The first step of a change: the current members, plus the new members as learners; `null` if there are no new
 * members. A learner with a new address counts as new, or it might never be reached.
 */
export function withNewLearners(current: Membership, target: Membership): Membership | null {
  const voters = idsOf(current.voters);
  const isKnown = ({ id, address }: Member): boolean =>
    voters.includes(id) || current.learners.some((learner) => learner.id === id && learner.address === address);
  const newMembers = [...target.voters, ...target.learners].filter((member) => !isKnown(member));
  if (newMembers.length === 0) return null;
  const others = current.learners.filter(({ id }) => !idsOf(newMembers).includes(id));
  return { voters: current.voters, learners: inOrder([...others, ...newMembers]) };
}

/**
 * The next membership on the way to `target`. New members join as learners, and become voters once they have caught up.
 * Returns `reached` if no step is left, and `later` while a future voter is still catching up.
 */
export function nextMembers(
  current: Membership,
  target: Membership,
  hasCaughtUp: (id: NodeId) => boolean,
): Membership | 'reached' | 'later' {
  const joined = withNewLearners(current, target);
  if (joined !== null) return joined;
  const voters = idsOf(current.voters);
  if (!target.voters.every(({ id }) => voters.includes(id) || hasCaughtUp(id))) return 'later';
  const isReached = sameMembers(current.voters, target.voters) && sameMembers(current.learners, target.learners);
  return isReached ? 'reached' : { voters: target.voters, learners: target.learners };
}

/** Parses an untrusted value. Returns `undefined` if it is not a valid membership. */
export function parseMembership(value: unknown): Membership | undefined {
  const raw = Object(value) as Record<string, unknown>;
  const voters = parseMembers(raw.voters);
  const learners = parseMembers(raw.learners);
  if (voters === undefined || learners === undefined) return undefined;
  return learners.some(({ id }) => voters.some((voter) => voter.id === id)) ? undefined : { voters, learners };
}

/**
 * Validates a membership change before it is stored permanently.
 *
 * @param transport - the transport that will connect to the members
 * @throws InvalidOptionError
 */
export function checkChange(change: MembershipRequest, transport: Transport): MembershipChange {
  // A client's request may hold any value.
  if (!isObject(change))
    throw new InvalidOptionError('change', change, "an object such as { type: 'remove', member: 'c' }");
  switch (change.type) {
    case 'set': {
      const check = (option: 'voters' | 'learners'): Member[] =>
        checkList(option, change[option], 'members').map((member) => checkMember(option, member, transport));
      const [voters, learners] = [check('voters'), check('learners')];
      requireDistinct('voters', voters);
      requireDistinct('learners', learners);
      return { type: 'set', voters, learners };
    }
    case 'add': {
      const member = checkMember('member', change.member, transport);
      const { role, as = role ?? 'voter' } = change as { readonly role?: 'voter'; readonly as?: 'voter' };
      if (as !== 'voter' && as !== 'learner') throw new InvalidOptionError('role', as, "'voter' or 'learner'");
      return { type: 'add', member, as };
    }
    case 'remove':
      return { type: 'remove', member: checkNodeId('member', change.member) };
    default:
      throw new InvalidOptionError('type', (change as { type: unknown }).type, "'set', 'add' or 'remove'");
  }
}

function requireDistinct(option: string, members: readonly Member[]): void {
  const ids = members.map(({ id }) => id);
  if (new Set(ids).size < ids.length) throw new InvalidOptionError(option, ids.join(), 'a list without duplicates');
}
