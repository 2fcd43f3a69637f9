import { checkBytes, copyBytes } from '../../core/bytes.ts';
import { ClosedError, isQuorateError, OverloadedError, QuorateError, type Outcome } from '../../core/errors.ts';
import type { FixedMembers } from '../../core/members.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkBoolean, checkNumber, checkOptionKeys } from '../../core/options.ts';
import type { ReportOptions } from '../../core/report.ts';
import { systemSeed } from '../../core/system.ts';
import type { Channel } from '../../core/transport.ts';
import { onDeadline, sleepInBackground, checkSignal, Lifetime, PendingCalls } from '../../core/waiting/index.ts';
import { ChannelDriver, type NodeStatus } from '../../host/driver/channel-driver.ts';
import { Emitter, type NodeEmitter } from '../../host/driver/emitter.ts';
import { maxPayloadBytes, newIdentity, requireJournalOwner } from '../../host/driver/group.ts';
import { setAddresses } from '../../host/driver/member-addresses.ts';
import type { Member } from '../../host/driver/members.ts';
import { callListeners, emitFailure } from '../../host/driver/node-events.ts';
import {
  resolveNodeOptions as resolveCommon,
  type NodeOptions,
  resolveReporting,
  type Reporting,
} from '../../host/driver/node-options.ts';
import type { OptionGuard } from '../../host/driver/option-guard.ts';
import { replayGroup } from '../../host/driver/replay-group.ts';
import { NotReadyError, waitUntilReady, type ReadyOptions } from '../../host/log/ready.ts';
import { checkCallOptions, type CallOptions } from '../../host/requests/call-options.ts';
import { openCall, OpenCalls, type OpenCall } from '../../host/requests/open-calls.ts';
import type { Ballot } from '../ballot.ts';
import { findQuorumProblems } from '../quorum-problems.ts';
import { guardFixedQuorums } from '../quorums-check.ts';
import { compactDecision } from './journal.ts';
import { createPaxos } from './machine.ts';
import type { PaxosCommand, PaxosMessage, PaxosOutput, PaxosRecord } from './messages.ts';
import { resolveOptions, type PaxosOptions, type ResolvedPaxosOptions } from './options.ts';
import { parsePaxosMessage } from './parse.ts';
import { decodeRecord, encodeRecord } from './record-codec.ts';
import { initialPaxosState, replayPaxos, type PaxosState } from './state.ts';
import { VoterProbe } from './voter-probe.ts';

/** Options of a {@link PaxosNode}. */
export interface PaxosNodeOptions extends NodeOptions, ReportOptions, Omit<PaxosOptions, 'id' | 'members'> {
  /**
   * All nodes by id, with the addresses at which the others reach them (`null` when the transport knows them already).
   * Must be the same on every node and at every start: if the members changed, two values could be chosen.
   */
  readonly members: FixedMembers;
  /**
   * Whether this is the very first start of all nodes. Normally a node with an empty journal waits until all others
   * have recorded its journal's identity, so all members must be up once. This keeps a node that lost its journal, and
   * with it its promises, from voting as if it were new. With `true` the node does not wait. Use it only on the first
   * start, when not all members can be up, and only if you are sure that no journal was lost.
   * @defaultValue `false`
   */
  readonly newCluster?: boolean;
  /**
   * How long a proposal may stay undecided before the call rejects with outcome `unknown`, in milliseconds.
   * @defaultValue 10000: a hundred times the default `attemptMs`, which allows several attempts even with a slow member
   */
  readonly callTimeoutMs?: number;
  /**
   * How many calls may wait for the value at once; further ones are refused as `overloaded`.
   * @defaultValue 10000: each waiting call takes a few hundred bytes
   */
  readonly maxPendingCalls?: number;
}

const OPTION_KEYS = `transport journal clock group onError log members newCluster callTimeoutMs maxPendingCalls quorums
  attemptMs inquiryMs seed`;

/** {@link PaxosNodeOptions} after validation, with the defaults filled in. */
interface ResolvedNodeOptions extends Required<NodeOptions>, Reporting {
  readonly members: readonly Member[];
  readonly paxos: ResolvedPaxosOptions;
  readonly channel: Channel;
  readonly newCluster: boolean;
  readonly callTimeoutMs: number;
  readonly maxPendingCalls: number;
}

/**
 * Validates a node's options and fills in the defaults.
 * @throws InvalidOptionError, or DisjointQuorumsError if the quorums of the two phases do not intersect
 */
