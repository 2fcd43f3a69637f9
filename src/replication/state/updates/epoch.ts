/**
 * The primary runs commands before they are committed, and packs their changes and results into updates for the other
 * members to apply. `changes.during` runs code as a command, and `changes.takeBack` rolls that command back.
 */
import type { Clock } from '../../../core/clock.ts';
import { crc32 } from '../../../core/crc32.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { CommittedCommand } from '../../../host/log/state-machine.ts';
import { parseSessionCommand } from '../../../host/sessions/session-command.ts';
import { OUT_OF_ORDER, type WrappedMachine } from '../../../host/sessions/with-sessions.ts';
import { isRefused, toRefusal, type CommandAnswer, type CallResult, type Refusal } from '../call-result.ts';
import type { ExpirySlot } from '../collections/timetable.ts';
import { readCall, type StateCall } from '../command.ts';
import type { StateContents } from '../contents.ts';
import type { CollectionMachine } from '../machine.ts';
import { ANNOUNCEMENT } from '../programs.ts';
import type { DueCall } from '../scheduler.ts';
import { SLOW_MS, type LostRuns, type SlowRun } from './lost-runs.ts';
import { UpdateWriter, type Update } from './update.ts';

/**
 * How many expired entries and timers one update handles; a query waits that long. It may handle up to four times as
 * many, so that those of the same command take effect together, unless an earlier update has split them already.
 */
const EXPIRIES_PER_UPDATE = 128;

/** How long a scheduled command is postponed if this program lacks it, in milliseconds. */
const UNKNOWN_RETRY_MS = 10_000;

/** Takes the position of a command that did not run. Members skip it. */
const NO_COMMAND = /* @__PURE__ */ new Uint8Array(0);

/** An update that is ready to propose, with the results to report once it is committed. */
export interface PreparedUpdate {
  readonly update: Update;
  readonly bytes: Uint8Array;
  /** One answer per command. */
  readonly answers: readonly CommandAnswer[];
  /** The errors of scheduled commands. */
  readonly failures: readonly QuorateError[];
  /** The version that the data had, if the update migrates or reverts it. */
  readonly migratedFrom: number | null;
  /** The slowest command run in the update, if any was slow. */
  readonly slowest: SlowRun | null;
}

/** One member's term as primary. Runs commands speculatively, and builds updates from their changes. */
export class Epoch {
  /** The log index of the epoch's first entry. */
  readonly index: number;
  readonly contents: StateContents;
  /** The data version, including uncommitted updates. */
  version: number;
  #lastCommandNumber: number;
  #time: number;
  readonly #sessions: WrappedMachine<CallResult>;
  readonly #writer = new UpdateWriter();
  /** Scheduled commands that this program lacks, and that were reported. */
  readonly #reportedUnknownCommands = new Set<string>();
  #commands: Uint8Array[] = [];
  #results: CallResult[] = [];
  #answers: readonly CommandAnswer[] = [];
  #failures: QuorateError[] = [];
  readonly #clock: Clock;
  readonly #lostRuns: LostRuns;
  readonly #maxResultBytes: number;
  #migratedFrom: number | null = null;
  #slowestRun: SlowRun | null = null;
  /** The start time for measuring the next command: when the update began, or when its previous command ended. */
  #lastMeasuredAt = 0;
  /** The scheduler's size after the last step, if that step left a backlog of due entries. */
  #sizeWithBacklog = Infinity;
  /** While due work is left: the command that added the item which ran last. */
  #lastDueCommand: number | undefined;

  /** Starts from the applied state, which must be at the epoch's first entry. */
  constructor(machine: CollectionMachine, clock: Clock, lostRuns: LostRuns) {
    this.#clock = clock;
    this.#lostRuns = lostRuns;
    this.#maxResultBytes = machine.sessions().limits.maxResultBytes;
    const contents = (this.contents = machine.contents);
    this.index = contents.chain!.epoch;
    this.version = contents.chain!.version;
    this.#lastCommandNumber = contents.number;
    this.#time = contents.time;
    this.#sessions = machine.forkSessions((command) => this.#run(command));
  }

  /** Begins the next update. Its time is never earlier than that of the previous update. */
  begin(time: number): void {
    this.contents.speculation.show();
    this.#time = Math.max(this.#time, time);
    this.#lastMeasuredAt = this.#clock.now();
    this.#migratedFrom = null;
    this.#slowestRun = null;
  }

