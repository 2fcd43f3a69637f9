import { NOTHING, type Effects, type Input, type Machine } from '../../base/core/machine.js';
import { takeEffects, takeIn, type TurnRules } from '../consensus/turn.js';
import type { RaftCommand, RaftOutput } from './commands.js';
import { newTurn, output, type Raft } from './context.js';
import { stored } from './durability.js';
import type { RaftRecord } from './entry.js';
import type { RaftMessage } from './messages.js';
import { resolveOptions, type RaftOptions } from './options.js';
import { finishTurn, peerChanged, receive, runCommand, wake } from './rules.js';
import type { RaftState } from './state.js';

const RULES: TurnRules<Raft, RaftMessage, RaftCommand> = { receive, runCommand, stored, peerChanged, wake };

/**
 * One Raft server as a {@link Machine}: "In Search of an Understandable Consensus Algorithm (Extended Version)" by
 * Ongaro and Ousterhout, with pre-vote, check-quorum, read index and chunked snapshots after Ongaro's thesis. Every rule
 * of figure 2 is a function of that name in this folder; `rules.ts` is where they meet.
 *
 * It does no I/O. Use a `RaftNode` to run one, and this to simulate, check or embed one.
 */
export class RaftMachine implements Machine<RaftMessage, RaftCommand, RaftOutput, RaftRecord, RaftState> {
  readonly #raft: Raft;
  /** Whether anything was stepped since the last take. One take builds all that there is to do. */
  #stepped = false;
  /** What the host knows of the role. */
  #told: RaftOutput & { readonly type: 'role' };

  /** Use {@link create}. */
  constructor(options: RaftOptions, state: RaftState) {
    this.#raft = { options: resolveOptions(options), state, turn: newTurn(), now: 0 };
    this.#told = roleIn(state);
  }

  /** The next deadline. */
  get wakeAt(): number {
    const { election, heartbeat, quorum, introduction, transfer } = this.#raft.state.timers;
    return Math.min(election, heartbeat, quorum, introduction, transfer);
  }

  /** Takes one input in. */
  step(input: Input<RaftMessage, RaftCommand>, now: number): void {
    this.#stepped = true;
    takeIn(this.#raft, RULES, input, now);
  }

  /** What to do since the last take. */
  take(): Effects<RaftMessage, RaftOutput, RaftRecord> {
    if (!this.#stepped) return NOTHING;
    this.#stepped = false;
    finishTurn(this.#raft);
    this.#tellRole();
    return takeEffects(this.#raft.turn);
  }

  /** The live state: copy it before the next step, and do not change it. */
  state(): RaftState {
    return this.#raft.state;
  }

  #tellRole(): void {
    const { state } = this.#raft;
    const { role, term, leader } = this.#told;
    if (role === state.role && term === state.currentTerm && leader === state.leader) return;
    this.#told = roleIn(state);
    output(this.#raft, this.#told, state.hardStateWrite);
  }
}

function roleIn({ role, currentTerm: term, leader }: RaftState): RaftOutput & { readonly type: 'role' } {
  return { type: 'role', role, term, leader };
}

/**
 * A machine for a state: from {@link initialState}, brought up to date by {@link replay}; or the state of another
 * machine, which then goes on here. The machine changes it.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 */
export function create(options: RaftOptions, state: RaftState): RaftMachine {
  return new RaftMachine(options, state);
}
