/**
 * An exactly-once consumer stores its authoritative positions in the user's database, and mirrors them to the stream
 * engine, flagged `isCopy`. This file brings the two back into agreement after either was restored from a backup
 * (decision 35). A run is one consumer's ownership of a partition.
 */
import { QuorateError } from '../../../core/errors.ts';
import { sleepInBackground, waitAtMost } from '../../../core/waiting/index.ts';
import type { StreamInfo } from '../engine.ts';
import type { Log } from '../log.ts';
import type { Offsets } from '../position.ts';
import { readDeadRange, pollUntilFound } from './group.ts';
import type { PartitionRun } from './partition-run.ts';
import { rowName, type PositionClaim, type PositionTable, type StoredOffset } from './position-table.ts';
import { hasRolledBack, pendingSeeks } from './progress.ts';
import type { RecordProcessor } from './record-processor.ts';
import { DeadLetterReplayGuard } from './replay-guard.ts';
import { newSeekOf, type ResumePoint } from './resume.ts';

/** How long calls such as `waitFor` wait to read the offsets from the consumer's database, in milliseconds. */
const READ_TIMEOUT_MS = 1000;

type Parts = RecordProcessor['parts'];

/**
 * What a consumer needs to resume a partition: the next offset, the offset ranges that seeks have skipped, its
 * ownership of the position row, and a guard that deduplicates records arriving both from the stream and as replayed
 * dead letters.
 */
type ReconcileResult = StoredOffset &
  ResumePoint & { readonly claim: PositionClaim; readonly replayGuard: DeadLetterReplayGuard };

/**
 * Takes ownership of a partition's row in the position table, and decides where to resume by comparing its offset with
 * the engine's copy. No other code repositions a partition after a restore.
 */
export async function reconcile(table: PositionTable, run: PartitionRun): Promise<ReconcileResult> {
  const { assignment, source, committer, releasing } = run;
  const { parts } = run.processor;
  const { partition } = assignment;
  const claim = { name: rowName(source.opened.info, parts.group, partition), owner: source.log.link.newId() };
  assignment.requireValid();
  const position = await table.claim(
    claim,
    assignment,
    () => source.startOffsetOf(partition, releasing),
    committer.metadata,
  );
  const { offset } = position;
  if (position.death !== null) run.interruptedOffset = offset;
  const isBehind = assignment.isCopy && offset < (assignment.offset ?? 0);
  if (isBehind) parts.warner.warn('foreign-position', rollbackMessage(parts));
  await parts.onClaim?.(isBehind, releasing);

  const replayGuard = new DeadLetterReplayGuard(table, source.origin, parts.group);
  if (source.until === Infinity) {
    const seek = newSeekOf(assignment, committer.metadata);
    if (isBehind || seek !== null) await replayGuard.add(parts.dead.log, new Map([[partition, offset]]), releasing);
    await replayGuard.load(partition);
    const resetFrom = assignment.offset === null ? offset : seek?.offset;
    if (resetFrom !== undefined) await replayGuard.reset(resetFrom);
  } else await replayGuard.load(); // a replay has dead letters of all partitions

  // Update the engine's copy of the offset last. Its difference from the database is the only evidence of a restore, so
  // it must survive a crash in the steps above.
  if (assignment.seek !== null) {
    committer.metadata.seek = assignment.seek.id;
    committer.metadata.skips = position.skips;
    await committer.save(offset);
  }
  return { ...position, claim, replayGuard };
}

/**
 * Polls the consumer's database to detect that it was restored from a backup. The next write normally reveals that, but
 * an idle partition or a paused group makes no writes.
 */
export class RestoreWatch {
  readonly #table: PositionTable;
  readonly #parts: Parts;
  readonly #runs: ReadonlySet<PartitionRun>;

  constructor(table: PositionTable, parts: Parts, runs: ReadonlySet<PartitionRun>) {
    this.#table = table;
    this.#parts = parts;
    this.#runs = runs;
  }

