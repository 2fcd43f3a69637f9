import { assertInvariant } from '../../core/invariant.ts';
import { NOTHING, type Effects, type Input, type Machine } from '../../core/machine.ts';
import type { NodeId } from '../../core/node-id.ts';
import { takeEffects } from '../../host/consensus/turn.ts';
import { accept, assertAcceptorChange } from './acceptor.ts';
import { sendInquiry } from './admission.ts';
import type { PaxosContext, PaxosRules } from './context.ts';
import type { PaxosCommand, PaxosMessage, PaxosOutput, PaxosRecord } from './messages.ts';
import { resolveOptions, type PaxosOptions, type ResolvedPaxosOptions } from './options.ts';
import { valueToKeep } from './proposer.ts';
import { finishStep, propose, receive } from './rules.ts';
import type { PaxosState } from './state.ts';

/**
 * One node of single-decree Paxos as a {@link Machine}: proposer, acceptor and learner of one value, after "Paxos Made
 * Simple" (Lamport 2001), section 2. The three roles are in `proposer.ts`, `acceptor.ts` and `learner.ts`; `rules.ts`
 * combines them. Quorums are those of Flexible Paxos.
 *
 * It does no I/O. Use a `PaxosNode` to run it; use the machine directly to simulate, check or embed the protocol. For
 * more than one value, use a replicated log: with this machine, each value costs both phases.
 *
 * @group Machine
 */
export class PaxosMachine implements Machine<PaxosMessage, PaxosCommand, PaxosOutput, PaxosRecord, PaxosState> {
  readonly #paxos: PaxosContext;

  /** Use {@link createPaxos}. @internal */
  constructor(options: ResolvedPaxosOptions, state: PaxosState, rules: PaxosRules) {
    this.#paxos = { options, rules, state, now: 0, ...NOTHING };
  }

  /** The next deadline: for a new ballot (`attempt`), or for asking the others for the chosen value (`inquiry`). */
  get wakeAt(): number {
    const { attempt, inquiry } = this.#paxos.state.timers;
    return Math.min(attempt, inquiry);
  }

  /** @internal */
  get writesTaken(): number {
    return this.#paxos.state.writeCount - this.#paxos.writes.length;
  }

  /** Processes one input. */
  step(input: Input<PaxosMessage, PaxosCommand>, now: number): void {
    const paxos = this.#paxos;
    const { acceptor, chosen } = paxos.state;
    paxos.now = now;
    if (input.type === 'stored') paxos.state.storedCount = input.upTo;
    if (input.type === 'command') propose(paxos, input.command.value);
    const isMember = (id: NodeId): boolean => paxos.options.members.includes(id);
    if (input.type === 'peer' && input.up && isMember(input.id)) sendInquiry(paxos, input.id);
    if (input.type === 'message' && isMember(input.from)) receive(paxos, input.from, input.message);
    finishStep(paxos);
    assertInvariant(chosen === null || paxos.state.chosen === chosen, 'the chosen value never changes');
    if (paxos.state.acceptor !== acceptor) assertAcceptorChange(acceptor, paxos.state.acceptor);
  }

  /** Returns the effects produced since the last call. */
  take(): Effects<PaxosMessage, PaxosOutput, PaxosRecord> {
    return takeEffects(this.#paxos);
  }

  /** The live state: copy it before the next step, and do not change it. */
  state(): PaxosState {
    return this.#paxos.state;
  }
}

/**
 * Creates a machine from a state. The state comes from {@link initialPaxosState}, brought up to date by
 * {@link replayPaxos}, or from another machine that this one replaces. The machine mutates the state.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 * @throws DisjointQuorumsError when a quorum of phase 1 and one of phase 2 have no common member
 * @group Machine
 */
export function createPaxos(options: PaxosOptions, state: PaxosState): PaxosMachine {
  const resolved = resolveOptions(options);
  const { phase2 } = resolved.quorums;
  return new PaxosMachine(resolved, state, { accept, valueToKeep, acceptors: () => phase2, hasFastRound: false });
}
