/**
 * Detects and repairs damage in an embedded member's record files. A background scan verifies checksums, and each
 * repair round asks the other members for the damaged ranges.
 */
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { backOffMs, sleepInBackground, WakeablePause } from '../../../core/waiting/index.ts';
import type { MemberProblem } from '../../../host/log/problems.ts';
import { findDamage, type FrameRange, type ReadFile, type RecordFile } from '../../../storage/record-files.ts';
import { BACK_OFF } from '../../engine-client/link.ts';
import { FetchRound, type FileGap, type FileSources } from './catch-up.ts';
import type { Disk } from './disk.ts';
import { DamageError, type Partition } from './partition.ts';
import type { StreamsState } from './state.ts';

/** The number of failed repair rounds before a file counts as lost. This gives the other members time to start. */
const GRACE_ROUNDS = 6;

/** The maximum backoff between repair rounds, and the delay before each scan, in milliseconds. */
export const REPAIR_INTERVAL_MS = 20_000;

/** Limits the background scan to about 1 MB per second. */
const SCAN_BYTES_PER_MS = 1000;
/** The minimum delay before each read of the scan. */
const SCAN_CALL_MS = 10;

/** The maximum number of damaged files listed in a status. */
const MAX_PROBLEMS = 10;

export const REMEDY =
  'start the other members, or put the file back; if no copy is left, move readers past the damage, or trim or delete the stream';

/** The ranges of a file that may be damaged. Each repair round narrows them down. */
interface Damage {
  ranges: readonly FrameRange[];
  rounds: number;
  isReported: boolean;
  /** Any member that has applied this log index can serve the ranges. */
  readonly index: number;
  /** Erasures after this log index must be reapplied after a repair. */
  readonly erasedUpTo: number;
}

/** Tracks the damaged or missing ranges of a member's files, and fetches them from other members in the background. */
export class Repairs {
  readonly #disk: Disk;
  readonly #sources: FileSources;
  readonly #state: () => StreamsState;
  readonly #damage = new Map<string, Damage>();
  readonly #wakeUp: WakeablePause;
  #nextRound: PromiseWithResolvers<FetchRound> | undefined;
  #nextRelay = 0;
  #isRunning = false;

  constructor(disk: Disk, sources: FileSources, state: () => StreamsState) {
    this.#disk = disk;
    this.#sources = sources;
    this.#state = state;
    this.#wakeUp = new WakeablePause(sources.clock);
  }

