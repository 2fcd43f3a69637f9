import { QuorateError } from '../../../base/core/errors.js';
import type { CommittedCommand } from '../../log/state-machine.js';
import type { DueCall } from '../agenda.js';
import { isRefused, refusalOf, type Answer, type CallResult, type Refusal } from '../call-result.js';
import { readCall } from '../command.js';
import type { Contents } from '../contents.js';
import type { CollectionMachine } from '../machine.js';
import { ANNOUNCEMENT } from '../programs.js';
import { UpdateWriter, type Update } from './update.js';

/** So many entries expire in one step. It takes up to four times as many, to keep those of one command together. */
const STEP_ENTRIES = 128;

/** A scheduled command that this program lacks waits so long for another one, in milliseconds. */
const UNKNOWN_WAITS_MS = 10_000;

/** An update that was made, and what is to be told when it is committed. */
export interface Made {
  readonly update: Update;
  readonly bytes: Uint8Array;
  /** For each of its commands. */
  readonly answers: readonly Answer[];
  /** Of scheduled commands. */
  readonly failures: readonly QuorateError[];
}

/** The time for which one member is the primary: it runs commands ahead of the log, and makes updates of what they do. */
export class Epoch {
  /** The index of its first entry. */
  readonly index: number;
  readonly contents: Contents;
  /** Of the data, with the updates that are not committed. */
  version: number;
  #number: number;
  #time: number;
  readonly #sessions: (commands: readonly CommittedCommand[]) => readonly Answer[];
  readonly #writer = new UpdateWriter();
  /** Scheduled commands that this program lacks, and that were reported. */
  readonly #unknown = new Set<string>();
  #commands: Uint8Array[] = [];
  #results: CallResult[] = [];
  #answers: readonly Answer[] = [];
  #failures: QuorateError[] = [];

  /** Begins where the log stands, which must be its first entry. */
  constructor(machine: CollectionMachine) {
    const contents = (this.contents = machine.contents);
    this.index = contents.chain!.epoch;
    this.version = contents.chain!.version;
    this.#number = contents.number;
    this.#time = contents.time;
    this.#sessions = machine.forkSessions((command) => this.#run(command));
  }

  /** The next update begins, at this time unless that is before the last one. */
  begin(time: number): void {
    this.contents.speculation.show();
    this.#time = Math.max(this.#time, time);
  }

  /** Brings the data to another version. Returns why that failed, or `null`. */
  migrate(to: number): string | null {
    const [name, other] = to > this.version ? (['migrate', this.version] as const) : (['revert', to] as const);
    const refusal = this.#keep(this.contents.store.migrate(name, other, ++this.#number, this.#time));
    if (refusal !== null) return `${name} from version ${this.version} to ${to} failed: ${refusal.message}`;
    this.version = to;
    return null;
  }

  /** Whether an entry is to expire by now, or a scheduled command to run. */
  get hasDue(): boolean {
    return (this.contents.store.agenda.next?.[0] ?? Infinity) <= this.#time;
  }

  /** Does a step of what is due. */
  runDue(): void {
    const { agenda, changes } = this.contents.store;
    let last: number | undefined;
    for (let count = 0; this.hasDue && count < 4 * STEP_ENTRIES; count++) {
      const [, command] = agenda.next!;
      if (count >= STEP_ENTRIES && command !== last) return;
      last = command;
      const call = changes.during(() => agenda.takeNext());
      this.#keep(undefined);
      if (call !== null) this.#runScheduled(call);
    }
  }

  #runScheduled(call: DueCall): void {
    const { store } = this.contents;
    const what = `the scheduled command ${call.name} (id ${call.id})`;
    if (store.hasCommand(call.name)) {
      // Its arguments are not frozen, as those of any call.
      const refusal = this.#keep(
        store.run(structuredClone({ name: call.name, args: call.args }), ++this.#number, this.#time),
      );
      if (refusal !== null)
        this.#failures.push(new QuorateError(refusal.code, `${what} threw, and changed nothing: ${refusal.message}`));
      return;
    }
    store.context.begin(++this.#number, this.#time);
    store.changes.during(() => call.postpone(UNKNOWN_WAITS_MS));
    this.#keep(undefined);
    if (this.#unknown.has(call.name)) return;
    this.#unknown.add(call.name);
    const remedy = 'deploy a release that has the command, or cancel the call; until then it waits';
    this.#failures.push(new QuorateError('unknown-function', `this member lacks ${what}; ${remedy}`));
  }

  /** Adds the changes of a command that has no caller. Returns why it has changed nothing, or `null`. */
  #keep(result: CallResult): Refusal | null {
    const kept = isRefused(result) ? result : this.#add(0, undefined);
    return isRefused(kept) ? kept.error : null;
  }

  /** Adds the changes and the result of the last command. One that cannot be replicated is taken back, and gets another result. */
  #add(place: number, result: CallResult): CallResult {
    const { store } = this.contents;
    try {
      this.#writer.add(store, place, result);
      return result;
    } catch (error) {
      store.changes.takeBack();
      const { code, message } = refusalOf(error);
      if (place < this.#commands.length) this.#writer.add(store, place, { error: { code, message } });
      return { error: { code, message } };
    }
  }

  /** Runs commands of sessions, as the last thing of an update. */
  runCommands(commands: Uint8Array[]): void {
    this.#commands = commands;
    this.#answers = this.#sessions(commands.map((data) => ({ index: ++this.#number, data })));
  }

  #run({ index, data }: CommittedCommand): CallResult {
    const { store } = this.contents;
    const place = index - (this.#number - this.#commands.length + 1);
    const call = readCall(data);
    if ('name' in call && call.name === ANNOUNCEMENT) return undefined; // each member applies it itself
    const command = this.#commands[place]!;
    this.#commands[place] = command.subarray(0, command.length - data.length);
    if ('name' in call && !store.hasCommand(call.name)) return undefined; // it has a meaning only in a log of calls
    if ('error' in call) store.changes.during(() => {});
    return (this.#results[place] = this.#add(place, 'error' in call ? call : store.run(call, index, this.#time)));
  }

  /** Ends the update. @param isLast - whether the log holds calls after it */
  take(isLast = false): Made {
    const { store } = this.contents;
    const [commands, results, answers, failures] = [this.#commands, this.#results, this.#answers, this.#failures];
    const { version } = this;
    const update = {
      number: this.#number,
      time: this.#time,
      version,
      isLast,
      commands,
      results,
      changes: store.changes.take(),
    };
    this.#commands = [];
    this.#results = [];
    this.#answers = [];
    this.#failures = [];
    return { update, bytes: this.#writer.take(store, update), answers, failures };
  }
}
