import type { Cancel, Clock } from '../../../base/core/clock.js';
import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import type { Report } from '../../../base/core/report.js';
import { unlessAborted, WakeablePause } from '../../../base/waiting/index.js';
import { NotLeaderError } from '../../../replication/log/log-errors.js';
import type { ReplicatedLog } from '../../../replication/log/replicated-log.js';
import { MAX_STREAMS, type StreamDefinition, type StreamInfo } from '../engine.js';
import { streamFull } from '../errors.js';
import { hasRoomFor } from '../stream-count.js';
import type { Round } from './catch-up.js';
import type { DiskGuard } from './disk-guard.js';
import type { StreamsMachine } from './machine.js';
import { DamageError, type Mark, type Partition } from './partition.js';
import { countOf, encodeStored, WATCH_MS } from './protocol.js';
import type {
  AppendChange,
  Change,
  Cut,
  Format,
  NewerChange,
  News,
  OfPartition,
  OfStream,
  Request,
  Stamp,
} from './protocol.js';
import { decrypting, firstKept, readKey, readPage } from './read.js';
import { REMEDY } from './repairs.js';
import { partitionOf, withLimits } from './state.js';

/** The dependencies of a {@link StreamsService}. */
export interface ServiceParts {
  readonly node: ReplicatedLog;
  readonly machine: StreamsMachine<unknown>;
  readonly clock: Clock;
  readonly report: Report;
  readonly stamp: () => Stamp;
  /** Returns the label of the data key that must be created, if this member has a new journal key. */
  readonly keyWanted: () => string | undefined;
  /** The connected members that cannot read format 2. */
  readonly outdated: () => readonly string[];
  readonly guard?: DiskGuard;
}

type Query = Exclude<Request, { $stream: 'append' | 'erase' | 'delete' | 'rekey' | 'watch' }>;

/** How long dropped files wait for a regular snapshot before an extra one is considered, in milliseconds. */
export const RECLAIM_MS = 10_000;

/** The longest that dropped files wait while a snapshot would write more bytes than it frees. */
const MAX_RECLAIM_MS = 3_600_000;

/** A snapshot up to this size is cheap enough to take for any dropped file. */
const SMALL_SNAPSHOT_BYTES = 256 * 1024;

/** With `maxAgeMs`, a segment is rolled over after this fraction of that age, but no sooner than `RECLAIM_MS`. */
const FILE_AGE = 1 / 8;

/** Serves the stream requests that members and clients send to this member. */
export class StreamsService {
  readonly #parts: ServiceParts;
  readonly #listeners = new Set<() => void>();
  /** The pending long polls of clients. */
  readonly #waiting = new Set<WakeablePause>();
  #cancelReclaim: Cancel | undefined;
  /** The creation of this member's data key. All appends await this one promise, which preserves their order. */
  #ownKey: Promise<unknown> | undefined;

  constructor(parts: ServiceParts) {
    this.#parts = parts;
    parts.machine.onApplied = () => {
      for (const listener of this.#listeners) listener();
      this.#reclaimSoon();
    };
    parts.machine.onLogGrown = () => {
      if (parts.guard?.shouldCompact() === true) queueMicrotask(() => this.#snapshot());
    };
  }

  /** @throws NotLeaderError, and the errors of `StreamEngine` methods */
  async answer(request: Request, signal: AbortSignal | undefined): Promise<unknown> {
    const { node, machine, guard } = this.#parts;
    const { id, leader } = node.status();
    if (leader !== id) throw new NotLeaderError(leader);
    if (request.$stream === 'append')
      return guard?.peers === undefined ? this.#append(request) : guard.admit(request, () => this.#append(request));
    if (request.$stream === 'rekey') return this.#addKey(request.madeFor);
    if (request.$stream === 'erase' || request.$stream === 'delete') return this.#propose(request);
    if (request.$stream === 'watch') return this.#news(request, signal);
    await node.read({ signal });
    try {
      if (machine.settling !== null) await unlessAborted(machine.settling, signal);
      return await this.#queryAndRepair(request, signal);
    } catch (error) {
      // Propose a no-op: applying it stops this member, so the caller retries on the next leader.
      if ((isQuorateError(error, 'journal-full') || isQuorateError(error, 'journal-failed')) && 'id' in request)
        await this.#propose({ $stream: 'cut', name: request.name, id: request.id, starts: [] });
      throw error;
    }
  }

  async #append(request: AppendChange): Promise<unknown> {
    const madeFor = this.#parts.keyWanted();
    if (madeFor !== undefined) this.#ownKey ??= this.#addKey(madeFor).finally(() => (this.#ownKey = undefined));
    if (this.#ownKey !== undefined) await this.#ownKey;
    const { cipher } = this.#parts.machine.state.dataKeys;
    const stamp = this.#stampFor(request);
    if (cipher === undefined) return this.#propose(request, 1, stamp);
    return this.#propose(
      { ...request, $stream: 'appendEncrypted', nonces: cipher.reserve(countOf(request)) },
      2,
      stamp,
    );
  }

  /**
   * Rolls over old segments of a stream with `maxAgeMs`, since retention deletes only whole files. It does so by
   * lowering `segmentBytes` for this command, which members of all versions honour.
   */
  #stampFor(request: AppendChange): Stamp {
    const stamp = this.#parts.stamp();
    const stream = this.#parts.machine.state.streams.get(request.name);
    if (stream === undefined || stream.info.maxAgeMs === null) return stamp;
    const { appends, records } = request;
    const oldest = stamp.time - Math.max(stream.info.maxAgeMs * FILE_AGE, RECLAIM_MS);
    const touched = new Set(appends.filter((_, at) => at % 3 === 0));
    const sizes = Array.from(touched, (number) => stream.partitions[number]?.lastBytesIfOlder(oldest) ?? Infinity);
    // The limit applies to the whole batch, so keep it high enough to avoid one file per record.
    const least = countOf(request) > 4 * touched.size ? Math.ceil(records.length / touched.size / 4) : 1;
    return { ...stamp, segmentBytes: Math.min(stamp.segmentBytes, Math.max(Math.min(...sizes), least)) };
  }

