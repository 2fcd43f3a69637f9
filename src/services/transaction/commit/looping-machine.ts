/**
 * The base classes of the commit protocols' state machines. Each node has two roles, coordinator and participant, and
 * both resend unanswered messages in periodic retry rounds.
 */
import { BaseMachine } from '../../../core/base-machine.ts';
import type { Input } from '../../../core/machine.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkNumber } from '../../../core/options.ts';
import { isEmpty } from './commit-history.ts';
import type { CommitDecision, HeuristicOutcome, Vote } from './participant.ts';
import type { CommitCommand, CommitOutput, MissingRecords } from './protocol.ts';

/** The state that a {@link LoopingMachine} requires. */
interface RoundState {
  readonly id: NodeId;
  /** The transactions that this node coordinates. */
  readonly coordinated: object;
  /** The transactions in which this node is a participant. */
  readonly joined: object;
  /** When the next retry round is due. `-Infinity` until the machine has started. */
  readonly timers: { round: number };
}

/** The validated options, with defaults, of all protocols that retry in rounds. */
export interface RoundOptions {
  readonly retryMs: number;
  /** Retry rounds before an unresponsive node times out. */
  readonly maxRounds: number;
  readonly maxTransactions: number;
}

/**
 * Validates the timing options, and converts the prepare timeout to a number of retry rounds.
 *
 * @throws InvalidOptionError
 */
export function resolveRoundOptions(
  options: Readonly<Partial<Record<'prepareTimeoutMs' | 'retryMs' | 'maxTransactions', number>>>,
): RoundOptions {
  const { prepareTimeoutMs = 5000, retryMs = 500, maxTransactions = 10_000 } = options;
  checkNumber('retryMs', retryMs, { min: 1, integer: false });
  checkNumber('prepareTimeoutMs', prepareTimeoutMs, { min: 1, integer: false });
  checkNumber('maxTransactions', maxTransactions, { min: 1 });
  return { retryMs, maxRounds: Math.ceil(prepareTimeoutMs / retryMs), maxTransactions };
}

/** The coordinator or the participant of a node. */
export abstract class Role<State, Options, Message, Write> {
  protected readonly state: State;
  protected readonly options: Options;
  protected readonly effects: RoleEffects<Message, Write>;

  constructor(state: State, options: Options, effects: RoleEffects<Message, Write>) {
    this.state = state;
    this.options = options;
    this.effects = effects;
  }

  /** Resumes from the state in the journal. */
  start(): void {}

  /** Resends unanswered messages, and gives up on nodes that are silent for too long. */
  abstract onRetryRound(): void;
}

interface CoordinatorRole extends Role<unknown, unknown, never, never> {
  begin(command: CommitCommand & { type: 'commit' }): void;
  onDecisionRecorded?(command: CommitCommand & { type: 'recorded' }): void;
}

interface ParticipantRole extends Role<unknown, unknown, never, never> {
  onLocalVote(transaction: string, vote: Vote): void;
  onLocalEnd(transaction: string, heuristic: HeuristicOutcome | null): void;
  /** Handles a transaction that the local resource already had prepared at startup. */
  onRecovered(transaction: string): void;
  onOperatorDecision?(transaction: string, decision: CommitDecision): void;
}

/**
 * A state machine whose node may be both coordinator and participant of a transaction.
 *
 * A message that the node sends to itself is delivered within the same step, before earlier writes are durable. That is
 * safe because `send` and `output` wait for all earlier writes before anything leaves the node.
 *
 * While any transaction is open, one timer runs a retry round for both roles every `retryMs`.
 */
export abstract class LoopingMachine<Message, Write, State extends RoundState> extends BaseMachine<
  Message,
  CommitCommand,
  CommitOutput,
  Write,
  State
> {
  protected abstract readonly coordination: CoordinatorRole;
  protected abstract readonly participation: ParticipantRole;
  readonly #retryMs: number;
  readonly #toSelf: Message[] = [];

  constructor(state: State, retryMs: number) {
    super(state);
    this.#retryMs = retryMs;
  }

  /** The effects passed to both roles. */
  protected readonly effects: RoleEffects<Message, Write> = {
    write: (record) => this.write(record),
    send: (to, message) => {
      if (to === this.state().id) this.#toSelf.push(message);
      else this.send(to, message);
    },
    sendImmediately: (to, message) => {
      if (to === this.state().id) this.#toSelf.push(message);
      else this.sendAtOnce(to, message);
    },
    output: (output) => this.output(output),
    outputImmediately: (output) => this.outputAtOnce(output as CommitOutput),
  };

  /** Processes one input, then any messages that the node sent to itself. */
  override step(input: Input<Message, CommitCommand>, now: number): void {
    super.step(input, now);
    for (let message = this.#toSelf.shift(); message !== undefined; message = this.#toSelf.shift()) {
      this.onMessage(this.state().id, message, now);
    }
    const { timers, coordinated, joined } = this.state();
    if (timers.round === Infinity && !(isEmpty(coordinated) && isEmpty(joined))) timers.round = now + this.#retryMs;
  }

  protected override onCommand(command: CommitCommand): void {
    if (command.type === 'commit') this.coordination.begin(command);
    else if (command.type === 'recorded') this.coordination.onDecisionRecorded?.(command);
    else if (command.type === 'voted') this.participation.onLocalVote(command.transaction, command.vote);
    else if (command.type === 'ended') this.participation.onLocalEnd(command.transaction, command.heuristic);
    else if (command.type === 'settled') this.participation.onOperatorDecision?.(command.transaction, command.decision);
    else this.participation.onRecovered(command.transaction);
  }

  protected override onWake(now: number): void {
    const { timers } = this.state();
    if (timers.round > now) return;
    const roles = [this.coordination, this.participation];
    if (timers.round === -Infinity) for (const role of roles) role.start();
    for (const role of roles) role.onRetryRound();
    timers.round = Infinity;
  }
}

/**
 * The effects available to a role. They match the methods of `BaseMachine`, except that a node may send messages to
 * itself.
 */
export interface RoleEffects<Message, Write> {
  /** Makes a record durable. */
  write(record: Write): void;
  /** Sends a message once all earlier writes are durable. */
  send(to: NodeId, message: Message): void;
  /** Sends a message immediately. It must stay valid if a crash loses the pending writes. */
  sendImmediately(to: NodeId, message: Message): void;
  /** Emits an output once all earlier writes are durable. */
  output(output: CommitOutput): void;
  /** Emits an output immediately. It must stay valid if a crash loses the pending writes. */
  outputImmediately(output: CommitOutput | MissingRecords): void;
}
