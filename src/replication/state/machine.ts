import { messagePackCodec } from '../../base/codec/messagepack.js';
import type { Clock } from '../../base/core/clock.js';
import { isQuorateError, QuorateError } from '../../base/core/errors.js';
import { checkClock } from '../../base/core/system.js';
import { soon } from '../../base/waiting/index.js';
import type { CommittedCommand, StateMachine } from '../log/state-machine.js';
import type { SessionAnswer } from '../sessions/answer.js';
import { isSmall, WrappedMachine, type SessionMachine, type SessionMachineStatus } from '../sessions/with-sessions.js';
import { commandsIn, isBatch } from './batch.js';
import { refusalOf, type CallResult, type Refusal } from './call-result.js';
import { decodeCall, nameOfCall, type StateCall } from './command.js';
import type { AnyState } from './define.js';
import { Effects } from './effects.js';
import { withLogPlatform } from './log-platform.js';
import { ANNOUNCEMENT, BATCHES, Programs } from './programs.js';
import { encodeSnapshot, readSnapshot } from './snapshot.js';
import { stamped, Stamps, startOfCommand } from './stamp.js';
import { Store, type Warn } from './store.js';

/** Options of a {@link CollectionMachine}. */
export interface StateMachineOptions {
  /** Tells queries the time. Default: `systemClock` */
  readonly clock?: Clock;
  /** See `ReplicaOptions.onWarning`. */
  readonly onWarning?: Warn | undefined;
  /** Told each time that commands were applied, or a snapshot was restored. It must not throw. */
  readonly onApplied?: () => void;
}

/** What came of a command of a client. */
type Answer = SessionAnswer<CallResult>;

/** The state machine of a state. Hands the stamps of the commands to the state, and what is behind them to the sessions. */
export class CollectionMachine implements StateMachine<Answer> {
  readonly #stamps = new Stamps();
  readonly #calls: CallMachine;
  readonly #sessions: SessionMachine<CallResult>;
  readonly #onApplied: () => void;