function resolveNodeOptions(options: PaxosNodeOptions): ResolvedNodeOptions {
  checkOptionKeys('PaxosNode.open', options, OPTION_KEYS);
  const node = resolveCommon(options, 'paxos');
  const { newCluster = false, callTimeoutMs = 10_000, maxPendingCalls = 10_000, seed = systemSeed() } = options;
  const { id } = node.transport;
  return {
    ...node,
    ...resolveReporting(options),
    paxos: resolveOptions({ ...options, id, members: node.members.map((member) => member.id), seed }),
    channel: node.transport.channel(node.group),
    newCluster: checkBoolean('newCluster', newCluster),
    callTimeoutMs: checkNumber('callTimeoutMs', callTimeoutMs, { min: 1, integer: false }),
    maxPendingCalls: checkNumber('maxPendingCalls', maxPendingCalls, { min: 1 }),
  };
}

/** The events of a {@link PaxosNode}, with the arguments of their listeners. */
export interface PaxosNodeEvents {
  /** This node learned the chosen value. Emitted at most once, and not if the journal already had the value. */
  chosen: [value: Uint8Array];
  /**
   * The member `by` knows this node with a different journal. This node neither votes nor proposes, but still learns
   * the chosen value. Without a listener, `onError` gets an error.
   */
  denied: [by: NodeId];
  /** The journal failed: open the node again. Without a listener, the error is uncaught. */
  failed: [error: unknown];
}

/** The status of a {@link PaxosNode}. */
export interface PaxosNodeStatus extends NodeStatus {
  readonly members: readonly NodeId[];
  /** The chosen value; `null` until this node has learned it. */
  readonly chosen: Uint8Array | null;
  /** The highest ballot that this node has promised. */
  readonly promised: Ballot | null;
  /** The ballot in which this node last accepted a value. */
  readonly accepted: Ballot | null;
  /** Calls that wait for the value. */
  readonly pendingCalls: number;
}

/**
 * One node of single-decree Paxos, as proposer, acceptor and learner: the members agree on one value, which never
 * changes. Runs a {@link PaxosMachine} on a transport, a journal and a clock. Made by {@link PaxosNode.open}.
 *
 * Use it for a single decision, such as the first leader or whether a transaction commits. For a value that changes,
 * use registers. For a sequence of decisions, use a replicated log.
 *
 * For three members, an uncontested decision takes two round trips, 10 messages, and 3 writes on each member.
 *
 * Members exchange journal ids, so that a `PaxosNode` that lost its journal reports `journal-lost` and can only learn
 * the value.
 */
export class PaxosNode extends Emitter<PaxosNodeEvents> implements AsyncDisposable {
  readonly #options: ResolvedNodeOptions;
  readonly #state: PaxosState;
  readonly #driver: ChannelDriver<PaxosMessage, PaxosCommand, PaxosOutput, PaxosRecord, PaxosState>;
  readonly #voterProbe: VoterProbe;
  readonly #proposals: OpenCalls<number, OpenCall<Uint8Array>>;
  /** Calls that wait for the chosen value without proposing a value. */
  readonly #learners = new PendingCalls<void, Uint8Array>();
  /** A copy of the chosen value, so that callers cannot modify the machine's state. */
  #chosen: Uint8Array | null;
  #lastCallId = 0;
  #deniedBy: NodeId | null = null;
  #compacting: Promise<void> | undefined;
  readonly #lifetime = new Lifetime('the node');

  /**
   * Recovers from the journal and starts the node. A node with an empty journal takes part once all other members have
   * recorded its journal's identity.
   *
   * @throws InvalidOptionError naming the option, the value and what is allowed
   * @throws DisjointQuorumsError when a quorum of phase 1 and one of phase 2 have no common member
   * @throws MalformedError when the group of the journal was not written by a PaxosNode
   * @throws QuorateError with code `journal-mismatch` when the journal was written with other `members` or `quorums`
   */
  static async open(options: PaxosNodeOptions): Promise<PaxosNode> {
    const resolved = resolveNodeOptions(options);
    const { journal, group, paxos, newCluster } = resolved;
    const state = initialPaxosState(paxos);
    const guard = guardFixedQuorums(resolved, paxos);
    await replayGroup(journal, group, (record) => replayPaxos(state, decodeRecord(record, guard)));
    requireJournalOwner(state.identity, paxos.id);
    if (state.admitted) guard.requireUnchanged(); // until then the node has not voted
    if (state.identity === null) {
      const record: PaxosRecord = { type: 'identity', identity: newIdentity(paxos.id), admitted: newCluster };
      await journal.append([encodeRecord(group, guard.mark(record))]);
      replayPaxos(state, record);
    }
    return new PaxosNode(resolved, state, guard);
  }

