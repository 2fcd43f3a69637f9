import type { Cancel, Clock } from '../../../core/clock.ts';
import { ClosedError, isQuorateError, QuorateError } from '../../../core/errors.ts';
import { inMicrotask } from '../../../core/microtask.ts';
import type { Report } from '../../../core/report.ts';
import { unlessAborted, WakeablePause } from '../../../core/waiting/index.ts';
import { NotLeaderError } from '../../../host/log/log-errors.ts';
import type { ReplicatedLog } from '../../../host/log/replicated-log.ts';
import type { StreamInfo } from '../engine.ts';
import type { FetchRound } from './catch-up.ts';
import type { DiskGuard } from './disk-guard.ts';
import { canFindDuplicates, withOriginalVersions, withoutDuplicates } from './late-repeats.ts';
import type { StreamsMachine } from './machine.ts';
import { DamageError, type RecordLocation, type Partition } from './partition.ts';
import { recordCountOf, encodeStored, WATCH_MS } from './protocol.ts';
import type {
  AppendChange,
  AppendOutcome,
  Change,
  TrimChange,
  Format,
  Format2Change,
  StreamUpdate,
  PartitionRef,
  StreamRef,
  StreamsRequest,
  CommandStamp,
} from './protocol.ts';
import { createDecrypt, findFirstRetained, readKey, readPage } from './read.ts';
import { REMEDY } from './repairs.ts';
import { partitionOf, withLimits } from './state.ts';

/** The dependencies of a {@link StreamsService}. */
export interface StreamsServiceDeps {
  readonly node: ReplicatedLog;
  readonly machine: StreamsMachine<unknown>;
  readonly clock: Clock;
  readonly report: Report;
  /**
   * Returns the leader's time and limits, which are stored in each command so that all members apply it identically.
   */
  readonly stamp: () => CommandStamp;
  /** Returns the label of the data key that must be created, if this member has a new journal key. */
  readonly missingKeyLabel: () => string | undefined;
  readonly guard?: DiskGuard;
}

type Query = Exclude<StreamsRequest, { $stream: 'append' | 'erase' | 'delete' | 'rekey' | 'watch' }>;

/**
 * A file that is no longer needed can only be deleted after a snapshot. This is how long to wait for a regular snapshot
 * before considering an extra one, in milliseconds.
 */
export const RECLAIM_MS = 10_000;

/**
 * The longest that the deletion of unneeded files is deferred because the required snapshot would write more bytes than
 * it frees.
 */
const MAX_RECLAIM_MS = 3_600_000;

/** A snapshot up to this size is cheap enough to take for any dropped file. */
const SMALL_SNAPSHOT_BYTES = 256 * 1024;

/** With `maxAgeMs`, a segment is rolled over after this fraction of that age, but no sooner than `RECLAIM_MS`. */
const SEGMENT_AGE_RATIO = 1 / 8;

/**
 * Serves the stream requests that members and clients send to the leader. Writes go through the Raft log, and reads
 * come from the local files. A request's `roomBytes` limits the size of its response.
 */
export class StreamsService {
  readonly #deps: StreamsServiceDeps;
  readonly #listeners = new Set<() => void>();
  /** The pending long polls of clients. */
  readonly #longPolls = new Set<WakeablePause>();
  #cancelReclaim: Cancel | undefined;
  /** The creation of this member's data key. All appends await this one promise, which preserves their order. */
  #keyCreation: Promise<unknown> | undefined;
  /**
   * A pending no-op command that brings the applied state up to date. All appends await it, which preserves their
   * order.
   */
  #barrier: Promise<unknown> | undefined;

