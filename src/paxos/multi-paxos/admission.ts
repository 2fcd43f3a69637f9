/**
 * Admission keeps a member that has lost its journal from voting again. Each journal has a random identity, stored in
 * its first (`founding`) record. An initial member announces that identity in an `introduction` message, and collects
 * the replies in `state.introductions`. The other members store the identity in `state.acquaintances`.
 */
import type { NodeId } from '../../core/node-id.ts';
import { registerIdentity, recordIntroductionReply } from '../../host/consensus/admission.ts';
import { CLUSTER_ID_KEY } from '../../host/log/cluster-id.ts';
import { output, send, write, type Node } from './context.ts';
import type { MultiPaxosRecord } from './entry.ts';
import type { Introduction, IntroductionReply } from './messages.ts';
import { isChangingMembers } from './proposer.ts';
import { becomeFollower, otherMembers, otherVoters, resetElectionTimer } from './roles.ts';
import { currentMembership } from './state.ts';

/** Sends this node's journal identity to the voters that have not replied yet, and sets the timer to resend it. */
export function introduce(node: Node): void {
  const { state, options, now } = node;
  state.timers.introduction = state.introduced ? Infinity : now + options.heartbeatIntervalMs;
  if (state.introduced) return;
  const others = otherVoters(node);
  for (const id of others) {
    if (state.introductions[id] === undefined) send(node, id, { type: 'introduction', identity: state.identity! });
  }
  if (others.length === 0) admit(node);
}

/** Records the sender's journal identity at first contact. Replies with the recorded identity once that is durable. */
export function handleIntroduction(node: Node, from: NodeId, { identity }: Introduction): void {
  const { state } = node;
  if (!otherMembers(node).includes(from)) return;
  const persist = (): number => write(node, { type: 'acquaintance', member: from, identity });
  const known = registerIdentity(state, from, identity, persist);
  send(node, from, { type: 'introductionReply', identity, known }, state.writeCount);
}

/**
 * Admits this node once all other voters have confirmed its journal. A majority is not enough, because flexible quorums
 * can have any size.
 */
export function handleIntroductionReply(node: Node, from: NodeId, reply: IntroductionReply): void {
  const { state } = node;
  const others = otherVoters(node);
  if (state.introduced || !others.includes(from)) return;
  const isKnown = recordIntroductionReply(state, from, reply);
  if (isKnown === false) return deny(node, from);
  if (isKnown === true && others.every((id) => state.introductions[id] === true)) admit(node);
}

/**
 * Whether this node leads a cluster that it bootstrapped alone, and has never added a member. If another leader still
 * contacts this node, the node must have lost a journal in which it added members. The entries that it has chosen since
 * then conflict with the log of those members.
 */
export function hasAlwaysLedAlone(node: Pick<Node, 'state'>): boolean {
  const { state } = node;
  const { index, data } = currentMembership(state);
  if (state.role !== 'leader' || index > 0 || data.voters.length + data.learners.length > 1) return false;
  return !isChangingMembers(node);
}

/** Persists the encoded cluster id that the host provides. */
export function saveClusterId(node: Node, encoded: string): void {
  node.state.acquaintances[CLUSTER_ID_KEY] = encoded;
  write(node, { type: 'acquaintance', member: CLUSTER_ID_KEY, identity: encoded });
}

/** Stops this node from taking part, because the member `by` knows it with a different journal. */
export function deny(node: Node, by: NodeId): void {
  const { state } = node;
  becomeFollower(node, null);
  state.admitted = false;
  output(node, { type: 'denied', by });
}

function admit(node: Node): void {
  const { state } = node;
  if (!state.admitted) resetElectionTimer(node);
  state.admitted = true;
  state.introduced = true;
  state.timers.introduction = Infinity;
  write(node, { type: 'introduced' });
}

/**
 * The records for all durable state other than votes. A checkpoint must carry them over. `begun` is the highest ballot
 * that this node has started.
 */
export function checkpointRecords({ state }: Node): MultiPaxosRecord[] {
  const { promised, begun, chosenIndex, identity, admitted, introduced, acquaintances } = state;
  const records: MultiPaxosRecord[] = [{ type: 'ballots', promised, begun, chosenIndex }];
  const membership = currentMembership(state).data;
  if (identity !== null) records.push({ type: 'founding', membership, identity, admitted });
  if (identity !== null && introduced) records.push({ type: 'introduced' });
  for (const [member, known] of Object.entries(acquaintances)) {
    records.push({ type: 'acquaintance', member, identity: known });
  }
  return records;
}