  /** Migrates or reverts the data. Returns an error message, or `null` on success. */
  migrate(to: number): string | null {
    const [name, otherVersion] = to > this.version ? (['migrate', this.version] as const) : (['revert', to] as const);
    const { store } = this.contents;
    const call = `${name} ${to}`;
    store.scheduler.hideExpired(this.#time);
    const refusal =
      this.#lostRuns.refusalOf(call) ??
      this.#addInternalResult(store.migrate(name, otherVersion, ++this.#lastCommandNumber, this.#time));
    this.#measureRun(call);
    if (refusal !== null) return `${name} from version ${this.version} to ${to} failed: ${refusal.message}`;
    this.#migratedFrom = this.version;
    this.version = to;
    return null;
  }

  /** Whether an expiry or a scheduled command is due. */
  get hasDueWork(): boolean {
    return (this.contents.store.scheduler.next?.[0] ?? Infinity) <= this.#time;
  }

  /** Whether a scheduled command is due. */
  get hasDueCall(): boolean {
    return (this.contents.store.scheduler.nextCall?.[0] ?? Infinity) <= this.#time;
  }

  /** Whether the next due item is an expired entry. */
  get isExpiryNext(): boolean {
    const { next, nextCall } = this.contents.store.scheduler;
    return this.hasDueWork && next !== nextCall;
  }

  /**
   * Deletes a batch of expired entries, and runs due calls.
   *
   * @param runsCalls - `false` stops at the first scheduled call
   */
  runDueWork(runsCalls: boolean): void {
    const { scheduler } = this.contents.store;
    const until = this.#lastMeasuredAt + SLOW_MS;
    const shouldContinue = (): boolean =>
      this.#lastMeasuredAt < until && (runsCalls ? this.hasDueWork : this.isExpiryNext);
    // New commands keep running while a backlog of expired entries is deleted. So that the backlog still shrinks, raise
    // this step's quota by the number of entries added since the last step.
    const added = Math.max(scheduler.size - this.#sizeWithBacklog, 0);
    const splitCommand = this.#lastDueCommand;
    for (let count = -added; shouldContinue() && count < 4 * EXPIRIES_PER_UPDATE; count++) {
      const [, command] = scheduler.next!;
      const isSplit = command === splitCommand && !this.isExpiryNext;
      if (count >= EXPIRIES_PER_UPDATE && (command !== this.#lastDueCommand || isSplit)) break;
      this.#lastDueCommand = command;
      this.#runDueItem(scheduler.next!);
    }
    // Run the due scheduled calls now, instead of leaving them queued behind the backlog of expired entries.
    for (
      let count = 0;
      count < EXPIRIES_PER_UPDATE && runsCalls && shouldContinue() && this.isExpiryNext && this.hasDueCall;
      count++
    )
      this.#runDueItem(scheduler.nextCall!);
    this.#sizeWithBacklog = this.hasDueWork ? scheduler.size : Infinity;
    if (!this.hasDueWork) this.#lastDueCommand = undefined;
  }

  /** Processes one item of the timetable: deletes an expired entry, or runs a scheduled call. */
  #runDueItem(slot: ExpirySlot): void {
    const { scheduler, changes } = this.contents.store;
    if (slot === scheduler.nextCall) scheduler.hideExpired(this.#time);
    const call = changes.during(() => scheduler.takeNext(slot));
    this.#addInternalResult(undefined);
    if (call === null) return;
    [scheduler.runningCallTime] = slot;
    this.#runScheduled(call, slot);
    scheduler.runningCallTime = -Infinity;
    if (!this.hasDueCall) scheduler.overdueBudget = undefined;
  }

  #runScheduled(call: DueCall, slot: ExpirySlot): void {
    const { store } = this.contents;
    const description = `the scheduled command ${call.name} (id ${call.id})`;
    if (store.hasCommand(call.name)) {
      // Clone the stored arguments, so that they are mutable, as in any other call.
      const refusal = this.#addInternalResult(
        this.#runCall(structuredClone({ name: call.name, args: call.args }), ++this.#lastCommandNumber, slot.join()),
      );
      if (refusal !== null)
        this.#failures.push(
          new QuorateError(refusal.code, `${description} threw, and changed nothing: ${refusal.message}`),
        );
      return;
    }
    store.context.begin(++this.#lastCommandNumber, this.#time);
    store.changes.during(() => call.postpone(UNKNOWN_RETRY_MS));
    this.#addInternalResult(undefined);
    if (this.#reportedUnknownCommands.has(call.name)) return;
    this.#reportedUnknownCommands.add(call.name);
    const remedy = 'deploy a release that has the command, or cancel the call; until then it waits';
    this.#failures.push(new QuorateError('unknown-function', `this member lacks ${description}; ${remedy}`));
  }

  /** Runs a call, unless it was abandoned as too slow. */
  #runCall(call: StateCall, index: number, source: CallSource): CallResult {
    const error = this.#lostRuns.refusesAny ? this.#lostRuns.refusalOf(callIdOf(source)) : undefined;
    if (error !== undefined) return this.#refuse(error);
    const result = this.contents.store.run(call, index, this.#time);
    this.#measureRun(source);
    return result;
  }

  /** Returns an error result, and records it as a command that changed nothing. */
  #refuse(error: Refusal): CallResult {
    return this.contents.store.changes.during(() => ({ error }));
  }

  /** Measures the command that has just run, and records it if it is slow and the update's slowest so far. */
  #measureRun(source: CallSource): void {
    const ms = this.#clock.now() - this.#lastMeasuredAt;
    this.#lastMeasuredAt += ms;
    if (ms >= (this.#slowestRun?.ms ?? SLOW_MS))
      this.#slowestRun = { id: `${this.index} ${this.#lastCommandNumber}`, call: callIdOf(source), ms };
  }

  /**
   * Adds the changes of a command that no client waits for, such as an expiry or a migration. Returns its error, or
   * `null` on success.
   */
  #addInternalResult(result: CallResult): Refusal | null {
    const outcome = isRefused(result) ? result : this.#addToUpdate(0, undefined);
    return isRefused(outcome) ? outcome.error : null;
  }

  /**
   * Adds the last command's changes and result to the update. If they cannot be replicated, rolls the command back and
   * returns an error result.
   */
  #addToUpdate(position: number, result: CallResult): CallResult {
    const { store } = this.contents;
    try {
      this.#writer.add(store, position, result, this.#maxResultBytes);
      return result;
    } catch (error) {
      store.changes.takeBack();
      const { code, message } = toRefusal(error);
      if (position < this.#commands.length) this.#writer.add(store, position, { error: { code, message } });
      return { error: { code, message } };
    }
  }

  /** Runs session commands, except those that are ahead of their predecessors. Must be the last step of an update. */
  runCommands(commands: Uint8Array[]): void {
    this.#commands = commands;
    const numbered = commands.map((data) => ({ index: ++this.#lastCommandNumber, data }));
    this.#answers = this.#sessions.apply(numbered) as readonly CommandAnswer[]; // state functions are synchronous
    for (let at = 0; at < commands.length; at++) if (this.#answers[at] === OUT_OF_ORDER) commands[at] = NO_COMMAND;
  }

  /** Runs a command that the sessions have found to be new, and adds its changes and result to the update. */
  #run({ index, data }: CommittedCommand): CallResult {
    const { store } = this.contents;
    const position = index - (this.#lastCommandNumber - this.#commands.length + 1);
    const call = readCall(data);
    // An announcement keeps its payload, because each member applies it when the update commits.
    if ('name' in call && call.name === ANNOUNCEMENT) return undefined;
    const command = this.#commands[position]!;
    // Strip the payload. The other members get the changes, and need only the session header for deduplication.
    this.#commands[position] = command.subarray(0, command.length - data.length);
    // Skip internal format markers such as `$batches`: they have no effect once the log holds updates.
    if ('name' in call && !store.hasCommand(call.name)) return undefined;
    store.scheduler.hideExpired(this.#time);
    const result = 'error' in call ? this.#refuse(call.error) : this.#runCall(call, index, command);
    return (this.#results[position] = this.#addToUpdate(position, result));
  }

  /** Ends the update, and returns it ready to propose. */
  take(): PreparedUpdate {
    const { store } = this.contents;
    const [commands, results, answers, failures] = [this.#commands, this.#results, this.#answers, this.#failures];
    const { version } = this;
    const update = {
      number: this.#lastCommandNumber,
      time: this.#time,
      version,
      isLast: false,
      commands,
      results,
      changes: store.changes.take(),
    };
    this.#commands = [];
    this.#results = [];
    this.#answers = [];
    this.#failures = [];
    return {
      update,
      bytes: this.#writer.take(store, update),
      answers,
      failures,
      migratedFrom: this.#migratedFrom,
      slowest: this.#slowestRun,
    };
  }
}

/** The id of a call, or the command of a session that holds the call. */
type CallSource = string | Uint8Array;

/** A call id that stays the same when a client retries the command. */
function callIdOf(source: CallSource): string {
  if (typeof source === 'string') return source;
  const command = parseSessionCommand(source);
  return command?.type === 'command' ? `${command.session} ${command.sequence}` : `${crc32(source)}`;
}
