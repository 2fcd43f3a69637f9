/** The path of a client's command on a member, from the request to its proposal in the replicated log. */
import type { ReplicatedLog } from '../../host/log/replicated-log.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import { trace, tracingChannel, type TracedProposal } from '../../host/requests/traced.ts';
import { plainCommand } from '../../host/sessions/session-command.ts';
import { splitBatch, encodeBatch, isBatch, noBatchesError, stampedBatch } from './batch.ts';
import { Batcher } from './batcher.ts';
import { notRunError } from '../../core/outcome.ts';
import type { CommandAnswer } from './call-result.ts';
import { withTimestamp } from './calls/stamp.ts';
import { encodeCall } from './command.ts';
import type { CollectionMachine } from './machine.ts';
import type { Peers } from './peers.ts';
import { UPDATES } from './programs.ts';
import type { Dispatcher } from './updates/dispatcher.ts';
import type { LogKind } from './updates/log-kind.ts';
import type { Versions } from './versions.ts';
import { READ } from './watches/protocol.ts';

/** The dependencies of a {@link CommandService}. */
export interface CommandServiceOptions {
  readonly log: ReplicatedLog<CommandAnswer>;
  readonly machine: CollectionMachine;
  /** Runs commands on the primary, when the log holds updates. */
  readonly dispatcher: Dispatcher;
  readonly versions: Versions;
  /** Decides whether the log should hold calls or updates. */
  readonly kind: LogKind;
  readonly peers: Peers;
  /** Waits until the other members have confirmed this member's clock. Returns `null` if no wait is needed. */
  readonly confirmTime: () => Promise<void> | null;
}

/** Traces commands that may share a log entry. The entry's proposal appears only in the first command's trace. */
const batchChannel = /* @__PURE__ */ tracingChannel<TracedProposal>('batch');

/** The size limit for a client's batch. Clients send at most a third of this. */
const MAX_BATCH_BYTES = 65_536;

/** Passing options bypasses the batcher, so that a client's batch is not nested in another batch. */
const UNBATCHED: CallOptions = {};

/** A function that checks a command or a batch before it enters the log. It calls `propose` to accept, or rejects. */
export type Gate = (command: Uint8Array, propose: () => Promise<CommandAnswer>) => Promise<CommandAnswer>;

/**
 * Proposes session commands to the log. The log holds either calls, which every member runs, or updates, which are the
 * changes that the primary computed (`contents.chain` is then set). A log of calls switches to updates
 * unless the state has a collection that cannot apply them.
 */
export class CommandService {
  /** Lets a built-in state enforce its own limits. */
  gate: Gate | null = null;
  readonly #options: CommandServiceOptions;
  readonly #batcher: Batcher<CommandAnswer>;
  #pendingSwitch: Promise<void> | null = null;

  constructor(options: CommandServiceOptions) {
    const { log } = (this.#options = options);
    this.#batcher = new Batcher({
      propose: (command, call) => log.propose(command, call),
      proposeBatch: (commands) =>
        log.propose(encodeBatch(commands)) as Promise<unknown> as Promise<readonly CommandAnswer[]>,
    });
  }

  /** Proposes a command, or a batch of them, which is answered with a list. */
  propose(command: Uint8Array, options?: CallOptions): Promise<CommandAnswer> {
    if (isBatch(command) && command.length > MAX_BATCH_BYTES) return Promise.reject(noBatchesError());
    return this.gate === null
      ? this.#accept(command, options)
      : this.gate(command, () => this.#accept(command, options));
  }

  #accept(command: Uint8Array, options: CallOptions | undefined): Promise<CommandAnswer> {
    const { kind } = this.#options;
    // If the log is due to switch from calls to updates, do that first, but only in a new log. In an existing log an
    // unavailable member can delay the switch, so `Housekeeping` performs it in the background.
    if (!kind.isChangeoverDue || kind.announcedMembers.length > 0) return this.#propose(command, options);
    return this.#proposeAfter(this.switchToUpdates(), command, options);
  }

  #proposeAfter(step: Promise<void>, command: Uint8Array, options: CallOptions | undefined): Promise<CommandAnswer> {
    return step.then(
      () => this.#propose(command, options),
      (error: unknown) => Promise.reject(notRunError(error)),
    );
  }

  /** Switches the log to updates. The log refuses if a member has since announced that it needs calls. */
  switchToUpdates(): Promise<void> {
    return (this.#pendingSwitch ??= this.#runSwitch().finally(() => (this.#pendingSwitch = null)));
  }

  async #runSwitch(): Promise<void> {
    const { log, kind, peers } = this.#options;
    await log.read(); // a member that has just started may be behind
    // Switch only once every member has applied the logged calls. An unavailable member could come back with other
    // code, and get different results from the calls that it has yet to replay.
    const answers = await Promise.allSettled(kind.announcedMembers.map((member) => peers.ask(member, READ)));
    if (answers.some(({ status }) => status === 'rejected')) return;
    if (kind.isChangeoverDue)
      await log.propose(withTimestamp(plainCommand(encodeCall({ name: UPDATES, args: [] })), 0));
  }

  #propose(command: Uint8Array, options: CallOptions | undefined): Promise<CommandAnswer> {
    const { machine, dispatcher } = this.#options;
    if (machine.contents.chain === null) return this.#proposeCalls(command, options);
    if (isBatch(command)) return dispatcher.submit(splitBatch(command)) as Promise<unknown> as Promise<CommandAnswer>;
    return trace(batchChannel, { bytes: command.length }, () => dispatcher.submit([command]).then(firstAnswer));
  }

  #proposeCalls(command: Uint8Array, options: CallOptions | undefined): Promise<CommandAnswer> {
    const { log, machine, versions, peers, confirmTime } = this.#options;
    const confirming = peers.leader === peers.id ? confirmTime() : null;
    if (confirming !== null) return this.#proposeAfter(confirming, command, options);
    const refusal = versions.refusalOfCall();
    if (refusal !== null && splitBatch(command).some((each) => machine.callsFunction(each)))
      return Promise.reject(refusal);
    const takesBatches = machine.programs.batches === true;
    const time = machine.time.read();
    if (isBatch(command)) {
      return takesBatches
        ? this.#batcher.propose(stampedBatch(command, time), UNBATCHED)
        : Promise.reject(noBatchesError());
    }
    const entry = withTimestamp(command, time);
    if (!takesBatches) return log.propose(entry, options);
    return trace(batchChannel, { bytes: entry.length }, () => this.#batcher.propose(entry, options));
  }
}

function firstAnswer(answers: readonly CommandAnswer[]): CommandAnswer {
  return answers[0]!;
}