  constructor(deps: StreamsServiceDeps) {
    this.#deps = deps;
    deps.machine.onApplied = () => {
      for (const listener of this.#listeners) listener();
      this.#reclaimSoon();
    };
    deps.machine.onLogGrown = () => {
      if (deps.guard?.shouldCompact() === true) inMicrotask(() => this.#snapshot());
    };
  }

  /**
   * Handles one stream request on the leader.
   * @throws NotLeaderError, ClosedError after the member has failed, and the errors of `StreamEngine` methods
   */
  async answer(request: StreamsRequest, signal: AbortSignal | undefined): Promise<unknown> {
    const { node, machine, guard } = this.#deps;
    const { id, leader, failed } = node.status();
    if (failed) throw new ClosedError('the failed member', { cause: failed });
    if (leader !== id) throw new NotLeaderError(leader);
    if (request.$stream === 'append')
      return guard?.peers === undefined ? this.#append(request) : guard.admit(request, () => this.#append(request));
    if (request.$stream === 'rekey') return this.#addKey(request.madeFor);
    if (request.$stream === 'erase' || request.$stream === 'delete') return this.#propose(request);
    if (request.$stream === 'watch') return this.#longPoll(request, signal);
    await node.read({ signal });
    try {
      if (machine.reconciling !== null) await unlessAborted(machine.reconciling, signal);
      return await this.#queryAndRepair(request, signal);
    } catch (error) {
      // This member can no longer write its files, but it only shuts down when it next applies a command. Propose an
      // empty trim to trigger that now, so that a new leader is elected and the caller can retry there.
      if ((isQuorateError(error, 'journal-full') || isQuorateError(error, 'journal-failed')) && 'id' in request)
        await this.#propose({ $stream: 'cut', name: request.name, id: request.id, starts: [] });
      throw error;
    }
  }

  async #append(request: AppendChange): Promise<unknown> {
    const label = this.#deps.missingKeyLabel();
    if (label !== undefined) this.#keyCreation ??= this.#addKey(label).finally(() => (this.#keyCreation = undefined));
    if (this.#keyCreation !== undefined) await this.#keyCreation;
    const { machine, stamp } = this.#deps;
    // Duplicates of records with user-supplied ids (`given`) can be found only if the applied state is recent.
    while (
      this.#barrier !== undefined ||
      (request.given !== undefined && !canFindDuplicates(machine.state, stamp().time))
    )
      await (this.#barrier ??= this.#proposeBarrier(request).finally(() => (this.#barrier = undefined)));
    const filtered = withoutDuplicates(machine.state, request);
    return withOriginalVersions((await this.#proposeAppend(filtered.change)) as AppendOutcome[], filtered);
  }

  /** Proposes an empty trim. It advances the state's time even if the stream is gone, so its result does not matter. */
  #proposeBarrier({ name, id }: StreamRef): Promise<unknown> {
    return this.#deps.node.propose(encodeStored({ $stream: 'cut', name, id, starts: [], ...this.#deps.stamp() }));
  }

  #proposeAppend(request: AppendChange): Promise<unknown> {
    const { cipher } = this.#deps.machine.state.dataKeys;
    const stamp = this.#stampFor(request);
    if (cipher === undefined) return this.#propose(request, 1, stamp);
    return this.#propose(
      { ...request, $stream: 'appendEncrypted', nonces: cipher.reserve(recordCountOf(request)) },
      2,
      stamp,
    );
  }

  /**
   * Rolls over old segments of a stream with `maxAgeMs`, since retention deletes only whole files. It does so by
   * lowering `segmentBytes` for this command, which members of all versions honour.
   */
  #stampFor(request: AppendChange): CommandStamp {
    const stamp = this.#deps.stamp();
    const stream = this.#deps.machine.state.streams.get(request.name);
    if (stream === undefined || stream.info.maxAgeMs === null) return stamp;
    const { appends, records } = request;
    const oldest = stamp.time - Math.max(stream.info.maxAgeMs * SEGMENT_AGE_RATIO, RECLAIM_MS);
    const touched = new Set(appends.filter((_, index) => index % 3 === 0));
    const sizes = Array.from(
      touched,
      (partitionNumber) => stream.partitions[partitionNumber]?.lastSegmentBytesIfOlder(oldest) ?? Infinity,
    );
    // The lowered limit applies to every record of the batch. Keep it high enough that the batch creates about four
    // files per partition at most, instead of one file per record.
    const minBytes = recordCountOf(request) > 4 * touched.size ? Math.ceil(records.length / touched.size / 4) : 1;
    return { ...stamp, segmentBytes: Math.min(stamp.segmentBytes, Math.max(Math.min(...sizes), minBytes)) };
  }

  /** Replicates a new encryption key. Its label, `madeFor`, names the member and journal key that need it. */
  async #addKey(label: string): Promise<unknown> {
    return this.#propose({ $stream: 'addKey', madeFor: label, key: this.#deps.machine.state.dataKeys.generate() }, 2);
  }