  private constructor(options: ResolvedNodeOptions, state: PaxosState, guard: OptionGuard) {
    super();
    const { paxos, transport, journal, group, clock, callTimeoutMs, members } = options;
    this.#options = options;
    this.#state = state;
    this.#chosen = state.chosen && copyBytes(state.chosen);
    this.#proposals = new OpenCalls(clock, 'the proposal', callTimeoutMs);
    this.#voterProbe = new VoterProbe(options, state, guard);
    setAddresses(transport, members);
    this.#driver = new ChannelDriver({
      ...options,
      machine: createPaxos(paxos, state),
      gate: this.#voterProbe,
      parse: parsePaxosMessage,
      store: (writes) => {
        const marked = writes.map((record) => (record.type === 'identity' ? guard.mark(record) : record));
        const stored = journal.append(marked.map((record) => encodeRecord(group, record)));
        if (writes.some(({ type }) => type === 'chosen')) this.#compact(guard);
        return stored;
      },
      deliver: (output) => this.#deliver(output),
      ended: (reason) => this.#handleClosed(reason),
      failed: (error) => emitFailure(error, () => this.emit('failed', error), options.onError, options),
    });
  }

  /**
   * Resolves when a proposal can succeed: this node knows the chosen value, or it takes part and a quorum of voting
   * members has answered it. Retries until then, and proposes nothing.
   *
   * @throws NotReadyError when the wait times out, the node fails, or it has lost its journal; the message gives the
   * cause and the remedy
   * @throws ClosedError when the node is closed
   */
  ready(options?: ReadyOptions): Promise<void> {
    const { transport, clock, paxos } = this.#options;
    const since = clock.now();
    return waitUntilReady(this.#options, options, {
      driver: this.#driver,
      probe: () => {
        if (this.#lifetime.isStopping) throw new ClosedError('the node');
        if (this.#chosen !== null) return true;
        if (this.#deniedBy === null) return this.#voterProbe.probe(since);
        const cause = this.#journalLostError(this.#deniedBy, 'failed');
        const problem = {
          member: paxos.id,
          reason: 'journal-lost',
          ...describeLostJournal(paxos.id, this.#deniedBy),
        } as const;
        throw new NotReadyError(`${paxos.id} cannot propose`, [problem], { cause });
      },
      pause: (signal) => sleepInBackground(clock, paxos.attemptMs, signal),
      problems: () => {
        const { admitted, introductions } = this.#state;
        const missing = this.#voterProbe.missingAfter(since).filter((id) => admitted || introductions[id] !== true);
        return findQuorumProblems(transport, admitted, missing);
      },
    });
  }

  /**
   * Proposes a value, and resolves with the one that is chosen: the given value, or another proposer's. If several
   * values are proposed on one node, only the first is used. Costs two round trips and two disk writes if no other node
   * proposes.
   *
   * @throws InvalidOptionError when the value is not a Uint8Array
   * @throws QuorateError. Its `outcome` tells whether the value may still be chosen. `failed`: `too-large`,
   * `overloaded`, `closed`, `journal-lost`; `unknown`: `timeout`, and `closed`, `node-failed`, `journal-lost` while the
   * proposal was pending
   */
  async propose(value: Uint8Array, options?: CallOptions): Promise<Uint8Array> {
    checkCallOptions('propose', options, 'signal', this.#options.reporter);
    this.#checkCall();
    checkBytes('value', value);
    const maxBytes = maxPayloadBytes(this.#options.channel);
    if (value.length > maxBytes) throw tooLargeError(value.length, maxBytes);
    if (this.#chosen !== null) return copyBytes(this.#chosen);
    if (this.#deniedBy !== null) throw this.#journalLostError(this.#deniedBy, 'failed');
    const begin = (call: OpenCall<Uint8Array>): void => {
      this.#proposals.add(++this.#lastCallId, call);
      this.#driver.command({ type: 'propose', value: copyBytes(value) });
    };
    return openCall(this.#proposals.deadline(), options, begin, this.#options.clock);
  }

  /** Resolves with the chosen value, without proposing one. There is no timeout. */
  async learn(options?: CallOptions): Promise<Uint8Array> {
    checkCallOptions('learn', options, 'signal', this.#options.reporter);
    this.#checkCall();
    return this.#chosen ? copyBytes(this.#chosen) : this.#awaitValue(options);
  }

  async #awaitValue(options?: CallOptions): Promise<Uint8Array> {
    const limit = { clock: this.#options.clock, signal: checkSignal(options?.signal) };
    return (await this.#learners.until(limit, (value) => copyBytes(value)))!;
  }

  /** Returns the current status of this node. */
  status(): PaxosNodeStatus {
    const { acceptor, admitted } = this.#state;
    const { id, members } = this.#options.paxos;
    const accepted = acceptor.accepted?.ballot ?? null;
    return {
      id,
      members: [...members],
      chosen: this.#chosen && copyBytes(this.#chosen),
      admitted,
      promised: acceptor.promised && { ...acceptor.promised },
      accepted: accepted && { ...accepted },
      pendingCalls: this.#pendingCalls,
      ...this.#driver.status,
    };
  }

  /**
   * Stops the node gracefully: refuses new calls and waits for pending proposals. Those still pending after
   * `callTimeoutMs` reject with outcome `unknown`. A second call waits for the same stop.
   */
  async stop(): Promise<void> {
    return this.#lifetime.stop(() => this.#stop());
  }

  /** Waits for pending proposals. The deadline and the node's closing error (`driver.over`) end the wait silently. */
  async #stop(): Promise<void> {
    const { clock, callTimeoutMs } = this.#options;
    const deadline = new AbortController();
    const cancel = onDeadline(clock, callTimeoutMs, () => deadline.abort());
    try {
      if (this.#proposals.size > 0) await this.#awaitValue({ signal: deadline.signal });
    } catch (error) {
      if (error !== deadline.signal.reason && error !== this.#driver.over) throw error;
    } finally {
      cancel();
      await this.close();
    }
  }

  /** Closes the node at once. Pending calls reject with outcome `unknown`. Closing twice is harmless. */
  async close(): Promise<void> {
    this.#driver.close();
    await this.#compacting;
  }

  /** Closes the node, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#lifetime.dispose(this);
  }

  get #pendingCalls(): number {
    return this.#proposals.size + this.#learners.size;
  }

  /** Compacts the journal once the value is chosen. A failure is only reported, because the original records remain. */
  #compact(guard: OptionGuard): void {
    const { journal, group } = this.#options;
    this.#compacting = compactDecision(journal, group, this.#state, guard).catch((error: unknown) => {
      if (!isQuorateError(error, 'closed'))
        this.#options.reporter.failures('the checkpoint of a Paxos decision failed')(error);
    });
  }

  #checkCall(): void {
    this.#driver.requireOpen();
    if (this.#lifetime.isStopping) throw new ClosedError('the node');
    const { maxPendingCalls } = this.#options;
    if (this.#pendingCalls >= maxPendingCalls) throw new OverloadedError('the number of calls', maxPendingCalls);
  }

  #deliver(output: PaxosOutput): void {
    if (output.type === 'denied') return this.#handleDenied(output.by);
    if (this.#chosen !== null) return; // the machine repeats the output for each late proposal
    const value = copyBytes(output.value);
    this.#chosen = value;
    for (const call of this.#proposals.takeAll()) call.resolve(copyBytes(value));
    this.#learners.check(undefined, value);
    callListeners(() => this.emit('chosen', copyBytes(value)));
  }

  #handleDenied(by: NodeId): void {
    this.#deniedBy = by;
    const neverTried = this.#state.attempts === 0;
    this.#proposals.rejectAll(this.#journalLostError(by, neverTried ? 'failed' : 'unknown'));
    const report = this.#options.reporter.failures('a Paxos node does not take part');
    callListeners(() => this.emit('denied', by) || report(this.#journalLostError(by, 'failed')));
  }

  #journalLostError(by: NodeId, outcome: Outcome): QuorateError {
    const { message, remedy } = describeLostJournal(this.#options.paxos.id, by);
    return new QuorateError('journal-lost', `${message}; ${remedy}`, { outcome });
  }

  #handleClosed(reason: Error): void {
    this.#proposals.rejectAll(reason);
    this.#proposals.close();
    this.#learners.rejectAll(reason);
  }
}

function describeLostJournal(id: NodeId, by: NodeId): { readonly message: string; readonly remedy: string } {
  const detail = `${id} has a new journal, but ${by} remembers a different journal for it`;
  const reason = 'the old journal holds its promises, and without them the node must neither vote nor propose';
  const remedy = 'put that journal back, or propose on another node; this node still learns the chosen value';
  return { message: `${detail}: ${reason}`, remedy };
}

function tooLargeError(bytes: number, limit: number): QuorateError {
  const remedy = 'store it elsewhere, and propose its name or hash';
  const capacity = `at most ${limit} fit into a message (maxFrameBytes of the transport over TCP, else maxMessageBytes)`;
  return new QuorateError('too-large', `the value has ${bytes} bytes; ${capacity}: ${remedy}`);
}

/** Further methods inherited from `Emitter`. */
export interface PaxosNode extends NodeEmitter {}
