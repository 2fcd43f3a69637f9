import { assertInvariant } from '../../core/invariant.ts';
import { NOTHING, type Effects, type Input, type Machine } from '../../core/machine.ts';
import { takeEffects, dispatchInput, type TurnRules } from '../../host/consensus/turn.ts';
import type { LeaderLogCommand, LeaderLogOutput } from './commands.ts';
import { newTurn, output, type Server } from './context.ts';
import { handleStored } from './durability.ts';
import type { LeaderLogRecord } from './entry.ts';
import type { LeaderLogMessage } from './messages.ts';
import type { ResolvedLeaderLogOptions } from './options.ts';
import type { Protocol } from './protocol.ts';
import { takeReordered } from './reorder-buffer.ts';
import { finishTurn, peerChanged, receive, runCommand, wake } from './rules.ts';
import type { LeaderLogState } from './state.ts';

/** The handler for each kind of input. A turn is the batch of inputs between two calls of `take`. */
const RULES: TurnRules<Server, LeaderLogMessage, LeaderLogCommand> = {
  receive,
  runCommand,
  stored: handleStored,
  peerChanged,
  wake,
};

/** One server as a {@link Machine}: the shared rules of a leader-based log, plus those of one protocol. */
export abstract class LeaderLogMachine<Message, Command, Output, State extends LeaderLogState> implements Machine<
  Message,
  Command,
  Output,
  LeaderLogRecord,
  State
> {
  readonly #server: Server<State>;
  /**
   * Whether `step` was called since the last `take`. If not, `take` can return at once, because the previous call
   * flushed all effects.
   */
  #hasStepped = false;
  /** The role, term and leader that were last reported to the host. */
  #lastRole: LeaderLogOutput & { readonly type: 'role' };
  /** The term, vote and commit index at the start of the turn. */
  #term = 0;
  #votedFor: string | null = null;
  #commitIndex = 0;

  /** @internal */
  protected constructor(protocol: Protocol, options: ResolvedLeaderLogOptions, state: State) {
    this.#server = { protocol, options, state, turn: newTurn(), now: 0 };
    this.#lastRole = roleOutput(state);
  }

  /** The next deadline. */
  get wakeAt(): number {
    const { state, protocol } = this.#server;
    const { election, quorum, introduction, transfer } = state.timers;
    const heartbeat = state.peers.length === 0 ? Infinity : state.timers.heartbeat; // no peers, no heartbeats
    return Math.min(election, heartbeat, quorum, introduction, transfer, protocol.wakeAt?.(this.#server) ?? Infinity);
  }

  /** @internal */
  get writesTaken(): number {
    return this.#server.state.writeCount - this.#server.turn.writes.length;
  }

  /** Processes one input. */
  step(input: Input<Message, Command>, now: number): void {
    const { state } = this.#server;
    if (!this.#hasStepped) {
      this.#term = state.currentTerm;
      this.#votedFor = state.votedFor;
      this.#commitIndex = state.commitIndex;
    }
    this.#hasStepped = true;
    // The cast is safe: `RULES` delegates protocol-specific messages and commands to the protocol.
    dispatchInput(this.#server, RULES, input as Input<LeaderLogMessage, LeaderLogCommand>, now);
    for (let message; (message = takeReordered(state));) receive(this.#server, state.leader!, message);
  }

  /** Returns the effects produced since the last call. */
  take(): Effects<Message, Output, LeaderLogRecord> {
    if (!this.#hasStepped) return NOTHING;
    this.#hasStepped = false;
    finishTurn(this.#server);
    this.#assertInvariants();
    this.#emitRoleChange();
    return takeEffects(this.#server.turn) as Effects<Message, Output, LeaderLogRecord>;
  }

  /** The live state: copy it before the next step, and do not change it. */
  state(): State {
    return this.#server.state;
  }

  #assertInvariants(): void {
    const { state, protocol } = this.#server;
    assertInvariant(state.currentTerm >= this.#term, 'the term never falls');
    // The last condition is for the primary-backup protocol, which has no votes. There `votedFor` holds the current
    // primary, which can change within a term.
    assertInvariant(
      state.currentTerm > this.#term ||
        this.#votedFor === null ||
        state.votedFor === this.#votedFor ||
        (state.leader !== null && state.votedFor === state.leader),
      'one vote per term',
    );
    assertInvariant(state.commitIndex >= this.#commitIndex, 'the commit index never falls');
    assertInvariant(state.commitIndex <= state.log.lastIndex, 'committed entries are in the log');
    assertInvariant(
      state.applying <= state.commitIndex || protocol.appliesEarly?.(this.#server) === true,
      'applied entries are committed',
    );
  }

  #emitRoleChange(): void {
    const { state } = this.#server;
    const { role, term, leader } = this.#lastRole;
    if (role === state.role && term === state.currentTerm && leader === state.leader) return;
    this.#lastRole = roleOutput(state);
    output(this.#server, this.#lastRole, state.hardStateWrite);
  }
}

function roleOutput({ role, currentTerm: term, leader }: LeaderLogState): LeaderLogOutput & { readonly type: 'role' } {
  return { type: 'role', role, term, leader };
}
