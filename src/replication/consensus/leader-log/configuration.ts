/**
 * Helpers for a cluster's configuration: its voters, its learners and, during a membership change, its previous
 * (`outgoing`) voters.
 */
import type { NodeId } from '../../../base/core/node-id.js';
import { majorityOf } from '../../../base/quorum/majority.js';
import { makeSystem, type QuorumSystem } from '../../../base/quorum/system.js';
import { idsOf, inOrder } from '../../../io/driver/members.js';
import type { Configuration, Member } from './entry.js';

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
  /**
   * A majority of the voters and, during joint consensus, also a majority of the old voters (Raft paper, section 6).
   */
  readonly quorum: QuorumSystem;
  /** The ids of all members, ascending. */
  readonly ids: readonly NodeId[];
}

const summaries = new WeakMap<Configuration, MemberSummary>();

function summaryOf(configuration: Configuration): MemberSummary {
  return summaries.get(configuration) ?? summarize(configuration);
}

function summarize(configuration: Configuration): MemberSummary {
  const { voters, outgoing, learners } = configuration;
  const incoming = majorityOf(idsOf(voters));
  // Require both majorities. The `joint` helper does the same, but its argument checks would increase the bundle size.
  const quorum = outgoing.length === 0 ? incoming : makeSystem(2, [incoming, majorityOf(idsOf(outgoing))]);
  const summary = { quorum, ids: idsOf(voters, outgoing, learners) };
  summaries.set(configuration, summary);
  return summary;
}

/** The quorum system of a configuration. */
export function quorumIn(configuration: Configuration): QuorumSystem {
  return summaryOf(configuration).quorum;
}

/** The ids of all voters, including the old voters of a joint configuration. */
export function voterIdsIn(configuration: Configuration): readonly NodeId[] {
  return quorumIn(configuration).members;
}

/** The ids of all members, learners too, ascending. */
export function memberIdsIn(configuration: Configuration): readonly NodeId[] {
  return summaryOf(configuration).ids;
}

/** Every member once, with its address. */
export function membersIn({ voters, outgoing, learners }: Configuration): readonly Member[] {
  const byId = new Map([...outgoing, ...learners, ...voters].map((member) => [member.id, member]));
  return inOrder([...byId.values()]);
}

/** Whether a configuration is joint: the transition from one set of voters to another (section 6). */
export function isJoint(configuration: Configuration): boolean {
  return configuration.outgoing.length > 0;
}