  constructor(definition: AnyState, { clock, onWarning, onApplied = () => {} }: StateMachineOptions) {
    this.#onApplied = onApplied;
    this.#calls = new CallMachine(definition, this.#stamps, checkClock(clock), onWarning ?? null);
    this.#sessions = new WrappedMachine(this.#calls, messagePackCodec(), {
      startOf: startOfCommand,
      isSmall: (result) => result !== undefined && 'value' in result && isSmall(result.value),
    });
  }

  get programs(): Programs {
    return this.#calls.programs;
  }

  get effects(): Effects {
    return this.#calls.effects;
  }

  sessions(): SessionMachineStatus {
    return this.#sessions.status();
  }

  apply(entries: readonly CommittedCommand[]): readonly Answer[] {
    const answers = this.#applyEntries(entries);
    this.#onApplied();
    return answers;
  }

  /** Whether an entry may be a batch follows from the commands before it, some of which may come in the same call. */
  #applyEntries(entries: readonly CommittedCommand[]): readonly Answer[] {
    if (this.#calls.programs.batches === true) return this.#applyBatches(entries);
    const first = entries.findIndex(({ data }) => isBatch(data));
    if (first < 0) return this.#applyCommands(entries);
    const end = Math.max(first, 1); // one that is no batch yet counts as a command, which nobody can read
    return [...this.#applyCommands(entries.slice(0, end)), ...this.#applyEntries(entries.slice(end))];
  }

  #applyBatches(entries: readonly CommittedCommand[]): readonly Answer[] {
    const commands: CommittedCommand[] = [];
    const ends = entries.map(({ index, data }) => {
      for (const command of commandsIn(data)) commands.push({ index: this.#calls.numberOf(index), data: command });
      return commands.length;
    });
    const answers = this.#applyCommands(commands);
    return entries.map(({ data }, i) => {
      const start = i === 0 ? 0 : ends[i - 1]!;
      // The log carries it to whoever proposed the batch, which knows that there is a list.
      return isBatch(data) ? (answers.slice(start, ends[i]) as unknown as Answer) : answers[start]!;
    });
  }

  #applyCommands(commands: readonly CommittedCommand[]): readonly Answer[] {
    this.#stamps.begin(commands);
    return this.#sessions.apply(commands) as readonly Answer[]; // no function waits for anything
  }

  checkCommand(entry: Uint8Array): void {
    for (const command of commandsIn(entry)) this.#sessions.checkCommand!(command);
  }

  firstCommand(): Uint8Array {
    return stamped(this.#sessions.firstCommand(), { wall: () => 0 }); // the same on all members
  }

  snapshot(): ReturnType<StateMachine['snapshot']> {
    return this.#sessions.snapshot();
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#sessions.restore(chunks);
    this.#onApplied();
  }

  query(call: StateCall): CallResult {
    return this.#calls.query(call);
  }
}

/** Applies calls of functions. */
class CallMachine implements StateMachine<CallResult> {
  programs = new Programs({}, false);
  readonly effects = new Effects();
  readonly #definition: AnyState;
  readonly #stamps: Stamps;
  readonly #clock: Clock;
  readonly #warn: Warn | null;
  #store: Store;
  /** Of the last command. */
  #time = 0;
  /** The number of the last command, once the log may hold batches. */
  #number = 0;

  constructor(definition: AnyState, stamps: Stamps, clock: Clock, warn: Warn | null) {
    this.#definition = definition;
    this.#stamps = stamps;
    this.#clock = clock;
    this.#warn = warn;
    this.#store = new Store(definition, warn, this.effects);
  }

  /** The number of the next command: its place in the log, or the next one that is free where batches have taken that. */
  numberOf(index: number): number {
    return (this.#number = Math.max(this.#number + 1, index));
  }

  apply(commands: readonly CommittedCommand[]): readonly CallResult[] {
    return withLogPlatform(this.#store.context, () => commands.map((command) => this.#apply(command)));
  }

  #apply({ index, data }: CommittedCommand): CallResult {
    this.#time = Math.max(this.#time, this.#stamps.at(index));
    const call = readCall(data);
    if ('error' in call) return call;
    if (call.name === ANNOUNCEMENT) return void this.programs.announce(call);
    const refusal = this.programs.refusalOf(call.name);
    if (refusal !== null) return { error: refusal };
    if (call.name === BATCHES) return void this.programs.beginBatches();
    this.#require(call.name);
    return this.#store.run(call, index, this.#time);
  }

  /** Members with other programs would come to other states: this one must not go on. */
  #require(name: string): void {
    if (Object.hasOwn(this.#definition.commands as object, name)) return;
    const remedy = 'install the program that the other members have';
    throw new QuorateError('unknown-command', `the log has a call of ${name}, which this program lacks; ${remedy}`);
  }

  checkCommand(data: Uint8Array): void {
    const name = nameOfCall(data);
    if (name === ANNOUNCEMENT || name === BATCHES || Object.hasOwn(this.#definition.commands as object, name)) return;
    throw unknownFunction(name);
  }

  query(call: StateCall): CallResult {
    if (!Object.hasOwn(this.#definition.queries as object, call.name)) throw unknownFunction(call.name);
    return this.#store.query(call, Math.max(this.#time, this.#clock.wall()));
  }

  snapshot(): Iterable<Uint8Array> {
    const { all: programs, batches } = this.programs;
    const head = { time: this.#time, programs, ...(batches !== undefined && { batches, number: this.#number }) };
    return encodeSnapshot(head, this.#store.collections);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const store = new Store(this.#definition, this.#warn, this.effects);
    const rest = (): Promise<void> => new Promise((resolve) => soon(this.#clock, resolve));
    const { time, programs, batches, number = 0 } = await readSnapshot(chunks, store.collections, rest);
    this.#store = store;
    this.#number = number;
    this.#time = time;
    this.programs = new Programs(programs, batches);
  }
}

/** What cannot be read is refused alike by all members: a later format is not, which other versions may understand. */
function readCall(data: Uint8Array): StateCall | { readonly error: Refusal } {
  try {
    return decodeCall(data);
  } catch (error) {
    if (!isQuorateError(error, 'malformed')) throw error;
    return { error: refusalOf(error) };
  }
}

/** The caller's program has a function that this member lacks, or lacks one that it had. Code `unknown-function`. */
function unknownFunction(name: string): QuorateError {
  const remedy = 'the program of the caller differs: upgrade the members first';
  return new QuorateError('unknown-function', `this member has no function ${name}; ${remedy}`);
}
