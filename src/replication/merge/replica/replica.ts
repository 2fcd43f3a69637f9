import { tell } from '../../../base/core/call-listener.js';
import { QuorateError } from '../../../base/core/errors.js';
import type { JournalRecord } from '../../../base/core/journal.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { seedRandom } from '../../../base/core/random.js';
import type { DropReason } from '../../../base/core/transport.js';
import { deferred, whileHeld, type Deferred } from '../../../base/waiting/index.js';
import { blocksIn } from '../../../io/driver/blocks.js';
import { ChannelDriver, type NodeStatus } from '../../../io/driver/channel-driver.js';
import { reporter, warner, type Report } from '../../../base/core/report.js';
import { Emitter, type NodeEmitter } from '../../../io/driver/emitter.js';
import { MemberAddresses } from '../../../io/driver/member-addresses.js';
import { tellFailure } from '../../../io/driver/node-events.js';
import { RecordCheckpoints, recordChunks } from '../../../io/driver/record-checkpoints.js';
import { replayGroup } from '../../../io/driver/replay-group.js';
import { encodeDelta } from '../delta-codec.js';
import { isEmpty } from '../events.js';
import { MergeState, type MergedData, type MergeShape } from '../state.js';
import type { MergeStore } from '../store.js';
import type { Forgetting } from './forgetting.js';
import { ForgottenRuns } from './forgotten-runs.js';
import {
  initialMergeState,
  MergeMachine,
  type MergeCommand,
  type MergeMachineState,
  type MergeOutput,
} from './machine.js';
import { parseMergeMessage, type MergeMessage } from './messages.js';
import {
  checkPeers,
  resolveMergeOptions,
  type MergePeers,
  type MergeReplicaOptions,
  type ResolvedMergeOptions,
} from './options.js';
import { replayInto } from './records.js';

/** The events of a {@link MergeReplica}, with the arguments of their listeners. */
export interface MergeReplicaEvents {
  /** Another replica changed values. */
  change: [];
  /**
   * With code `too-large`: the replica dropped a transfer at `maxIncomingBytes`, and continues without the values in
   * that transfer; or a change is too large for the transport.
   * With code `clock-offset`: the replica's clock went back to a time before its last write to a
   * register. With code `closed` or `unreachable`: changes may be lost, since they came after the replica or its
   * transport closed, or had reached no other replica by then.
   * With code `invalid-option`: a running replica is missing in `members`.
   * With code `replica-outdated`: this replica was listed again too late, so check the values that it wrote.
   * Without a listener, `onError` gets the error.
   */
  problem: [error: QuorateError];
  /**
   * The journal failed, and the replica has stopped: open a new replica. Without a listener or `onError`, the error is
   * uncaught.
   */
  failed: [error: unknown];
}

/** The status of a {@link MergeReplica}. */
export interface MergeReplicaStatus extends Omit<NodeStatus, 'admitted'> {
  /** The other replicas. */
  readonly peers: readonly NodeId[];
  /** How many entries the state holds. A counter has one entry for each replica that added to it. */
  readonly entries: number;
  /** How many transfers from peers the replica dropped because they exceeded `maxIncomingBytes`. */
  readonly droppedTransfers: number;
}

/** After how many bytes of records the journal is replaced by a checkpoint. */
const CHECKPOINT_BYTES = 16 * 1024 * 1024;

/** Longer than programs need to find each other after a start, and than most members are taken out that come back. */
const FORGET_AFTER_MS = 3_600_000;

/** After how many comparisons from unlisted replicas one is reported: lists differ for a moment while they change. */
const UNLISTED_COMPARISONS = 10;

/** How often a replica reports that it cannot send its changes. */
const UNSENT_REPORT_MS = 60_000;

const CHUNK_BYTES = 64 * 1024;

/**
 * A `MergeState` that synchronizes itself with other processes. Changes to `data` apply locally at once. Other replicas
 * get them a moment later, or when they are reachable again. Made by {@link openMergeReplica}.
 */
