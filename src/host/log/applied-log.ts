/**
 * Connects a consensus protocol to the application's state machine: applies committed entries in batches, and resolves
 * the proposals and reads that wait for them.
 */
import { checkBytes, compactBytes } from '../../core/bytes.ts';
import type { Clock } from '../../core/clock.ts';
import type { QuorateError } from '../../core/errors.ts';
import { soon } from '../../core/waiting/index.ts';
import type { CallOptions } from '../requests/call-options.ts';
import { trace, traced } from '../requests/traced.ts';
import { applyError, tooLargeError } from './log-errors.ts';
import type { LogMachineCommand } from './log-machine.ts';
import { foreignStateError, onDiskOf } from './on-disk.ts';
import { PendingReads } from './pending-reads.ts';
import { PendingRequests, type ChangeCommand } from './pending-requests.ts';
import { Proposals } from './proposals.ts';
import { SerialQueue } from './serial-queue.ts';
import { applyTo, runCheckCommand, requireResults, type CommittedCommand, type StateMachine } from './state-machine.ts';

/** The maximum number of entries per `apply` call. A committed batch of small entries may have ten thousand. */
const MAX_BATCH_ENTRIES = 1000;

/**
 * The maximum bytes per `apply` call. Limiting the entry count is not enough, since one entry may hold many commands.
 */
const MAX_BATCH_BYTES = 128 * 1024;

/** Applying yields to the event loop after this time. */
const YIELD_AFTER_MS = 10;

/** Commands up to this size fit into any member's messages, so they skip the lookup of the members' size limits. */
const SMALL_BYTES = 1024;

/** The commands that an {@link AppliedLog} submits to the machine of any protocol. @group Inner */
export type LogCommand = Extract<LogMachineCommand<never>, { type: 'propose' | 'read' | 'applied' }> | ChangeCommand;

/** A log entry of any protocol: a command with its bytes, or an internal entry of the protocol. @group Inner */
export interface AnyEntry {
  readonly type: string;
  readonly index: number;
  readonly data: unknown;
}

/** Options of an {@link AppliedLog}. @group Inner */
export interface AppliedLogOptions<Command, Entry, Result> {
  readonly stateMachine: StateMachine<Result>;
  readonly clock: Clock;
  readonly callTimeoutMs: number;
  /** The last index that the state machine has already applied. */
  readonly appliedIndex: number;
  readonly maxPendingReads: number;
  /** The maximum total bytes of the proposals made in one turn of the event loop. */
  readonly maxProposedBytes: number;
  /** The largest command that fits into a message. */
  readonly maxCommandBytes: number;
  /** The size of the largest command that all members currently accept. Default: the limit of this member. */
  readonly takenByAll?: () => number;
  /** Describes the message whose size limit the command exceeds, for the `too-large` error. Default: "a message". */
  readonly smallestMessage?: () => string;
  /** Returns the error for a command of this size that a new leader has replaced. @internal */
  readonly replaced?: (bytes: number) => QuorateError;
  /** The size in bytes of the entry for a payload. */
  readonly bytesOf: (payload: Uint8Array) => number;
  /** The term of a command that may have been proposed here. It distinguishes commands at the same index. */
  readonly termOf: (entry: Entry) => number | null;
  /** Called when a proposal or a read is refused because too many are pending. Default: none. */
  readonly overloaded?: () => void;
  /** Gives the machine a command. */
  readonly submit: (command: Command | LogCommand) => void;
  /** Called with the applied entries and the size of their commands, after their proposers were answered. */
  readonly applied: (entries: readonly Entry[], bytes: number) => void;
  /** Called when the state machine fails. The node must stop. */
  readonly failed: (error: unknown) => void;
}

/**
 * The part of a log node that is the same for all protocols. It accepts proposals, reads and membership changes,
 * applies committed entries to the state machine, and answers the callers.
 *
 * @group Inner
 */
export class AppliedLog<Command, Entry extends AnyEntry, Result> {
  readonly proposals: Proposals<Result>;
  readonly reads: PendingReads;
  /** The pending membership changes, and other pending requests to the protocol. */
  readonly requests: PendingRequests<Command>;
  /** Called with each applied batch, and the results of the commands in it. @internal */
  onResults?(entries: readonly Entry[], results: readonly Result[]): void;
  readonly #options: AppliedLogOptions<Command, Entry, Result>;
  readonly #jobs: SerialQueue;
  readonly #maxCommandBytes: number;
  /** The applied index with which a state machine on disk was opened; 0 for any other. */
  readonly #indexOnDisk: number;
  #index: number;
  #startedIndex = 0;
  #hasCommands: boolean;
  #lastRequest = 0;
  /** The time spent in the state machine since the last yield to the event loop. */
  #busyMs = 0;

