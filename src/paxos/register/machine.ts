import { NOTHING, type Effects, type Input, type Machine } from '../../core/machine.ts';
import { dispatchInput, type TurnRules } from '../../host/consensus/turn.ts';
import type { RegisterCommand, RegisterOutput } from './commands.ts';
import { newTurn, handleStored, takeMessages, type Context } from './context.ts';
import type { RegisterMessage } from './messages.ts';
import { resolveRegisterOptions, type RegisterOptions } from './options.ts';
import { finishTurn, receive, runCommand, wake } from './rules.ts';
import type { RegisterRecord, RegisterState } from './state.ts';

/** The handler for each kind of input. A turn is the batch of inputs between two calls of `take`. */
const RULES: TurnRules<Context, RegisterMessage, RegisterCommand> = {
  receive,
  runCommand,
  stored: handleStored,
  peerChanged: () => {}, // a timer resends unanswered requests anyway
  wake,
};

/**
 * One node of a set of registers as a {@link Machine}: "CASPaxos: Replicated State Machines without logs" by Rystsov.
 * Each register, named by a key, is agreed on independently; each node proposes and accepts. There is no leader to wait
 * for, and no log to compact.
 *
 * It does no I/O. Use a `RegisterNode` to run it; use the machine directly to simulate, check or embed the protocol.
 *
 * @group Machine
 */
export class RegisterMachine implements Machine<
  RegisterMessage,
  RegisterCommand,
  RegisterOutput,
  RegisterRecord,
  RegisterState
> {
  readonly #context: Context;
  #hasStepped = false;

  /**
   * @param state - from `initialRegisterState`, brought up to date by `replayRegister`; or from another machine that
   * this one replaces. The machine mutates the state.
   * @throws InvalidOptionError naming the option, the value and what is allowed
   */
  constructor(options: RegisterOptions, state: RegisterState) {
    this.#context = { options: resolveRegisterOptions(options), state, turn: newTurn(), now: 0, keyOrder: null };
  }

  /** The next deadline. */
  get wakeAt(): number {
    let earliest = Infinity;
    const { timers } = this.#context.state;
    for (const name in timers) earliest = Math.min(earliest, timers[name]!);
    return earliest;
  }

  /** @internal */
  get writesTaken(): number {
    return this.#context.state.writeCount - this.#context.turn.writes.length;
  }

  /** Processes one input. */
  step(input: Input<RegisterMessage, RegisterCommand>, now: number): void {
    this.#hasStepped = true;
    dispatchInput(this.#context, RULES, input, now);
  }

  /** Returns the effects produced since the last call. */
  take(): Effects<RegisterMessage, RegisterOutput, RegisterRecord> {
    if (!this.#hasStepped) return NOTHING;
    this.#hasStepped = false;
    const context = this.#context;
    finishTurn(context);
    const messages = takeMessages(context);
    const { writes, outputs } = context.turn;
    context.turn = newTurn();
    return writes.length + outputs.length + messages.length === 0 ? NOTHING : { writes, messages, outputs };
  }

  /** The live state: copy it before the next step, and do not change it. */
  state(): RegisterState {
    return this.#context.state;
  }
}