  /** Polls the database until the signal aborts. It ignores errors, since the next write reports an outage. */
  async poll(info: StreamInfo, signal: AbortSignal): Promise<void> {
    const { link, rules } = this.#parts;
    for (;;) {
      await link.attempt(signal, (signal) => this.#skipLostReplays(signal)).catch(() => null);
      await sleepInBackground(link.clock, rules.ttlMs, signal);
      if (signal.aborted) return;
      await link.attempt(signal, () => this.#read(info)).catch(() => null);
    }
  }

  /**
   * Reads the positions from the database, for calls such as `waitFor`. The caller may itself hold the pool's last
   * connection, so after a timeout this falls back to the offsets that this consumer has committed.
   */
  readonly applied = async (info: StreamInfo): Promise<Offsets> => {
    const reading = this.#read(info);
    const applied = await waitAtMost({ clock: this.#parts.link.clock, timeoutMs: READ_TIMEOUT_MS }, reading);
    const runs = [...this.#runs];
    if (applied !== undefined || runs.length === 0 || runs.some(({ offset }) => offset === null)) return reading;
    // Use `Infinity` for the partitions of other processes, so that the caller keeps the engine's offsets for them.
    return withDefault(info, new Map(runs.map((run) => [run.assignment.partition, run.offset!])), Infinity);
  };

  /** Adds replay guards for partitions that have not been reconciled yet, as in a paused group. */
  async beforeReplay(log: Log, info: StreamInfo, signal: AbortSignal): Promise<void> {
    const [table, { link, group, dead }] = [this.#table, this.#parts];
    await this.#waitForSeeks(log, info, signal);
    if (!(await hasRolledBack({ log, group, table }, signal))) return;
    const applied = await link.call(signal, () => table.read(info, group));
    await new DeadLetterReplayGuard(table, info, group).add(dead.log, withDefault(info, applied, 0), signal);
  }

  /**
   * Waits until consumers have applied the pending seeks that affect dead letters. A seek makes the consumer handle all
   * later records again, so a dead letter that was replayed before the seek took effect would be applied twice.
   */
  async #waitForSeeks(log: Log, info: StreamInfo, callerSignal: AbortSignal): Promise<void> {
    const { group, dead } = this.#parts;
    const { offsets } = await pendingSeeks(log, group, callerSignal);
    if (offsets.size === 0) return;
    const partitions = [
      ...(await new DeadLetterReplayGuard(this.#table, info, group).add(dead.log, offsets, callerSignal)),
    ];
    await pollUntilFound(log, callerSignal, async (signal) => {
      const pending = await pendingSeeks(log, group, signal);
      if (!partitions.some((partition) => pending.offsets.has(partition))) return true;
      if (!pending.isPaused) return undefined;
      const problem = `the paused group ${group} was moved back before its dead letters, so a replay would apply them twice`;
      throw new QuorateError('conflict', `${problem}; resume it first`);
    });
  }

  /**
   * Reads the positions from the database. If a position has moved backwards, fails that partition's run, so that the
   * next run reconciles it.
   */
  async #read(info: StreamInfo): Promise<Offsets> {
    const reached = Array.from(this.#runs, (run) => ({ run, offset: run.offset ?? 0 }));
    const applied = await this.#table.read(info, this.#parts.group);
    for (const { run, offset } of reached)
      if ((applied.get(run.assignment.partition) ?? 0) < offset)
        run.fail(new QuorateError('not-held', rollbackMessage(this.#parts)));
    return applied;
  }

  /**
   * Warns if a database restore has undone a dead-letter replay. The replayed letters have already been removed and
   * cannot be applied again, so the stored position is advanced past them.
   */
  async #skipLostReplays(signal: AbortSignal): Promise<void> {
    const [table, { link, stream, group, dead, warner }] = [this.#table, this.#parts];
    const info = await dead.log.readStoredInfo(signal);
    if (info === undefined || !(await hasRolledBack({ log: dead.log, group, table }, signal))) return;
    const problem = `the database lacks what replayDead has applied in the group ${group} of the stream ${stream}`;
    const remedy = 'if it was restored, append again the records that were dead letters at its backup, or rebuild it';
    warner.warn('foreign-position', `${problem}; ${remedy}`);
    const { from } = await readDeadRange(link.engine, info, group, signal);
    const position = { offset: from, isCopy: false, seek: null, requireValid: () => signal.throwIfAborted() };
    await table.claim({ name: rowName(info, group, 0), owner: link.newId() }, position, async () => from);
  }
}

function withDefault({ partitions }: StreamInfo, offsets: Offsets, missing: number): Offsets {
  return new Map(Array.from({ length: partitions }, (_, partition) => [partition, offsets.get(partition) ?? missing]));
}

function rollbackMessage({ stream, group }: Parts): string {
  const problem = `the database lacks records that the group ${group} of the stream ${stream} has handled`;
  return `${problem}, so they are handled again; unless it is new or restored, check that all consumers use the same database`;
}