  async #addKey(madeFor: string): Promise<unknown> {
    const outdated = this.#parts.outdated().join(', ');
    if (outdated !== '') {
      const what = `the version of quorate on ${outdated} cannot encrypt records`;
      throw new QuorateError('not-supported', `${what}; upgrade all members before you set the option encryption`);
    }
    return this.#propose({ $stream: 'addKey', madeFor, key: this.#parts.machine.state.dataKeys.generate() }, 2);
  }

  /** Format 1 has one limit for all streams. Beyond it, a stream is created only if all members read format 2. */
  async #open(definition: StreamDefinition): Promise<unknown> {
    const { machine, outdated } = this.#parts;
    try {
      return await this.#propose({ ...definition, $stream: 'open' });
    } catch (error) {
      if (!isQuorateError(error, 'stream-full') || !hasRoomFor(definition.name, machine.state.streams)) throw error;
      if (outdated().length === 0) return this.#propose({ ...definition, $stream: 'openMore' }, 2);
      const what = `the version of quorate on ${outdated().join(', ')} allows ${MAX_STREAMS} streams with those of dead letters`;
      throw streamFull(definition, `${what}; upgrade all members, or delete some streams`);
    }
  }

  /** Runs a query. If the query hits damaged data, attempts a repair and retries. */
  async #queryAndRepair(request: Query, signal: AbortSignal | undefined): Promise<unknown> {
    const { machine, report } = this.#parts;
    const { repairs } = machine;
    const tried = new Map<string, Round>();
    for (;;) {
      try {
        return await this.#query(request);
      } catch (error) {
        if (!(error instanceof DamageError)) throw error;
        const file = machine.state.segments().get(error.file.name);
        const earlier = tried.get(error.message);
        if (earlier !== undefined) throw await this.#unreadable(error, file?.partition, earlier);
        // A command may have dropped the record meanwhile.
        if (file !== undefined && error.position >= file.start && !repairs.has(error)) {
          repairs.suspect(error);
          report(error);
        }
        tried.set(error.message, await unlessAborted(repairs.round(), signal));
      }
    }
  }

  /** Builds the error for unrepaired damage. It is temporary if a member that did not respond may have a copy. */
  async #unreadable(damage: DamageError, partition: Partition | undefined, round: Round): Promise<QuorateError> {
    const next = await partition?.nextIntact(damage.position);
    const what = `on the member ${this.#parts.node.status().id}, ${damage.message}, and no other member has sent a copy`;
    const where = next === undefined ? '' : `. The partition can be read again from offset ${next}`;
    return new QuorateError(round.allAnswered ? damage.code : 'unavailable', `${what}; ${REMEDY}${where}`);
  }

  async #query(request: Query): Promise<unknown> {
    const { state } = this.#parts.machine;
    if (request.$stream === 'list' && request.only !== undefined) {
      const info = state.streams.get(request.only)?.info;
      return info === undefined ? [] : [info];
    }
    if (request.$stream === 'list')
      return Array.from(state.streams.values(), ({ info }) => info).sort((a, b) => (a.name < b.name ? -1 : 1));
    if (request.$stream === 'open') {
      const info = state.streams.get(request.name)?.info;
      return info !== undefined && hasLimits(info, withLimits(info, request)) ? info : this.#open(request);
    }
    const stream = state.find(request);
    const { info, partitions } = stream;
    const partition = (of: OfPartition): Partition => partitionOf(stream, of.partition);
    const { cipher } = state.dataKeys;
    const decrypt = (of: OfPartition) => cipher && decrypting(cipher, stream, of.partition);
    switch (request.$stream) {
      case 'bounds':
        return partitions.map(({ start, end, bytes }) => ({
          start: start.offset,
          end: end.offset,
          bytes,
          ...(request.withTimes === true && { time: start.time }),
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
        return this.#cut(request, [request.partition], (one) => one.find(({ offset }) => offset >= request.before));
      case 'sweep': {
        const { time } = this.#parts.stamp();
        return this.#cut(request, [...partitions.keys()], (one) =>
          firstKept(info, one, time).catch((error: unknown) => {
            if (!(error instanceof DamageError)) throw error;
            this.#parts.machine.repairs.suspect(error);
            return one.start; // trim nothing until the damage is repaired or has expired
          }),
        );
      }
    }
  }

  async #cut(
    { name, id }: OfStream,
    numbers: readonly number[],
    find: (of: Partition) => Promise<Mark>,
  ): Promise<null> {
    const stream = this.#parts.machine.state.find({ name, id });
    const starts: (readonly [number, Mark])[] = [];
    for (const number of stream.info.versioned ? [] : numbers) {
      const partition = partitionOf(stream, number);
      const start = await find(partition);
      if (start.offset > partition.start.offset) starts.push([number, start]);
    }
    if (starts.length > 0) await this.#propose({ $stream: 'cut', name, id, starts });
    return null;
  }

  async #propose(change: Change | Cut | NewerChange, format?: Format, stamp = this.#parts.stamp()): Promise<unknown> {
    const answer = await this.#parts.node.propose(encodeStored({ ...change, ...stamp }, format));
    if (answer instanceof QuorateError) throw answer;
    return answer;
  }

  /** Registers a listener that runs after stream commands were applied. */
  onApplied(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** Calls `notify` whenever this member applies a change to the stream. */
  follow(of: OfStream, after: number, tell: (news: News) => void): Cancel {
    let seen = after;
    let wasThere = true;
    const listener = (): void => {
      const { index, streams } = this.#parts.machine.state;
      const stream = streams.get(of.name);
      const isThere = stream?.info.id === of.id;
      const changed: number[] = [];
      if (isThere) stream.partitions.forEach(({ changedAt }, number) => changedAt > seen && changed.push(number));
      if (changed.length > 0 || (wasThere && !isThere && index > seen))
        tell({ index, partitions: isThere ? changed : null });
      if (index > seen) [seen, wasThere] = [index, isThere];
    };
    this.#listeners.add(listener);
    listener();
    return () => void this.#listeners.delete(listener);
  }

  async #news(request: OfStream & { readonly after: number }, signal: AbortSignal | undefined): Promise<News> {
    const { clock, machine } = this.#parts;
    if (request.after === 0 && machine.state.index > 0) return { index: machine.state.index, partitions: null };
    const pause = new WakeablePause(clock);
    let news: News | undefined;
    const stop = this.follow(request, request.after, (first) => ((news ??= first), pause.wake()));
    this.#waiting.add(pause);
    await pause.wait(WATCH_MS, signal);
    this.#waiting.delete(pause);
    stop();
    return news ?? { index: request.after, partitions: [] };
  }

  /** Completes all pending long polls, so that clients switch to the new leader. */
  release(): void {
    for (const pause of this.#waiting) pause.wake();
  }

  /** Removes the files that the new snapshot does not need. */
  snapshotStored(): void {
    this.#parts.machine.snapshotStored().catch(() => {}); // the next command fails with it
    this.#cancelReclaim?.();
    this.#cancelReclaim = undefined;
    this.#reclaimSoon();
  }

  /**
   * Schedules a snapshot to free dropped files. A snapshot writes the whole app's state, so it is deferred until it
   * frees as much as it writes, unless disk space is low.
   */
  #reclaimSoon(waitedMs = RECLAIM_MS): void {
    const { machine, clock, guard } = this.#parts;
    if (machine.state.dropped.length === 0 && !machine.state.needsSnapshot) return;
    this.#cancelReclaim ??= clock.after(RECLAIM_MS, () => {
      this.#cancelReclaim = undefined;
      const { state, sizes } = machine;
      const isWorthIt = sizes.snapshot + sizes.growth <= Math.max(state.droppedBytes, SMALL_SNAPSHOT_BYTES);
      if (isWorthIt || state.needsSnapshot || waitedMs >= MAX_RECLAIM_MS || guard?.isLow() === true) this.#snapshot();
      else this.#reclaimSoon(waitedMs + RECLAIM_MS);
    });
  }

  #snapshot(): void {
    const { node, report } = this.#parts;
    node.snapshot().catch((error: unknown) => isQuorateError(error, 'closed') || report(error));
  }

  close(): void {
    this.#cancelReclaim?.();
    this.release();
  }
}

function hasLimits(info: StreamInfo, { maxBytes, maxAgeMs }: StreamInfo): boolean {
  return info.maxBytes === maxBytes && info.maxAgeMs === maxAgeMs;
}
