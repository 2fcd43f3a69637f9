/** Keeps a group's database and its engine in agreement after either was restored (decision 35). */
import { QuorateError } from '../../../base/core/errors.js';
import { warn } from '../../../base/core/report.js';
import { pauseInBackground, waitAtMost } from '../../../base/waiting/index.js';
import type { StreamInfo } from '../engine.js';
import type { Log } from '../log.js';
import type { Offsets } from '../position.js';
import { deadRange, untilFound } from './group.js';
import type { Handling } from './handling.js';
import type { PartitionRun } from './partition-run.js';
import { rowName, type Claim, type PositionTable, type StoredOffset } from './position-table.js';
import { hasGoneBack, pendingSeeks } from './progress.js';
import { Repeats } from './repeats.js';
import { newSeekOf, type Resumption } from './resume.js';

/** How long a wait gives the database to confirm positions, in milliseconds. */
const CONFIRM_MS = 1000;

type Parts = Handling['parts'];

/** Where a partition continues, which ranges it skips, and which records may reach it twice. */
type Reconciled = StoredOffset & Resumption & { readonly claim: Claim; readonly repeats: Repeats };

/** Claims a partition's row, and compares it with the engine's copy. Only this moves a partition after a restore. */
export async function reconcile(table: PositionTable, run: PartitionRun): Promise<Reconciled> {
  const { assignment, source, handover, releasing } = run;
  const { parts } = run.handling;
  const { partition } = assignment;
  const claim = { name: rowName(source.opened.info, parts.group, partition), owner: source.log.link.newId() };
  assignment.requireValid();
  const position = await table.claim(claim, assignment, () => source.first(partition, releasing), handover.note);
  const { offset } = position;
  const isBehind = assignment.isCopy && offset < (assignment.offset ?? 0);
  if (isBehind) warn(parts.logging, 'foreign-position', wentBack(parts));
  await parts.onClaim?.(isBehind, releasing);

  const repeats = new Repeats(table, source.origin, parts.group);
  if (source.until === Infinity) {
    const seek = newSeekOf(assignment, handover.note);
    if (isBehind || seek !== null) await repeats.add(parts.dead.log, new Map([[partition, offset]]), releasing);
    await repeats.load(partition);
    const anewFrom = assignment.offset === null ? offset : seek?.offset;
    if (anewFrom !== undefined) await repeats.reset(anewFrom);
  } else await repeats.load(); // a replay has dead letters of all partitions

  // The engine's copy changes last, since only that copy shows a restore.
  if (assignment.seek !== null) {
    handover.note.seek = assignment.seek.id;
    handover.note.skips = position.skips;
    await handover.save(offset);
  }
  return { ...position, claim, repeats };
}

/** Detects a restore that no write reveals, because the partition is idle or the group is paused. */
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
      await pauseInBackground(link.clock, rules.ttlMs, signal);
      if (signal.aborted) return;
      await link.attempt(signal, () => this.#read(info)).catch(() => null);
    }
  }

  /**
   * Reads the database's positions for a wait. The waiter may hold the pool's last connection, so after a timeout this
   * falls back to the offsets that local runs have committed.
   */
  readonly applied = async (info: StreamInfo): Promise<Offsets> => {
    const reading = this.#read(info);
    const applied = await waitAtMost({ clock: this.#parts.link.clock, timeoutMs: CONFIRM_MS }, reading);
    const runs = [...this.#runs];
    if (applied !== undefined || runs.length === 0 || runs.some(({ offset }) => offset === null)) return reading;
    // For the partitions of other processes, the engine's copy decides.
    return withDefault(info, new Map(runs.map((run) => [run.assignment.partition, run.offset!])), Infinity);
  };

  /** Adds replay guards for partitions that have not been reconciled yet, as in a paused group. */
  async beforeReplay(log: Log, info: StreamInfo, signal: AbortSignal): Promise<void> {
    const [table, { link, group, dead }] = [this.#table, this.#parts];
    await this.#untilSought(log, info, signal);
    if (!(await hasGoneBack({ log, group, table }, signal))) return;
    const applied = await link.call(signal, () => table.read(info, group));
    await new Repeats(table, info, group).add(dead.log, withDefault(info, applied, 0), signal);
  }

  /** A seek reapplies all later records, so it must reach the database before their dead letters are replayed. */
  async #untilSought(log: Log, info: StreamInfo, given: AbortSignal): Promise<void> {
    const { group, dead } = this.#parts;
    const { offsets } = await pendingSeeks(log, group, given);
    if (offsets.size === 0) return;
    const partitions = [...(await new Repeats(this.#table, info, group).add(dead.log, offsets, given))];
    await untilFound(log, given, async (signal) => {
      const pending = await pendingSeeks(log, group, signal);
      if (!partitions.some((partition) => pending.offsets.has(partition))) return true;
      if (!pending.isPaused) return undefined;
      const what = `the paused group ${group} was moved back before its dead letters, so a replay would apply them twice`;
      throw new QuorateError('conflict', `${what}; resume it first`);
    });
  }

  /** Reads the positions. A partition whose position was rolled back is restarted, and so reconciled. */
  async #read(info: StreamInfo): Promise<Offsets> {
    const reached = Array.from(this.#runs, (run) => ({ run, offset: run.offset ?? 0 }));
    const applied = await this.#table.read(info, this.#parts.group);
    for (const { run, offset } of reached)
      if ((applied.get(run.assignment.partition) ?? 0) < offset)
        run.fail(new QuorateError('not-held', wentBack(this.#parts)));
    return applied;
  }

  /** Warns if the database has lost a replay. Its dead letters are gone, so the position moves past them. */
  async #skipLostReplays(signal: AbortSignal): Promise<void> {
    const [table, { link, stream, group, dead, logging }] = [this.#table, this.#parts];
    const info = await dead.log.stored(signal);
    if (info === undefined || !(await hasGoneBack({ log: dead.log, group, table }, signal))) return;
    const found = `the database lacks what replayDead has applied in the group ${group} of the stream ${stream}`;
    const remedy = 'if it was restored, append again the records that were dead letters at its backup, or rebuild it';
    warn(logging, 'foreign-position', `${found}; ${remedy}`);
    const { from } = await deadRange(link.engine, info, group, signal);
    const told = { offset: from, isCopy: false, seek: null, requireValid: () => signal.throwIfAborted() };
    await table.claim({ name: rowName(info, group, 0), owner: link.newId() }, told, async () => from);
  }
}

function withDefault({ partitions }: StreamInfo, offsets: Offsets, missing: number): Offsets {
  return new Map(Array.from({ length: partitions }, (_, partition) => [partition, offsets.get(partition) ?? missing]));
}

function wentBack({ stream, group }: Parts): string {
  const found = `the database lacks records that the group ${group} of the stream ${stream} has handled`;
  return `${found}, so they are handled again; unless it is new or restored, check that all consumers use the same database`;
}
