import { assertInvariant } from '../../core/invariant.ts';
import { NOTHING, type Effects, type Input, type Machine } from '../../core/machine.ts';
import { takeEffects, dispatchInput, type TurnRules } from '../../host/consensus/turn.ts';
import { idsOf } from '../../host/driver/members.ts';
import { compareBallots, type Ballot } from '../ballot.ts';
import type { MultiPaxosCommand, MultiPaxosOutput, MultiPaxosRole } from './commands.ts';
import { newTurn, output, quorumsOf, handleStored, type Node } from './context.ts';
import type { MultiPaxosRecord } from './entry.ts';
import type { MultiPaxosMessage } from './messages.ts';
import { resolveOptions, type MultiPaxosOptions } from './options.ts';
import { finishTurn, peerChanged, receive, runCommand, wake } from './rules.ts';
import { currentMembership, finishReplay, type MultiPaxosState } from './state.ts';
import { lastIndex } from './vote-log.ts';

/** The handler for each kind of input. A turn is the batch of inputs between two calls of `take`. */
const RULES: TurnRules<Node, MultiPaxosMessage, MultiPaxosCommand> = {
  receive,
  runCommand,
  stored: handleStored,
  peerChanged,
  wake,
};

/**
 * One node of Multi-Paxos as a {@link Machine}: a replicated log in which each index is an instance of Paxos ("Paxos
 * Made Simple", section 3). A leader runs phase 1 once for all undecided indexes, and after that only phase 2. Every
 * node is proposer, acceptor and learner.
 *
 * It does no I/O: use it to simulate, check or embed the protocol.
 *
 * @group Machine
 */
export class MultiPaxosMachine implements Machine<
  MultiPaxosMessage,
  MultiPaxosCommand,
  MultiPaxosOutput,
  MultiPaxosRecord,
  MultiPaxosState
> {
  readonly #node: Node;
  /**
   * Whether `step` was called since the last `take`. If not, `take` can return at once, because the previous call
   * flushed all effects.
   */
  #hasStepped = false;
  #lastRole: MultiPaxosRole;
  #lastLeader: string | null;
  /** The promised ballot and the chosen index at the start of the turn. */
  #promised: Ballot | null = null;
  #chosenIndex = 0;

  /** Use {@link createMultiPaxos}. */
  constructor(options: MultiPaxosOptions, state: MultiPaxosState) {
    const resolved = resolveOptions(options);
    finishReplay(state);
    const { data: membership } = currentMembership(state);
    const quorums = quorumsOf(resolved, membership);
    this.#node = { options: resolved, state, quorums, voters: idsOf(membership.voters), turn: newTurn(), now: 0 };
    this.#lastRole = this.#role();
    this.#lastLeader = state.leader;
  }

  /** The next deadline. */
  get wakeAt(): number {
    const { election, heartbeat, quorum, introduction } = this.#node.state.timers;
    return Math.min(election, heartbeat, quorum, introduction);
  }

  /** @internal */
  get writesTaken(): number {
    return this.#node.state.writeCount - this.#node.turn.writes.length;
  }

  /** Processes one input. */
  step(input: Input<MultiPaxosMessage, MultiPaxosCommand>, now: number): void {
    if (!this.#hasStepped) {
      this.#promised = this.#node.state.promised;
      this.#chosenIndex = this.#node.state.chosenIndex;
    }
    this.#hasStepped = true;
    dispatchInput(this.#node, RULES, input, now);
  }

  /** Returns the effects produced since the last call. */
  take(): Effects<MultiPaxosMessage, MultiPaxosOutput, MultiPaxosRecord> {
    if (!this.#hasStepped) return NOTHING;
    this.#hasStepped = false;
    finishTurn(this.#node);
    this.#assertInvariants();
    this.#emitRoleChange();
    return takeEffects(this.#node.turn);
  }

  /** The live state: copy it before the next step, and do not change it. */
  state(): MultiPaxosState {
    return this.#node.state;
  }

  /** The role shown to the host. A leader that repeats phase 1, as after a membership change, still shows as leader. */
  #role(): MultiPaxosRole {
    const { options, state } = this.#node;
    return state.leader === options.id ? 'leader' : state.role;
  }

  #assertInvariants(): void {
    const { promised, chosenIndex, applying, log } = this.#node.state;
    assertInvariant(compareBallots(promised, this.#promised) >= 0, 'the promised ballot never falls');
    assertInvariant(chosenIndex >= this.#chosenIndex, 'the chosen index never falls');
    assertInvariant(chosenIndex <= lastIndex(log), 'chosen entries are in the log');
    assertInvariant(applying <= chosenIndex, 'applied entries are chosen');
  }

  #emitRoleChange(): void {
    const { leader, ballot } = this.#node.state;
    const role = this.#role();
    if (role === this.#lastRole && leader === this.#lastLeader) return;
    this.#lastRole = role;
    this.#lastLeader = leader;
    output(this.#node, { type: 'role', role, ballot, leader });
  }
}

/**
 * Creates a machine from a state. The state comes from {@link initialMultiPaxosState}, brought up to date by
 * {@link replayMultiPaxos}, or from another machine that this one replaces. The machine mutates the state.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 * @group Machine
 */
export function createMultiPaxos(options: MultiPaxosOptions, state: MultiPaxosState): MultiPaxosMachine {
  return new MultiPaxosMachine(options, state);
}