  /** Runs a query. If the query hits damaged data, attempts a repair and retries. */
  async #queryAndRepair(request: Query, signal: AbortSignal | undefined): Promise<unknown> {
    const { machine, report } = this.#deps;
    const { repairs } = machine;
    const repairRoundsByError = new Map<string, FetchRound>();
    for (;;) {
      try {
        return await this.#query(request);
      } catch (error) {
        if (!(error instanceof DamageError)) throw error;
        const file = machine.state.segments().get(error.file.name);
        const earlier = repairRoundsByError.get(error.message);
        if (earlier !== undefined) throw await this.#unreadableError(error, file?.partition, earlier);
        // A command may have dropped the record meanwhile.
        if (file !== undefined && error.position >= file.start && !repairs.has(error)) {
          repairs.suspect(error);
          report(error);
        }
        repairRoundsByError.set(error.message, await unlessAborted(repairs.round(), signal));
      }
    }
  }

  /** Builds the error for unrepaired damage. It is temporary if a member that did not respond may have a copy. */
  async #unreadableError(
    damage: DamageError,
    partition: Partition | undefined,
    round: FetchRound,
  ): Promise<QuorateError> {
    const next = await partition?.nextIntactOffset(damage.position);
    const problem = `on the member ${this.#deps.node.status().id}, ${damage.message}, and no other member has sent a copy`;
    const where = next === undefined ? '' : `. The partition can be read again from offset ${next}`;
    return new QuorateError(round.allAnswered ? damage.code : 'unavailable', `${problem}; ${REMEDY}${where}`);
  }

  async #query(request: Query): Promise<unknown> {
    const { state } = this.#deps.machine;
    if (request.$stream === 'list' && request.only !== undefined) {
      const info = state.streams.get(request.only)?.info;
      return info === undefined ? [] : [info];
    }
    if (request.$stream === 'list')
      return Array.from(state.streams.values(), ({ info }) => info).sort((a, b) => (a.name < b.name ? -1 : 1));
    if (request.$stream === 'open') {
      const info = state.streams.get(request.name)?.info;
      return info !== undefined && hasLimits(info, withLimits(info, request))
        ? info
        : this.#propose({ ...request, $stream: 'openMore' }, 2);
    }
    const stream = state.find(request);
    const { info, partitions } = stream;
    const partition = (ref: PartitionRef): Partition => partitionOf(stream, ref.partition);
    const { cipher } = state.dataKeys;
    const decrypt = (ref: PartitionRef) => cipher && createDecrypt(cipher, stream, ref.partition);
    switch (request.$stream) {
      case 'bounds':
        return partitions.map(({ start, end, bytes }) => ({
          start: start.offset,
          end: end.offset,
          bytes,
          ...(request.withTimes === true && { time: start.time }),
          ...(request.withDeduplicationWindow === true && {
            deduplicationWindowMs: state.deduplicationWindowMs(this.#deps.stamp().time),
          }),
        }));
      case 'read':
        return readPage(info, partition(request), request.partition, request.from, request.roomBytes, decrypt(request));
      case 'readKey':
        return readKey(
          info,
          partition(request),
          request.key,
          request.afterVersion,
          request.roomBytes,
          decrypt(request),
        );
      case 'offsetAt':
        return (await partition(request).find(({ time }) => time >= request.time)).offset;
      case 'trim':
        return this.#trim(request, [request.partition], (target) =>
          target.find(({ offset }) => offset >= request.before),
        );
      case 'sweep': {
        const { time } = this.#deps.stamp();
        return this.#trim(request, [...partitions.keys()], (target) =>
          findFirstRetained(info, target, time).catch((error: unknown) => {
            if (!(error instanceof DamageError)) throw error;
            this.#deps.machine.repairs.suspect(error);
            return target.start; // trim nothing until the damage is repaired or has expired
          }),
        );
      }
    }
  }

  /** Finds the new start of each partition, and proposes the `cut` command that drops earlier records. */
  async #trim(
    { name, id }: StreamRef,
    partitionNumbers: readonly number[],
    find: (partition: Partition) => Promise<RecordLocation>,
  ): Promise<null> {
    const stream = this.#deps.machine.state.find({ name, id });
    const starts: (readonly [number, RecordLocation])[] = [];
    for (const partitionNumber of stream.info.versioned ? [] : partitionNumbers) {
      const partition = partitionOf(stream, partitionNumber);
      const start = await find(partition);
      if (start.offset > partition.start.offset) starts.push([partitionNumber, start]);
    }
    if (starts.length > 0) await this.#propose({ $stream: 'cut', name, id, starts });
    return null;
  }

  /**
   * Appends a command to the log, and returns its result. `format` is the version of the log encoding that the command
   * needs.
   */
  async #propose(
    change: Change | TrimChange | Format2Change,
    format?: Format,
    stamp = this.#deps.stamp(),
  ): Promise<unknown> {
    const answer = await this.#deps.node.propose(encodeStored({ ...change, ...stamp }, format));
    if (answer instanceof QuorateError) throw answer;
    return answer;
  }

  /** Registers a listener that runs after stream commands were applied. */
  onApplied(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** Calls `notify` whenever this member applies a change to the stream. */
  follow(ref: StreamRef, after: number, notify: (update: StreamUpdate) => void): Cancel {
    let seen = after;
    let existed = true;
    const listener = (): void => {
      const { index, streams } = this.#deps.machine.state;
      const stream = streams.get(ref.name);
      const exists = stream?.info.id === ref.id;
      const changed: number[] = [];
      if (exists)
        stream.partitions.forEach(
          ({ changedAt }, partitionNumber) => changedAt > seen && changed.push(partitionNumber),
        );
      if (changed.length > 0 || (existed && !exists && index > seen))
        notify({ index, partitions: exists ? changed : null });
      if (index > seen) [seen, existed] = [index, exists];
    };
    this.#listeners.add(listener);
    listener();
    return () => void this.#listeners.delete(listener);
  }

  async #longPoll(
    request: StreamRef & { readonly after: number },
    signal: AbortSignal | undefined,
  ): Promise<StreamUpdate> {
    const { clock, machine } = this.#deps;
    if (request.after === 0 && machine.state.index > 0) return { index: machine.state.index, partitions: null };
    const pause = new WakeablePause(clock);
    let update: StreamUpdate | undefined;
    const stop = this.follow(request, request.after, (first) => ((update ??= first), pause.wake()));
    this.#longPolls.add(pause);
    await pause.wait(WATCH_MS, signal);
    this.#longPolls.delete(pause);
    stop();
    return update ?? { index: request.after, partitions: [] };
  }

  /** Completes all pending long polls, so that clients switch to the new leader. */
  releaseWatches(): void {
    for (const pause of this.#longPolls) pause.wake();
  }

  /** Removes the files that the new snapshot does not need. */
  snapshotStored(): void {
    this.#deps.machine.snapshotStored().catch(() => {}); // the next command throws this error
    this.#cancelReclaim?.();
    this.#cancelReclaim = undefined;
    this.#reclaimSoon();
  }

  /**
   * Schedules a snapshot to free dropped files. A snapshot writes the whole app's state, so it is deferred until it
   * frees as much as it writes, unless disk space is low.
   */
  #reclaimSoon(waitedMs = RECLAIM_MS): void {
    const { machine, clock, guard } = this.#deps;
    if (machine.state.droppedFiles.length === 0) return;
    this.#cancelReclaim ??= clock.after(RECLAIM_MS, () => {
      this.#cancelReclaim = undefined;
      const { state, sizes } = machine;
      const isWorthIt = sizes.snapshot + sizes.growth <= Math.max(state.droppedBytes, SMALL_SNAPSHOT_BYTES);
      if (isWorthIt || waitedMs >= MAX_RECLAIM_MS || guard?.isLow() === true) this.#snapshot();
      else this.#reclaimSoon(waitedMs + RECLAIM_MS);
    });
  }

  #snapshot(): void {
    const { node, report } = this.#deps;
    node.snapshot().catch((error: unknown) => isQuorateError(error, 'closed') || report(error));
  }

  close(): void {
    this.#cancelReclaim?.();
    this.releaseWatches();
  }
}

function hasLimits(info: StreamInfo, { maxBytes, maxAgeMs }: StreamInfo): boolean {
  return info.maxBytes === maxBytes && info.maxAgeMs === maxAgeMs;
}