  /** The files that a round has failed to repair. */
  problems(member: NodeId): MemberProblem[] {
    const unrepaired = [...this.#damage].filter(([, { rounds }]) => rounds > 0).slice(0, MAX_PROBLEMS);
    return unrepaired.map(([name, { ranges }]) => {
      const message = this.#describe(name, ranges);
      return { member, reason: 'journal-corrupt', message, remedy: REMEDY, isRunning: true };
    });
  }

  /** Whether this damage is known, and not repaired yet. */
  has({ file, position }: DamageError): boolean {
    return this.#damage.get(file.name)?.ranges.some(({ from, to }) => from <= position && position < to) === true;
  }

  /** Schedules the file in which `error` occurred for verification and repair. */
  suspect(error: DamageError): void {
    const { name, start, to } = error.file;
    if (!this.has(error)) this.add([{ name, from: start, to }]);
  }

  /** Schedules a file for verification, unless it is already known to be damaged. */
  verify(name: string): void {
    const file = this.#damage.has(name) ? undefined : this.#state().segments().get(name);
    if (file !== undefined) this.add([{ name, from: file.start, to: file.to }]);
  }

  /** Schedules the ranges for verification and repair in the next round. */
  add(gaps: readonly FileGap[], erasedUpTo = 0): void {
    for (const gap of gaps) {
      const existing = this.#damage.get(gap.name);
      const from = Math.min(gap.from, existing?.ranges[0]?.from ?? Infinity);
      const to = Math.max(gap.to, existing?.ranges.at(-1)?.to ?? 0);
      this.#damage.set(gap.name, {
        ranges: [{ from, to }],
        rounds: existing?.rounds ?? 0,
        isReported: existing?.isReported ?? false,
        index: this.#state().index,
        erasedUpTo: Math.min(erasedUpTo, existing?.erasedUpTo ?? Infinity),
      });
    }
    this.#wake();
  }

  /** Resolves after a repair round that starts after this call. Rejects on a disk error. */
  round(): Promise<FetchRound> {
    this.#sources.signal.throwIfAborted();
    const { promise } = (this.#nextRound ??= Promise.withResolvers<FetchRound>());
    this.#wake();
    return promise;
  }

  /**
   * Resolves when the gaps are filled, or when other members have responded for several rounds without supplying data.
   */
  async untilFetched(gaps: readonly FileGap[]): Promise<void> {
    const { clock, random, signal } = this.#sources;
    for (let rounds = 1, emptyRounds = 0; emptyRounds < GRACE_ROUNDS; rounds++) {
      // Every second round, have the request relayed to another member. A new member knows only the leader, whose own
      // copy may be damaged.
      if (rounds % 2 === 0) this.#nextRelay = rounds / 2;
      const round = await this.round();
      if (!gaps.some(({ name }) => this.#damage.has(name))) return;
      if (round.hasFetched) emptyRounds = 0;
      else if (round.someAnswered) emptyRounds++;
      await sleepInBackground(clock, backOffMs(BACK_OFF, rounds, random), signal);
    }
  }

  /**
   * Overwrites the records of a key. If damage interrupts this, returns the error; the repair then erases the remaining
   * records.
   */
  async erase(partition: Partition, lastPosition: number): Promise<DamageError | undefined> {
    try {
      await partition.erase(lastPosition);
      return undefined;
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      this.suspect(error);
      return error;
    }
  }

  #wake(): void {
    if (this.#isRunning) this.#wakeUp.wake();
    else void this.#run();
  }

  async #run(): Promise<void> {
    const { random, signal } = this.#sources;
    this.#isRunning = true;
    await Promise.resolve(); // so that the caller of `add` can wait for this first round
    for (
      let roundNumber = 1;
      this.#nextRound !== undefined || (this.#damage.size > 0 && !signal.aborted);
      roundNumber++
    ) {
      const waiting = this.#nextRound;
      this.#nextRound = undefined;
      const round = new FetchRound(this.#sources, this.#nextRelay);
      this.#nextRelay = 0;
      await this.#repairAll(round).then(() => waiting?.resolve(round), waiting?.reject ?? this.#reportUnreadable);
      if (this.#damage.size > 0)
        await this.#wakeUp.wait(
          backOffMs({ ...BACK_OFF, maxBackoffMs: REPAIR_INTERVAL_MS }, roundNumber, random),
          signal,
        );
    }
    this.#isRunning = false;
  }

  async #repairAll(round: FetchRound): Promise<void> {
    await this.#disk.list(); // closes files that were deleted or replaced
    const files = this.#state().segments();
    const changed = new Map<string, Damage>();
    try {
      for (const [name, damage] of [...this.#damage]) {
        const file = files.get(name);
        const before = totalBytes(damage.ranges);
        damage.ranges = file === undefined ? [] : await this.#repair(file, damage, round);
        if (totalBytes(damage.ranges) < before) changed.set(name, damage);
        if (this.#damage.get(name) !== damage) continue; // more damage was added meanwhile
        if (damage.ranges.length === 0) this.#damage.delete(name);
        else if (damage.rounds++ >= GRACE_ROUNDS) this.#reportLoss(name, damage, round);
      }
    } finally {
      await this.#reapplyRemovals(changed);
    }
  }

  /**
   * Reports persistent damage as data loss, but only if all members responded: a member that is down or starting may
   * have a copy.
   */
  #reportLoss(name: string, damage: Damage, round: FetchRound): void {
    round.announceDamage(name, damage.index);
    if (damage.isReported || !round.allAnswered) return;
    damage.isReported = true;
    this.#sources.report(new QuorateError('journal-missing-file', `${this.#describe(name, damage.ranges)}; ${REMEDY}`));
  }

  /**
   * Returns the ranges that remain damaged. Only verified frames are written, so differently damaged copies combine
   * into an intact file.
   */
  async #repair(file: RecordFile, { ranges, index }: Damage, round: FetchRound): Promise<FrameRange[]> {
    const remaining: FrameRange[] = [];
    for (const range of ranges)
      for (const damaged of await findDamage(file, range, (position, length) =>
        this.#disk.read(file.name, position, length),
      ))
        remaining.push(...(await round.fetch(this.#disk, file, damaged, index)));
    return remaining.filter(({ to }) => to > file.start);
  }

  /** Reapplies drops and erasures, since a repair may restore a dropped file or erased records. */
  async #reapplyRemovals(changed: ReadonlyMap<string, Damage>): Promise<void> {
    const state = this.#state();
    const files = state.segments();
    const partitions = new Map<Partition, number>();
    for (const [name, { erasedUpTo }] of changed) {
      const partition = files.get(name)?.partition;
      if (partition === undefined) state.droppedFiles.push(name);
      else partitions.set(partition, Math.min(erasedUpTo, partitions.get(partition) ?? Infinity));
    }
    for (const [partition, index] of partitions)
      for (const { last: lastPosition } of [...partition.keys.erasedAfter(index)])
        await this.erase(partition, lastPosition);
  }

  /** Scrubs all files in a throttled loop, until the member closes. */
  async scan(isReconciling: () => boolean): Promise<void> {
    const { clock, signal } = this.#sources;
    for (;;) {
      await sleepInBackground(clock, REPAIR_INTERVAL_MS, signal);
      if (signal.aborted) return;
      if (!isReconciling()) await this.#scanOnce().catch(this.#reportUnreadable);
    }
  }

  async #scanOnce(): Promise<void> {
    const { clock, random, signal } = this.#sources;
    const files = [...this.#state().streams.values()].flatMap(({ partitions }) =>
      partitions.flatMap((item) => item.segments),
    );
    const sizes = await this.#disk.list();
    await this.#disk.renewManifest();
    // Check truncated files first. Then start at a random file, so that restarts do not starve the end of the list.
    const first = Math.floor(random() * files.length);
    const truncated = files.filter(({ name, from, to }) => (sizes.get(name) ?? 0) < to - from);
    for (const file of new Set([...truncated, ...files.slice(first), ...files.slice(0, first)])) {
      const throttledRead: ReadFile = async (position, length) => {
        await sleepInBackground(clock, Math.max(length / SCAN_BYTES_PER_MS, SCAN_CALL_MS), signal);
        return this.#disk.read(file.name, position, length);
      };
      const ranges = await findDamage(file, { from: file.start, to: file.to }, throttledRead).catch(
        this.#reportUnreadable,
      );
      const error = ranges?.map(({ from }) => new DamageError(file, from)).find((item) => !this.has(item));
      if (error === undefined || !this.#state().segments().has(file.name)) continue;
      this.suspect(error);
      this.#sources.report(error);
    }
  }

  /** Reports read errors only. Any other disk error stops the member at its next command. */
  readonly #reportUnreadable = (error: unknown): undefined => {
    if (isQuorateError(error, 'journal-read')) this.#sources.report(error);
  };

  #describe(name: string, ranges: readonly FrameRange[]): string {
    const stream = [...this.#state().streams.values()].find(({ index }) => name.startsWith(`${index}-`));
    const owner = stream === undefined ? 'a deleted stream' : `the stream ${JSON.stringify(stream.info.name)}`;
    return `${totalBytes(ranges)} bytes of ${owner} are damaged or missing in ${name}, and no other member has sent them`;
  }
}

function totalBytes(ranges: readonly FrameRange[]): number {
  return ranges.reduce((sum, { from, to }) => sum + to - from, 0);
}
