/**
 * Helpers for a cluster's configuration: its voters, its learners and, during a membership change, its previous
 * (`outgoing`) voters.
 */
import type { NodeId } from '../../core/node-id.ts';
import { idsOf, inOrder } from '../../host/driver/members.ts';
import { majorityOf, reachedByMajority } from '../../quorum/majority.ts';
import { and, type QuorumSystem } from '../../quorum/system.ts';
import type { Configuration, Member } from './entry.ts';

/**
 * Builds a configuration from these voters and learners, in canonical order.
 *
 * @param learners - members that do not vote; default none
 * @group Machine
 */
export function configurationOf(voters: readonly Member[], learners: readonly Member[] = []): Configuration {
  return { voters: inOrder(voters), outgoing: [], learners: inOrder(learners) };
}

/** Values derived from a configuration. Configurations are immutable, so the values are computed once. */
interface MemberSummary {
  readonly voters: readonly NodeId[];
  /** The ids of all members, ascending. */
  readonly ids: readonly NodeId[];
}

const summaries = new WeakMap<Configuration, MemberSummary>();

function summaryOf(configuration: Configuration): MemberSummary {
  if (!summaries.has(configuration)) {
    const { voters, outgoing, learners } = configuration;
    const ids = idsOf(voters, outgoing, learners);
    summaries.set(configuration, { voters: [...new Set([...idsOf(voters), ...idsOf(outgoing)])], ids });
  }
  return summaries.get(configuration)!;
}

/**
 * The highest value that a majority of the voters has reached and, during joint consensus, also a majority of the old
 * voters (Raft paper, section 6).
 */
export function reachedIn({ voters, outgoing }: Configuration, valueOf: (id: NodeId) => number): number {
  return Math.min(reachedByMajority(voters, valueOf), reachedByMajority(outgoing, valueOf));
}

/** The quorums of a configuration as a quorum system, which {@link reachedIn} evaluates without building it. */
export function quorumIn({ voters, outgoing }: Configuration): QuorumSystem {
  const incoming = majorityOf(idsOf(voters));
  return outgoing.length === 0 ? incoming : and(incoming, majorityOf(idsOf(outgoing)));
}

/** The ids of all voters, including the old voters of a joint configuration. */
export function voterIdsIn(configuration: Configuration): readonly NodeId[] {
  return summaryOf(configuration).voters;
}

/** The ids of all members, learners too, ascending. */
export function memberIdsIn(configuration: Configuration): readonly NodeId[] {
  return summaryOf(configuration).ids;
}

/** Cached, because a leader checks each large command against the limits of all members. */
const memberLists = /* @__PURE__ */ new WeakMap<Configuration, readonly Member[]>();

/** Every member once, with its address. */
export function membersIn(configuration: Configuration): readonly Member[] {
  if (!memberLists.has(configuration)) {
    const { voters, outgoing, learners } = configuration;
    const byId = new Map([...outgoing, ...learners, ...voters].map((member) => [member.id, member]));
    memberLists.set(configuration, inOrder([...byId.values()]));
  }
  return memberLists.get(configuration)!;
}

/** Whether a configuration is joint: the transition from one set of voters to another (section 6). */
export function isJoint(configuration: Configuration): boolean {
  return configuration.outgoing.length > 0;
}