export class MergeReplica<Shape extends MergeShape = MergeShape>
  extends Emitter<MergeReplicaEvents>
  implements AsyncDisposable
{
  /** The values, to read and to change. */
  readonly data: MergedData<Shape>;
  readonly #options: ResolvedMergeOptions<Shape>;
  readonly #reportError: Report;
  readonly #store: MergeStore;
  readonly #driver: ChannelDriver<MergeMessage, MergeCommand, MergeOutput, Uint8Array, MergeMachineState>;
  readonly #addresses: MemberAddresses;
  readonly #forgetting: Forgetting;
  readonly #forgotten: ForgottenRuns;
  readonly #checkClock: (() => unknown) | undefined;
  readonly #listeners = new Set<() => void>();
  #peers: readonly NodeId[] = [];
  #flushes: Deferred[] = [];
  /** Peers to which a change could not be sent, and which have not fetched changes since. */
  readonly #behind = new Set<NodeId>();
  #isClosing = false;
  #nextUnsentReportAt = -Infinity;
  #unlisted = 0;
  #malformed = 0;
  #droppedTransfers = 0;

  /** @internal */
  constructor(options: ResolvedMergeOptions<Shape>, { data, store, replica }: MergeState<Shape>) {
    super();
    const { transport, random } = options;
    this.data = data;
    this.#options = options;
    this.#reportError = reporter(options, 'a replica of merged values has a problem');
    this.#store = store;
    this.#forgotten = new ForgottenRuns(store, (number) => this.#driver.command({ type: 'question', number }));
    const state = initialMergeState(replica.actor, seedRandom(Math.floor(random() * 0x1_0000_0000)));
    const machine = new MergeMachine({ ...options, store, forgetAfterMs: FORGET_AFTER_MS }, state);
    this.#forgetting = machine.forgetting;
    replica.past = machine.forgetting;
    replica.clockWentBack = (ms) => queueMicrotask(() => this.#report(wentBackError(transport.id, ms))); // not inside a write
    this.#checkClock = replica.checkClock;
    store.remover = replica.actor;
    store.listen({ ...machine.indexed, written: () => this.#written() });
    this.#driver = new ChannelDriver({
      clock: options.clock,
      channel: options.channel,
      machine,
      parse: parseMergeMessage,
      store: this.#journal(),
      deliver: (output) => this.#deliver(output),
      dropped: (to, message, reason) => this.#dropped(to, message, reason),
      received: (from, message) => this.#received(from, message),
      ended: (reason) => {
        for (const { reject } of this.#flushes) reject(reason);
        this.#flushes = [];
      },
      failed: (error) => tellFailure(error, () => this.emit('failed', error), options.onError),
    });
    this.#addresses = new MemberAddresses(transport);
    this.#setPeers(options);
  }

  /**
   * Replaces the list of replicas, for example after one was added or permanently removed. The writes of a removed
   * replica are kept.
   *
   * @throws InvalidOptionError
   */
  setMembers(members: MergePeers): void {
    this.#driver.requireOpen();
    this.#setPeers({ peers: checkPeers(members, this.#options.transport.id) });
  }

  #setPeers({ peers }: Pick<ResolvedMergeOptions<Shape>, 'peers'>): void {
    this.#peers = peers.map(({ id }) => id);
    for (const id of this.#behind) if (!this.#peers.includes(id)) this.#behind.delete(id);
    this.#addresses.keep(this.#peers);
    this.#addresses.add(peers);
    this.#forgetting.expectPeers(this.#peers);
    this.#driver.command({ type: 'peers', peers: this.#peers });
  }

  /**
   * Returns the positions that this replica has reached, for `SessionReplica` of `quorate/session-token`:
   * `new SessionReplica(replica)`.
   *
   * @param shards - the shards that a session has seen
   */
  readonly positions = (shards: readonly string[] = []): Record<string, { epoch: number; index: number }> => {
    const prefix = `${this.#options.group}/`;
    const { vector } = this.#store.context;
    const unknown = shards
      .filter((shard) => shard.startsWith(prefix))
      .map((shard) => [shard, this.#forgotten.has(shard.slice(prefix.length)) ? Number.MAX_SAFE_INTEGER : 0] as const);
    const known = Object.entries(vector).map(([actor, count]) => [prefix + actor, count] as const);
    return Object.fromEntries([...unknown, ...known].map(([shard, index]) => [shard, { epoch: 0, index }]));
  };

  /**
   * Whether sessions can drop a shard from their tokens; used by `SessionReplica`. Each shard of `positions` stands for
   * one run of a replica, and is retired once the replicas have forgotten that run.
   */
  readonly isRetired = (shard: string): boolean => {
    const prefix = `${this.#options.group}/`;
    return shard.startsWith(prefix) && this.#store.isForgotten(shard.slice(prefix.length));
  };

  /**
   * Calls the listener whenever values change, here or on another replica. The listener must not throw. Returns a
   * function that removes it.
   */
  readonly onChange = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  /** Returns the current status of the replica. */
  status(): MergeReplicaStatus {
    const { status } = this.#driver;
    return {
      id: this.#options.transport.id,
      peers: this.#peers,
      entries: this.#store.size,
      droppedTransfers: this.#droppedTransfers,
      ...status,
      malformed: status.malformed + this.#malformed,
    };
  }

  /**
   * Resolves when all earlier local changes are durable (if there is a journal) and on their way to the other replicas.
   *
   * @throws ClosedError once the replica is closed; the journal's error if the journal fails
   */
  async flush(): Promise<void> {
    this.#driver.requireOpen();
    const flushed = deferred();
    this.#flushes.push(flushed);
    this.#driver.command({ type: 'flush' });
    await whileHeld(this.#options.clock, flushed.promise);
  }

  /**
   * Closes the replica once all local changes are durable and on their way. The transport and the journal stay open.
   * Closing twice is harmless.
   */
  async close(): Promise<void> {
    this.#isClosing = true;
    await this.flush().catch(() => {}); // it is closed already, or was told as `failed`
    const isUnshared = this.#behind.size > 0 && this.#peers.every((id) => this.#behind.has(id));
    if (isUnshared && this.#options.journal === null) this.#report(unsharedError(this.#options.transport.id));
    this.#behind.clear();
    this.#driver.close();
    this.#addresses.close();
  }

  /** Closes it: for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** The first of the changes that are told together. */
  #written(): void {
    if (this.#isClosing || this.#driver.over !== null)
      queueMicrotask(() => this.#report(lateError(this.#options.transport.id))); // not inside a write
    this.#driver.command({ type: 'written' });
    this.#changed();
  }

  /** Comparisons recover what an outage drops. They cannot help if the transport is closed, or a message too large. */
  #dropped(to: NodeId, { type }: MergeMessage, reason: DropReason): void {
    if (type === 'delta') this.#behind.add(to);
    if (type === 'part' && reason === 'too-large') this.#driver.command({ type: 'too-large', peer: to });
    const isLasting = reason === 'too-large' || (reason === 'closed' && type === 'delta' && !this.#isClosing);
    const { clock, transport } = this.#options;
    if (!isLasting || clock.now() < this.#nextUnsentReportAt) return;
    this.#nextUnsentReportAt = clock.now() + UNSENT_REPORT_MS;
    this.#report(unsentError(transport.id, reason));
  }

  #received(from: NodeId, { type }: MergeMessage): void {
    if (type === 'fetch' || type === 'ask') this.#behind.delete(from);
    if (type === 'compare' && !this.#peers.includes(from) && ++this.#unlisted % UNLISTED_COMPARISONS === 0)
      this.#report(unlistedError(from));
  }

  #report(problem: QuorateError): void {
    tell(() => {
      if (!this.emit('problem', problem)) this.#reportError(problem);
    });
  }

  #deliver(output: MergeOutput): void {
    switch (output.type) {
      case 'malformed':
        this.#malformed++;
        return;
      case 'dropped':
        this.#droppedTransfers++;
        return this.#report(droppedError(output.peer, this.#options.maxIncomingBytes));
      case 'flushed':
        return this.#flushes.shift()!.resolve();
      case 'reported':
        if (this.#forgotten.reported(output.peer, output.answered, this.#peers)) this.#changed();
        return;
      case 'rejoined':
        return this.#report(rejoinedError(this.#options.transport.id));
      case 'outdated':
        return this.#driver.fail(outdatedError(this.#options.transport.id));
      case 'changed':
        this.#checkClock?.(); // a write of another replica may have lost against one with a wrong time
        this.#changed();
        tell(() => this.emit('change'));
    }
  }

  #changed(): void {
    for (const listener of this.#listeners) listener();
  }

  /** Makes changes durable, if there is a journal. */
  #journal(): (writes: readonly Uint8Array[]) => Promise<void> {
    const { journal, group } = this.#options;
    const report = this.#reportError;
    if (journal === null) return async () => {};
    const chunks = (): AsyncGenerator<Uint8Array> => recordChunks(piecesOf(this.#store));
    const checkpoints = new RecordCheckpoints({ journal, group, everyBytes: CHECKPOINT_BYTES, chunks, report });
    return (writes) => {
      const records = writes.map((data): JournalRecord => ({ group, index: 0, data }));
      const stored = journal.append(records);
      checkpoints.appended(records);
      return stored;
    };
  }
}

function droppedError(peer: NodeId, maxBytes: number): QuorateError {
  const problem = `dropped the transfer from replica ${JSON.stringify(peer)}: maxIncomingBytes is ${maxBytes}, and unfinished transfers exceeded it`;
  const remedy = 'raise maxIncomingBytes if the values are that large; otherwise restart or remove that replica';
  return new QuorateError('too-large', `${problem}; ${remedy}`);
}

function lateError(id: NodeId): QuorateError {
  const problem = `replica ${JSON.stringify(id)} was changed after it closed or failed, so the change may be lost`;
  return new QuorateError('closed', `${problem}; stop all writers before you close it`);
}

function unsharedError(id: NodeId): QuorateError {
  const problem = `replica ${JSON.stringify(id)} closed with changes that it could not send to any other, so they may be lost`;
  return new QuorateError(
    'unreachable',
    `${problem}; keep it open until transport.status() shows a connected peer, or give it a journal and reopen it later`,
  );
}

function unsentError(id: NodeId, reason: 'closed' | 'too-large'): QuorateError {
  const advice =
    reason === 'closed'
      ? 'its transport is closed; close the replica before its transport'
      : 'a message is too large; delete very long keys and set elements, or raise maxMessageBytes of all transports';
  return new QuorateError(reason, `replica ${JSON.stringify(id)} cannot send its changes: ${advice}`);
}

function unlistedError(peer: NodeId): QuorateError {
  const problem = `replica ${JSON.stringify(peer)} is running but not in members, so its messages are ignored`;
  return new QuorateError('invalid-option', `${problem}; add it with setMembers, or stop it`);
}

function wentBackError(id: NodeId, ms: number): QuorateError {
  const problem = `the clock of replica ${JSON.stringify(id)} went back by ${Math.round(ms)} ms, so its last writes to registers may win against later ones`;
  return new QuorateError('clock-offset', `${problem}; synchronize the clock with NTP, and set those registers again`);
}

function rejoinedError(id: NodeId): QuorateError {
  const problem = `replica ${JSON.stringify(id)} was removed from the members for too long, so its deleted values may be back, and its counts wrong`;
  return new QuorateError('replica-outdated', `${problem}; check the values that it wrote`);
}

function outdatedError(id: NodeId): QuorateError {
  const problem = `replica ${JSON.stringify(id)} was removed from the members for too long, and may hold values that the others have deleted`;
  const remedy = 'open it with an empty journal to get all values from the others';
  return new QuorateError('replica-outdated', `${problem}; ${remedy}; only changes that it never shared are lost`);
}

/** The whole state in pieces, as of when the first one is asked for: what changes meanwhile is in the records behind them. */
function* piecesOf(store: MergeStore): Generator<Uint8Array, void, undefined> {
  const snapshot = store.snapshotOf(store.context);
  for (let rest = snapshot.context; !isEmpty(rest);) {
    const piece = snapshot.pieceOf(rest, CHUNK_BYTES);
    yield encodeDelta(piece.delta);
    ({ rest } = piece);
  }
}

/**
 * Opens a replica of merged values. Restores them from the journal, if there is one, and starts synchronizing. The
 * replica is usable at once, even if no other replica is reachable.
 *
 * @throws InvalidOptionError
 * @throws MalformedError when the journal has records that are not in a replica's format
 */
export async function openMergeReplica<Shape extends MergeShape>(
  options: MergeReplicaOptions<Shape>,
): Promise<MergeReplica<Shape>> {
  const resolved = resolveMergeOptions(options);
  const { shape, transport, clock, random, journal, group, maxMessageBytes } = resolved;
  const state = new MergeState(shape, {
    id: transport.id,
    clock,
    random,
    maxValueBytes: Math.floor(maxMessageBytes / 2),
  });
  state.store.warnOnce = warner(resolved);
  if (journal !== null) {
    const replay = replayInto(state.store);
    await replayGroup(
      journal,
      group,
      ({ data }) => replay(data),
      async (chunks) => {
        for await (const data of blocksIn(chunks, 'a checkpoint of merged values')) replay(data);
      },
    );
  }
  return new MergeReplica(resolved, state);
}

/** Further methods inherited from `Emitter`. */
// eslint-disable-next-line @typescript-eslint/no-unused-vars -- as the class that it belongs to
export interface MergeReplica<Shape extends MergeShape = MergeShape> extends NodeEmitter {}
