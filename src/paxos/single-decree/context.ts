import { addEffect } from '../../core/machine.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { PendingEffects } from '../../host/consensus/turn.ts';
import type { QuorumSystem } from '../../quorum/system.ts';
import type { Ballot } from '../ballot.ts';
import type { Acceptor, Proposal } from './acceptor.ts';
import type { PaxosMessage, PaxosOutput, PaxosRecord } from './messages.ts';
import type { ResolvedPaxosOptions } from './options.ts';
import type { Promises } from './proposer.ts';
import type { PaxosState } from './state.ts';

/** The rules that differ between classic single-decree Paxos and Fast Paxos, which share the rest of this code. */
export interface PaxosRules {
  /** Phase 2 (b): returns the acceptor's state after it accepts the proposal, or `null` if it rejects the proposal. */
  readonly accept: (acceptor: Acceptor, proposal: Proposal) => Acceptor | null;
  /** Phase 2 (a): the value that must be proposed after these promises; `null` if any value may be proposed. */
  readonly valueToKeep: (promises: Promises) => Uint8Array | null;
  /** The phase 2 quorums of a ballot. */
  readonly acceptors: (ballot: Ballot | null) => QuorumSystem;
  /** Whether a proposer may begin in the fast round. */
  readonly hasFastRound: boolean;
}

/** The context of a step: the machine's options, rules, state and pending effects. */
export interface PaxosContext extends PendingEffects<PaxosMessage, PaxosOutput, PaxosRecord> {
  readonly options: ResolvedPaxosOptions;
  readonly rules: PaxosRules;
  readonly state: PaxosState;
  /** The time of this step. */
  now: number;
}

/** Queues a record to be written to the journal. */
export function write(paxos: PaxosContext, record: PaxosRecord): void {
  paxos.writes = addEffect(paxos.writes, record);
  paxos.state.writeCount++;
}

/**
 * Sends a message once all earlier writes are durable. Messages from a node to itself wait too: its own promise, like
 * any other, must be durable before it counts.
 */
export function sendDurably(paxos: PaxosContext, to: NodeId, message: PaxosMessage): void {
  const after = paxos.state.writeCount;
  if (to === paxos.options.id) paxos.state.toSelf.push({ message, after });
  else paxos.messages = addEffect(paxos.messages, { to, message, after });
}

/** Sends a message to all other members at once. The message must not depend on a pending write. */
export function broadcast(paxos: PaxosContext, message: PaxosMessage): void {
  for (const to of othersOf(paxos.options)) paxos.messages = addEffect(paxos.messages, { to, message, after: 0 });
}

/** All members but this node. */
export function othersOf({ id, members }: ResolvedPaxosOptions): NodeId[] {
  return members.filter((member) => member !== id);
}

/** Emits an output to the host without waiting for pending writes. */
export function output(paxos: PaxosContext, value: PaxosOutput): void {
  paxos.outputs = addEffect(paxos.outputs, { output: value, after: 0 });
}