  constructor(options: AppliedLogOptions<Command, Entry, Result>) {
    this.#options = options;
    this.#index = options.appliedIndex;
    this.#indexOnDisk = onDiskOf(options.stateMachine)?.indexAtOpen ?? 0;
    this.#hasCommands = options.appliedIndex > 0; // a restored snapshot contains commands
    const { maxProposedBytes, submit, callTimeoutMs: timeoutMs } = options;
    const nextId = (): number => ++this.#lastRequest;
    const callOptions = { ...options, timeoutMs, nextId };
    this.#maxCommandBytes = Math.min(options.maxCommandBytes, maxProposedBytes);
    this.#jobs = new SerialQueue(options.failed);
    this.proposals = new Proposals({
      ...callOptions,
      maxBytes: maxProposedBytes,
      submit: (id, payloads, lastRefused) => submit({ type: 'propose', id, payloads, lastRefused }),
      onRefused: () => options.stateMachine.proposalsLost?.(),
    });
    this.reads = new PendingReads({ ...callOptions, submit: (id) => submit({ type: 'read', id }) });
    this.requests = new PendingRequests<Command>(nextId, submit);
  }

  /** The last index that the state machine has applied. */
  get index(): number {
    return this.#index;
  }

  /** The last index passed to the state machine. It is above `index` while an async `apply` runs. @internal */
  get startedIndex(): number {
    return this.#startedIndex;
  }

  /** The last index that a snapshot taken now would cover; 0 until a command has been applied. */
  get snapshotIndex(): number {
    return this.#hasCommands ? this.#index : 0;
  }

