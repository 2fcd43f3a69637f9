import { copyData } from '../../../core/copy-data.ts';
import { ClosedError, OverloadedError, QuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { type Report, Reporter, type Warner } from '../../../core/report.ts';
import { systemSeed } from '../../../core/system.ts';
import { holdProcessUntil } from '../../../core/waiting/index.ts';
import { Lifetime } from '../../../core/waiting/lifetime.ts';
import { ChannelDriver, type NodeStatus } from '../../../host/driver/channel-driver.ts';
import { Emitter, type NodeEmitter } from '../../../host/driver/emitter.ts';
import { callListeners, emitFailure } from '../../../host/driver/node-events.ts';
import { memberListCheck, OptionGuard } from '../../../host/driver/option-guard.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { openCall, OpenCalls, type OpenCall } from '../../../host/requests/open-calls.ts';
import type { Requests } from '../../../host/requests/request.ts';
import { BackgroundRetries, type ReportProblem } from './background-retries.ts';
import { DecisionRecorder } from './decision-recorder.ts';
import { CommitJournal, requireSameProtocol } from './journal.ts';
import { checkParticipants, checkTransaction } from './names.ts';
import { resolveCommitNodeOptions, type CommitNodeOptions, type ResolvedCommitNodeOptions } from './node-options.ts';
import { askForOutcome, serveOperators } from './operator.ts';
import { searchOutcome, type KnownOutcome } from './outcome-search.ts';
import { outcomeOf, recordOutcome, type Outcomes } from './outcomes.ts';
import type { CommitDecision } from './participant.ts';
import type {
  CommitCommand,
  CommitOutput,
  CommitProblem,
  CommitStatus,
  HeuristicReport,
  MissingRecords,
} from './protocol.ts';
import { ResourceManager, type StuckTransaction } from './resource.ts';
import { checkSettlement, type Settlement } from './settlements.ts';

/** The events of a {@link CommitNode}, with the arguments of their listeners. */
export interface CommitNodeEvents {
  /**
   * A participant of a transaction that this node coordinates did not do what was decided. An operator must repair the
   * data. Without a listener, the event is reported to `onError` or `log`.
   */
  heuristic: [report: HeuristicReport];
  /**
   * The local participant threw, or the decision log failed. Without a listener, the event is reported to `onError` or
   * `log`.
   */
  problem: [problem: CommitProblem];
  /** The node's journal failed. Reopen the node. Without a listener, the error is uncaught. */
  failed: [error: unknown];
}

/** Options of {@link CommitNode.commit}. */
export interface CommitCallOptions extends CallOptions {
  /**
   * Set this if an earlier call may have started the transaction. The call then starts nothing. It asks this node and
   * the participants for the decision, and waits while one of them is in doubt or unreachable. If none has a record, it
   * rejects with `commit-unknown`.
   *
   * @defaultValue false: the call starts a new attempt, which aborts the transaction if its work is gone
   */
  readonly retry?: boolean | undefined;
}

interface CommitCall extends OpenCall<CommitDecision> {
  readonly participants: readonly NodeId[];
  /** Ends the search for the outcome, if the call has one. */
  search?: AbortController;
}

/** The current status of a {@link CommitNode}. */
export interface CommitNodeStatus extends Omit<NodeStatus, 'admitted'>, CommitStatus {
  /** Transactions that the local participant fails to commit or abort. The node retries until it succeeds. */
  readonly stuck: readonly StuckTransaction[];
  /** The number of calls that wait for a decision. */
  readonly pendingCalls: number;
}

/**
 * One node of a group that commits transactions atomically: all participants of a transaction commit it, or all abort
 * it. Each node may coordinate, take part with its {@link Participant}, or both. Made by {@link CommitNode.open}.
 *
 * Use it for changes to several databases or services that support a prepare phase. If one of them does not, use a
 * saga. If all data is in one database, use that database's transactions.
 *
 * Any call times out if its node cannot rule out that another attempt has committed. In two-phase commit, that happens
 * when a participant is unreachable and no other participant's vote rules out a commit. A `read-only` vote does not
 * rule it out, and neither does a `no` from a participant that has ever voted `read-only`.
 *
 * Each node remembers only its last 10,000 transactions, including those for which it was only an acceptor. Aborts and
 * read-only votes may leave no record, and a change of protocol loses all records.
 *
 * The list below gives the cost until all N participants know of a commit, when F failures are tolerated, and the
 * acceptors and the coordinator run on participants. The figures for Paxos Commit are measured. The others are
 * calculated as in Gray and Lamport, "Consensus on Transaction Commit" (2006).
 *
 * - Two-phase commit: 3N − 3 messages, 3 message delays, N + 1 forced writes.
 * - With a replicated log: 3N − 3 + 2F messages, 5 message delays, N + F + 1 forced writes.
 * - Paxos Commit: N(F + 3) − 3 messages, 4 message delays, N + F + 1 forced writes.
 */
export class CommitNode extends Emitter<CommitNodeEvents> implements AsyncDisposable {
  readonly #options: ResolvedCommitNodeOptions;
  readonly #state: unknown;
  readonly #driver: ChannelDriver<unknown, CommitCommand, CommitOutput, unknown, unknown>;
  readonly #journal: CommitJournal;
  readonly #operatorRequests: Requests | undefined;
  readonly #retries: BackgroundRetries;
  readonly #resource: ResourceManager;
  readonly #recorder: DecisionRecorder | null;
  /** The pending calls by transaction. A retry whose transaction already has a call gets a key of its own. */
  readonly #calls: OpenCalls<string | symbol, CommitCall>;
  readonly #report: Report;
  readonly #warner: Warner;
  /**
   * The results of `commit` calls since this node opened. {@link outcome} needs them, because the protocols do not
   * store most aborts.
   */
  readonly #commitResults: Outcomes = {};
  readonly #lifetime = new Lifetime('the node');

  /**
   * Opens a node: recovers its state from the journal and the participant, and joins the group.
   *
   * @throws InvalidOptionError naming the option, the value and what is allowed
   * @throws MalformedError if the journal's records for this `group` were written by another protocol, or if
   * another protocol left a transaction prepared
   * @throws QuorateError with code `journal-mismatch` if `acceptors` has changed while this node has open transactions
   * @throws QuorateError with code `journal-lost` if the participant has prepared transactions, but the journal is empty
   */
  static async open(options: CommitNodeOptions): Promise<CommitNode> {
    const resolved = resolveCommitNodeOptions(options);
    const { transport, group, participant, protocol } = resolved;
    const state = protocol.initialState(transport.id);
    const reporter = new Reporter(resolved);
    const report = reporter.failures('a checkpoint of the journal failed');
    const guard = protocol.acceptors && new OptionGuard(resolved, memberListCheck(protocol.acceptors, 'acceptors'));
    const journal = await CommitJournal.recover(resolved.journal, group, protocol, state, report, guard);
    const prepared = [...((await participant.prepared?.()) ?? [])].map(checkTransaction);
    await requireSameProtocol(resolved.journal, group, prepared);
    const { coordinating, inDoubt } = protocol.status(state);
    if (coordinating + inDoubt.length + prepared.length > 0)
      guard?.requireUnchanged('open it with the earlier list until its open transactions have ended');
    if (journal.wasEmpty && prepared.length > 0) throw emptyJournalError(transport.id, prepared);
    if (journal.wasEmpty && participant.prepared !== undefined) await journal.markUsed();
    return new CommitNode(resolved, reporter, journal, state, prepared);
  }

  /** @param preparedTransactions - the names of the transactions that the participant has prepared */
  private constructor(
    options: ResolvedCommitNodeOptions,
    reporter: Reporter,
    journal: CommitJournal,
    state: unknown,
    preparedTransactions: string[],
  ) {
    super();
    const { transport, clock, group, participant, protocol, callTimeoutMs } = options;
    this.#options = options;
    this.#state = state;
    this.#journal = journal;
    this.#warner = reporter;
    this.#report = reporter.failures('a commit node has a problem');
    this.#calls = new OpenCalls(clock, 'the commit', callTimeoutMs);
    const report: ReportProblem = (transaction, error) =>
      callListeners(() => {
        if (!this.emit('problem', { transaction, message: error.message })) this.#report(error);
      });
    const submit = (command: CommitCommand): void => this.#driver.command(command);
    this.#retries = new BackgroundRetries(clock);
    this.#resource = new ResourceManager(participant, journal, this.#retries, submit, report);
    this.#resource.addPrepared(preparedTransactions);
    const { decisions } = protocol;
    this.#recorder = decisions ? new DecisionRecorder(decisions, this.#retries, submit, report) : null;
    const machine = protocol.create(transport.id, state, systemSeed());
    for (const transaction of preparedTransactions)
      machine.step({ type: 'command', command: { type: 'found', transaction } }, clock.now());
    this.#driver = new ChannelDriver({
      machine,
      clock,
      channel: transport.channel(group),
      ...(journal.guard && { gate: journal.guard }),
      parse: (value) => protocol.parseMessage(value),
      store: (writes) => journal.append(writes),
      deliver: (output) => this.#deliver(output),
      ended: (reason) => this.#onEnded(reason),
      failed: (error) => emitFailure(error, () => this.emit('failed', error), options.onError, options),
    });
    try {
      this.#operatorRequests = serveOperators(this, options, (transaction) => this.#knownOutcome(transaction));
    } catch (error) {
      this.#driver.close();
      throw error;
    }
    this.#recorder?.resume();
  }

  /**
   * Commits a transaction whose participants have done their work. Resolves with the decision once it is durable:
   * `committed` if all voted yes, otherwise `aborted`. The participants then carry out the decision, even after
   * failures. After an unknown outcome, call it again on any node, with the same name and participants, and `retry`.
   *
   * @param transaction - the transaction's name. Use the same name on all participants, and never reuse it
   * @param participants - the nodes that take part
   * @throws InvalidOptionError
   * @throws QuorateError with outcome `failed` if this call did not start the commit. The code is `overloaded`,
   * `closed`, or, without `retry`, `commit-pending` if this node is already committing this transaction. With outcome
   * `unknown`, the transaction may still commit. The code is then `timeout`, or `closed` or `node-failed` if the node
   * stopped during the call, or `commit-unknown` if no node has a record of a `retry`, or if all participants
   * refuse a transaction that they may have committed and forgotten
   */
  async commit(
    transaction: string,
    participants: Iterable<NodeId>,
    options?: CommitCallOptions,
  ): Promise<CommitDecision> {
    this.#driver.requireOpen();
    checkOptionKeys('commit', options, 'signal retry', this.#warner);
    if (this.#lifetime.isStopping) throw new ClosedError('the node');
    const command = {
      type: 'commit',
      transaction: checkTransaction(transaction),
      attempt: systemSeed(),
      participants: checkParticipants(participants),
    } as const;
    const isRetry = options?.retry ?? false;
    if (!isRetry && this.#calls.has(transaction)) throw pendingError(transaction);
    const begin = ({ deadline, resolve, reject }: OpenCall<CommitDecision>): void => {
      const key = this.#calls.has(transaction) ? Symbol(transaction) : transaction;
      const call: CommitCall = {
        deadline,
        participants: command.participants,
        resolve: (decision) => (call.search?.abort(), resolve(decision)),
        reject: (reason) => (call.search?.abort(), reject(reason)),
      };
      this.#calls.add(key, call);
      if (isRetry) this.#search(transaction, key);
      else this.#driver.command(command);
    };
    return openCall(this.#calls.deadline(), options, begin, this.#options.clock);
  }

  /**
   * Looks up how a transaction ended, without starting it or contacting other nodes. A node knows the commits in which
   * it voted yes, among its last 10,000 transactions in any role. It also knows the last 10,000 results of its `commit`
   * since it opened. To ask the other participants too, call `commit` with `retry`.
   *
   * @returns `unknown` if the transaction is undecided, or this node has no record of it. It may have committed
   * @throws InvalidOptionError
   * @throws ClosedError
   */
  async outcome(transaction: string): Promise<CommitDecision | 'unknown'> {
    this.#driver.requireOpen();
    checkTransaction(transaction);
    const decision = this.#options.protocol.outcome?.(this.#state, transaction);
    if (decision === undefined) return outcomeOf(this.#commitResults, transaction) ?? 'unknown';
    await this.#journal.flushed; // until then, a crash could undo the decision
    return decision;
  }

  /**
   * Commits or aborts this node's part of a transaction by hand, without knowing the decision. For operators, when the
   * coordinator is gone and the locks cannot wait. **This can break atomicity**: other participants may end the
   * transaction the other way. Ask them first: one that has committed or aborted knows the decision. The action is
   * recorded (see {@link settlements}), and reported as `heuristic` if the real decision differs.
   *
   * @param reason - who settles the transaction and why, in at most 1000 characters
   * @throws QuorateError with code `not-in-doubt` if the transaction is not in doubt on this node, or `settled` if an
   * operator already chose the opposite decision
   * @throws whatever the participant throws; in that case call `settle` again
   */
  async settle(transaction: string, decision: CommitDecision, reason: string): Promise<void> {
    this.#driver.requireOpen();
    checkSettlement(decision, reason);
    const { inDoubt } = this.status();
    if (!inDoubt.includes(checkTransaction(transaction))) throw notInDoubtError(transaction, inDoubt);
    this.#journal.settlements.check(transaction, decision);
    const at = this.#options.clock.wall();
    const settling = this.#resource.settle({ transaction, settled: decision, reason, at, decided: null });
    await holdProcessUntil(this.#options.clock, settling);
  }

  /** Returns the last thousand transactions that operators settled by hand on this node, oldest first. */
  settlements(): readonly Settlement[] {
    return copyData(this.#journal.settlements.all);
  }

  /** Returns the node's current status. */
  status(): CommitNodeStatus {
    const { transport, protocol } = this.#options;
    return {
      id: transport.id,
      ...protocol.status(this.#state),
      stuck: copyData(this.#resource.stuck),
      pendingCalls: this.#calls.size,
      ...this.#driver.status,
    };
  }

  /** Closes the node gracefully: refuses new calls, and waits for pending calls, which end within `callTimeoutMs`. */
  stop(): Promise<void> {
    return this.#lifetime.stop(async () => {
      if (this.#driver.over === null) await holdProcessUntil(this.#options.clock, this.#calls.drained());
      await this.close();
    });
  }

  /**
   * Closes the node at once. Pending calls reject with outcome `unknown`. The transport and journal stay open, and
   * unfinished transactions resume when the node is reopened. Closing twice is harmless.
   */
  async close(): Promise<void> {
    this.#driver.close();
  }

  /** Closes the node, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#lifetime.dispose(this);
  }

  /** Answers the call with this key from the records of this node and the participants. */
  #search(transaction: string, key: string | symbol): void {
    const call = this.#calls.get(key);
    if (call === undefined || call.search !== undefined) return;
    const { transport, clock } = this.#options;
    const { signal } = (call.search = new AbortController());
    const ask = async (id: NodeId): Promise<KnownOutcome> => {
      if (id !== transport.id) return askForOutcome(this.#operatorRequests!, id, transaction, signal);
      return key !== transaction && this.#calls.has(transaction) ? 'pending' : this.#knownOutcome(transaction);
    };
    // Once this call has ended, a later call may wait under the same name.
    const takeCall = () => (signal.aborted ? undefined : this.#calls.take(key));
    searchOutcome({ transaction, nodes: new Set([transport.id, ...call.participants]), clock, signal, ask }).then(
      (decision) => takeCall()?.resolve(decision),
      (error: unknown) => takeCall()?.reject(error),
    );
  }

  /**
   * This node's answer to a retry. It reports an abort only at first hand: the node has told a caller so, or has rolled
   * back prepared work. Other records of an abort may come from an attempt that began after the commit was forgotten.
   */
  async #knownOutcome(transaction: string): Promise<KnownOutcome> {
    const withoutCommit = outcomeOf(this.#commitResults, transaction) ?? this.#resource.knownOutcome(transaction);
    return (await this.outcome(transaction)) === 'committed' ? 'committed' : withoutCommit;
  }

  #deliver(output: CommitOutput | MissingRecords): void {
    switch (output.type) {
      case 'prepare':
        return this.#resource.prepare(output.transaction);
      case 'end':
        return this.#resource.end(output.transaction, output.decision);
      case 'decided':
        recordOutcome(this.#commitResults, output.transaction, output.decision);
        return this.#calls.take(output.transaction)?.resolve(output.decision);
      case 'unproven':
        return this.#search(output.transaction, output.transaction);
      case 'undecidable':
        return this.#adoptSettlement(output.transaction);
      case 'refused':
        return this.#calls.take(output.transaction)?.reject(overloadedError(output.limit));
      case 'record':
        return this.#recorder?.record(output);
      case 'forget':
        return this.#recorder?.forget(output.transaction);
      case 'journalLost':
        return this.#report(journalLostError(output));
      case 'decisionLost':
        return this.#report(decisionLostError(output));
      case 'logMissing':
        return this.#report(logMissingError(output));
      case 'heuristic':
        return callListeners(() => {
          if (!this.emit('heuristic', output.report)) this.#report(heuristicError(output.report));
        });
    }
  }

  #adoptSettlement(transaction: string): void {
    const decision = this.#journal.settlements.get(transaction)?.settled;
    if (decision !== undefined) this.#driver.command({ type: 'settled', transaction, decision });
  }

  #onEnded(reason: Error): void {
    void this.#operatorRequests?.close();
    this.#retries.close();
    this.#calls.rejectAll(reason);
    this.#calls.close();
  }
}

function heuristicError({ transaction, participant, decision, outcome }: HeuristicReport): QuorateError {
  const message = `the decision for ${transaction} is ${decision}, but its outcome at ${participant} is ${outcome}: repair the data by hand`;
  return new QuorateError('needs-attention', message, { outcome: 'unknown' });
}

function journalLostError({ transaction, acceptor }: MissingRecords & { type: 'journalLost' }): QuorateError {
  const problem = `the acceptor ${acceptor} has lost its journal, and may have forgotten votes of ${transaction}`;
  const remedy = 'start all other acceptors; if most have lost their journals, settle the transaction manually';
  return new QuorateError('journal-lost', `${problem}: ${remedy}`, { outcome: 'unknown' });
}

function decisionLostError({ transaction, participant }: MissingRecords & { type: 'decisionLost' }): QuorateError {
  const problem = `this coordinator has lost its journal, so it cannot tell ${participant} how ${transaction} ended`;
  const remedy = 'restore the journal, or check the other participants and settle the transaction manually';
  return new QuorateError('journal-lost', `${problem}: ${remedy}`, { outcome: 'unknown' });
}

function logMissingError({ transaction, participant }: MissingRecords & { type: 'logMissing' }): QuorateError {
  const problem = `${participant} waits for ${transaction}, which began with a decision log that this coordinator no longer has`;
  const remedy = 'restore the decisions option until the transaction has ended, or settle it manually';
  return new QuorateError('decision-log-missing', `${problem}; ${remedy}`, { outcome: 'unknown' });
}

function emptyJournalError(id: NodeId, prepared: readonly string[]): QuorateError {
  const names = `${prepared.slice(0, 10).join(', ')}${prepared.length > 10 ? ` and ${prepared.length - 10} more` : ''}`;
  const problem = `the journal of ${id} is empty, but its participant has prepared ${names}, which others may have committed`;
  const remedy = 'restore the journal, or commit or abort that work by hand as the other participants did';
  return new QuorateError('journal-lost', `${problem}; ${remedy}`);
}

function notInDoubtError(transaction: string, inDoubt: readonly string[]): QuorateError {
  const others =
    inDoubt.length === 0 ? 'no transaction is in doubt' : `in doubt are: ${inDoubt.slice(0, 10).join(', ')}`;
  return new QuorateError('not-in-doubt', `${transaction} is not in doubt at this node; ${others}`);
}

function overloadedError(limit: number): OverloadedError {
  return new OverloadedError('the number of open transactions', limit);
}

function pendingError(transaction: string): QuorateError {
  const message = `this node is committing ${transaction} already; wait for the first call, or use a new name`;
  return new QuorateError('commit-pending', message);
}

/** The methods inherited from `Emitter`. */
export interface CommitNode extends NodeEmitter {}