  /**
   * @throws InvalidOptionError when the command is not a Uint8Array
   * @throws QuorateError with code `too-large` when the command does not fit into a message or the queue of proposals
   * @throws any error of the state machine's `checkCommand`
   */
  checkCommand(command: Uint8Array): void {
    this.checkSize(command);
    runCheckCommand(this.#options.stateMachine, command);
  }

  /** Like {@link checkCommand}, but does not ask the state machine. @internal */
  checkSize(command: Uint8Array): void {
    checkBytes('command', command);
    let maxBytes = this.#maxCommandBytes;
    if (command.length > SMALL_BYTES) maxBytes = Math.min(maxBytes, this.#options.takenByAll?.() ?? maxBytes);
    if (command.length > maxBytes) throw tooLargeError(command.length, maxBytes, this.#describeLimit(maxBytes));
  }

  /** Names the limit that has this size, for an error message. */
  #describeLimit(maxBytes: number): string {
    const { maxProposedBytes, smallestMessage } = this.#options;
    if (maxBytes < maxProposedBytes) return smallestMessage?.() ?? 'a message';
    return 'the queue of proposals (maxUncommittedBytes, in Multi-Paxos maxOpenBytes)';
  }

  /** Proposes a command, which is checked first; resolves with what the state machine returned for it. */
  propose(
    command: Uint8Array,
    options?: CallOptions,
    onAppended?: (index: number, term: number) => void,
  ): Promise<Result> {
    this.checkCommand(command);
    if (traced.proposal?.hasSubscribers !== true) return this.proposals.propose(command, options, onAppended);
    return trace(traced.proposal, { bytes: command.length }, () =>
      this.proposals.propose(command, options, onAppended),
    );
  }

  /** Reports that the machine refused the request with this id. */
  refused(id: number, reason: () => QuorateError): void {
    this.proposals.refused(id, reason);
    this.reads.refused(id, reason);
    this.requests.reject(id, reason);
  }

  /** Reports that the machine refused a proposal or a read because too many are pending. */
  overloaded(id: number): void {
    this.proposals.refused(id, () => this.proposals.overloaded());
    this.reads.refused(id, () => this.reads.overloaded());
  }

  /** Reports that a read is linearizable once the state machine has applied everything up to `index`. */
  readable(id: number, index: number): void {
    // A read covers all committed commands, so a state on disk that was further ahead belongs to another log.
    if (index < this.#indexOnDisk)
      return this.#options.failed(foreignStateError(this.#indexOnDisk, `the cluster's log ends at ${index}`));
    this.reads.readable(id, index, this.#index);
  }

  /** Resolves when the state machine has applied everything up to `index`. */
  reached(index: number, options?: CallOptions): Promise<void> {
    return this.reads.reached(index, this.#index, options);
  }

  /**
   * Applies entries in order. It yields to the event loop, so that a leader with a long log keeps sending heartbeats.
   */
  apply(entries: readonly Entry[]): void {
    for (let at = 0, end = 0; at < entries.length; at = end) {
      end = endOfBatch(entries, at);
      const batch = at === 0 && end === entries.length ? entries : entries.slice(at, end);
      this.run(() => this.#yieldIfBusy());
      this.run(() => this.#apply(batch));
    }
  }

  /** Yields to the event loop once the state machine has been busy for `YIELD_AFTER_MS`. */
  #yieldIfBusy(): void | Promise<void> {
    if (this.#busyMs < YIELD_AFTER_MS) return;
    this.#busyMs = 0;
    return new Promise((resolve) => soon(this.#options.clock, resolve));
  }

  /** Whether jobs wait for the state machine. @internal */
  get hasBacklog(): boolean {
    return this.#jobs.hasBacklog;
  }

  /** Runs a job once the state machine has finished all earlier jobs. */
  run(job: () => void | Promise<void>): void {
    this.#jobs.run(job);
  }

  #apply(entries: readonly Entry[]): void | Promise<void> {
    const commands = entries
      .filter((entry): entry is Entry & CommittedCommand => entry.type === 'command')
      .map(detachCommand);
    this.#startedIndex = entries.at(-1)!.index;
    const startedAt = this.#options.clock.now();
    const results = commands.length === 0 ? [] : this.#applyCommands(commands);
    this.#busyMs += this.#options.clock.now() - startedAt;
    if (results instanceof Promise) return results.then((settled) => this.#finishBatch(entries, commands, settled));
    this.#finishBatch(entries, commands, results);
  }

  /** Calls `apply`, and adds the indexes of the commands to its error. */
  #applyCommands(commands: readonly CommittedCommand[]): readonly Result[] | Promise<readonly Result[]> {
    const fail = (error: unknown): never => {
      throw applyError(error, commands);
    };
    try {
      const results = applyTo(this.#options.stateMachine, commands);
      return results instanceof Promise ? results.catch(fail) : results;
    } catch (error) {
      return fail(error);
    }
  }

  #finishBatch(entries: readonly Entry[], commands: readonly CommittedCommand[], results: readonly Result[]): void {
    requireResults(results, commands);
    const now = this.#options.clock.now();
    let next = 0;
    for (const entry of entries) {
      if (entry.type !== 'command') this.proposals.applied(entry.index, null, undefined, now);
      else this.proposals.applied(entry.index, this.#options.termOf(entry), results[next++], now);
    }
    this.onResults?.(entries, results);
    this.#index = entries.at(-1)!.index;
    this.#hasCommands ||= commands.length > 0;
    this.proposals.appliedUpTo(this.#index, now);
    this.reads.applied(this.#index);
    this.#options.submit({ type: 'applied', index: this.#index });
    const bytes = commands.reduce((sum, { data }) => sum + data.length, 0);
    this.#options.applied(entries, bytes);
  }

  /** Reports that the state machine was restored from a snapshot at `index`. */
  installed(index: number): void {
    this.#index = index;
    this.#hasCommands = true;
    this.proposals.overtaken(index);
    this.reads.applied(index);
  }

  /** Rejects all pending calls, when the node stops. */
  close(reason: Error): void {
    this.#jobs.close();
    this.proposals.close(reason);
    this.reads.close(reason);
    this.requests.close(reason);
  }
}

/** The end of the next batch for the state machine. */
function endOfBatch(entries: readonly AnyEntry[], start: number): number {
  let end = start;
  for (let bytes = 0; end < entries.length && end - start < MAX_BATCH_ENTRIES && bytes < MAX_BATCH_BYTES; end++) {
    const { type, data } = entries[end]!;
    if (type === 'command') bytes += (data as Uint8Array).length;
  }
  return end;
}

/**
 * Copies a command out of a larger buffer, so that a state machine that keeps the command does not retain the whole
 * message.
 */
function detachCommand(command: CommittedCommand): CommittedCommand {
  const data = compactBytes(command.data);
  return data === command.data ? command : { index: command.index, data };
}
