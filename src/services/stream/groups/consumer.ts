import { ClosedError, isQuorateError, QuorateError, TimeoutError } from '../../../base/core/errors.js';
import { reasonOf } from '../../../base/core/reason.js';
import { reporter, warn, warner, type Report } from '../../../base/core/report.js';
import {
  holdProcess,
  linkAbort,
  pauseInBackground,
  retryForever,
  waitAtMost,
  withAnySignal,
} from '../../../base/waiting/index.js';
import { GRACE_MS, Runner } from '../../../base/waiting/runner.js';
import { addWork } from '../../../base/waiting/work.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import { signalOf } from '../../coordination/waits.js';
import { BACK_OFF } from '../../engine-client/link.js';
import { countBetween } from '../count.js';
import type { Assignment, StreamInfo } from '../engine.js';
import type { From, Log, Opened } from '../log.js';
import type { Offsets } from '../position.js';
import type { StreamParts } from '../stream.js';
import { Trail } from '../trail.js';
import { Batching } from './batching.js';
import { handleByKey } from './by-key.js';
import { openLetter } from './dead-letters.js';
import { deadLogOf, deadRange, Group, untilAt } from './group.js';
import { Handling } from './handling.js';
import { handleInTransactions } from './in-transactions.js';
import { PartitionRun, type Source } from './partition-run.js';
import { rowName, type PositionTable } from './position-table.js';
import { addLocal, hasGoneBack } from './progress.js';
import { Repeats } from './repeats.js';
import { rulesOf, type ConsumeOptions, type FailedRecord } from './rules.js';

/** How long a wait gives the database to confirm positions, in milliseconds. */
const CONFIRM_MS = 1000;

/** A consumer's current activity, and its counters since it started. */
export interface ConsumerStatus {
  readonly stream: string;
  readonly group: string;
  readonly state: 'consuming' | 'draining' | 'closed';
  /** The number of handlers that are running. */
  readonly running: number;
  readonly handled: number;
  /** The number of attempts that failed and led to a retry. */
  readonly retried: number;
  readonly dead: number;
  /** The partitions that this process works on. */
  readonly partitions: readonly {
    readonly partition: number;
    /** All records before this offset are handled. `null` while the offset is being loaded. */
    readonly offset: number | null;
    /** How far the consumer is behind the last end offset that it saw, counted in the same way as the group's lag. */
    readonly lag: number;
    /** How long the partition has had pending records without finishing any, in milliseconds. */
    readonly stalledMs: number;
  }[];
  /** The reasons why the consumer cannot join its group or work on a partition. */
  readonly problems: readonly string[];
}

/** One process of a consumer group. It goes on after each failure until it is closed, and keeps the process alive. Made by `consume`. */
export class Consumer implements AsyncDisposable {
  /** The consumer's group, for the lag, dead letters, `untilCaughtUp`, `pause` and `seek`. */
  readonly group: Group;
  readonly #parts: StreamParts;
  readonly #handling: Handling;
  readonly #report: Report;
  readonly #warnOfRestore: (message: string) => void;
  readonly #runs = new Set<PartitionRun>();
  /** By partition; -1 for the group. */
  readonly #problems = new Map<number, string>();
  /** Aborts when the consumer pauses or closes. */
  #draining = new AbortController();
  /** Its membership, and those of replays. */
  readonly #serving = new Set<Promise<unknown>>();
  readonly #release: readonly (() => void)[];
  #isClosed = false;

  /** @internal */
  constructor(
    parts: StreamParts,
    group: string,
    handler: (...values: never[]) => unknown,
    options: ConsumeOptions,
    { mayGiveUp = true, onClaim }: { mayGiveUp?: boolean; onClaim?: Handling['parts']['onClaim'] | undefined } = {},
  ) {
    const { link, name: stream } = parts.appender.log;
    const { clock } = link;
    const rules = { ...rulesOf(options, link.newId(), link.defaultAttempts), mayGiveUp };
    const reporting = link.reportingOf(options);
    const report = reporter<[FailedRecord]>(reporting, 'a record failed', (record) => ({ ...record }));
    const warnOfRestore = (message: string): void => warn(reporting, 'foreign-position', message);
    this.#warnOfRestore = warnOfRestore;
    this.group = new Group(parts, group);
    this.#parts = parts;
    this.#report = reporter(reporting, `a consumer of the stream ${stream} in the group ${group} has trouble`);
    const [{ schema }, dead] = [parts, parts.deadOf(group)];
    const { timeoutMs } = rules;
    const tooLong = (_: string, cause: unknown): Error =>
      new TimeoutError(`the handler of the group ${group}`, timeoutMs, { cause });
    const name = `the handler of the group ${group} of the stream ${stream}`;
    const warnOnce = warner(reporting);
    const runner = new Runner({ name, warnOnce, clock, timeoutMs, tooLong, report: this.#report });
    this.#handling = new Handling({
      link,
      stream,
      group,
      rules,
      schema,
      format: parts.format,
      handler: handler as never,
      dead,
      report,
      warnOnce,
      runner,
      batching: new Batching(clock, this.#report),
      async onClaim(isBehind, signal) {
        if (isBehind) warnOfRestore(wentBack(stream, group));
        await onClaim?.(isBehind, signal);
      },
    });
    this.#release = [
      link.own(this),
      addWork({
        kind: 'handlers',
        owner: link.engine,
        measured: { part: this, labels: [stream, group] },
        isBusy: () => this.#handling.counts.running > 0,
        drain: () => this.#suspend(),
        resume: () => {
          if (this.#serving.size > 0 || this.#isClosed || link.isClosing) return;
          this.#draining = new AbortController();
          this.#track(this.#consume());
        },
      }),
    ];
    this.#track(this.#consume());
  }

  /** Returns the consumer's current activity and counters. This makes no request. */
  status(): ConsumerStatus {
    const { link, stream, group } = this.#handling.parts;
    const partitions = Array.from(this.#runs, ({ assignment: { partition }, source, offset, end, progressAt }) => {
      const lag = countBetween(link.engine, source.opened.info, partition, offset ?? end, end);
      return { partition, offset, lag, stalledMs: lag === 0 ? 0 : link.clock.now() - progressAt };
    });
    const hasClosed = this.#isClosed && this.#serving.size === 0;
    return {
      ...{ stream, group, ...this.#handling.counts },
      state: hasClosed ? 'closed' : this.#draining.signal.aborted ? 'draining' : 'consuming',
      partitions: partitions.sort((a, b) => a.partition - b.partition),
      problems: [...this.#problems.values()],
    };
  }

  /**
   * Passes the group's dead letters to this handler again, and resolves when all of them have been tried. Records that
   * fail again become dead letters again. Replay is out of order: later records of the same keys were already handled.
   *
   * @returns the number of dead letters that were replayed
   */
  async replayDead(options?: CallOptions): Promise<number> {
    const signals = [signalOf('replayDead', options), this.#draining.signal];
    const replay = withAnySignal(signals, (signal) => this.#replay(signal));
    this.#track(replay.catch(() => null)); // the caller gets the error
    return replay;
  }

  /**
   * Stops reading, waits up to `drainMs` for running handlers, stores the positions, and releases the partitions to
   * other consumers. Closing twice is harmless.
   */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#suspend();
    for (const release of this.#release) release();
  }

  /** The same as {@link Consumer.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Drains the handlers and leaves the group, until work resumes. */
  #suspend(): Promise<unknown> {
    this.#draining.abort(new ClosedError('the consumer'));
    return Promise.all(this.#serving);
  }

  #track(membership: Promise<unknown>): void {
    const ended: Promise<unknown> = membership.then(() => this.#serving.delete(ended));
    this.#serving.add(ended);
  }

  /** Joins, and joins again after the stream was deleted. */
  async #consume(): Promise<void> {
    const { log } = this.#parts.appender;
    const { link, stream, group, rules } = this.#handling.parts;
    const { signal } = this.#draining;
    const { table } = rules;
    const applied = table && ((info: StreamInfo): Promise<Offsets> => this.#appliedOrKnown(table, info));
    const releases = [holdProcess(link.clock), addLocal(link, { stream, group, applied })];
    const serve = async (): Promise<void> => {
      const opened = await link.attempt(signal, (signal) => log.open(signal));
      const ends = (signal: AbortSignal): Promise<Offsets> => startsAtEnd(log, opened.info, group, signal);
      const starts = rules.from === 'end' ? await log.noticing(opened, link.attempt(signal, ends)) : undefined;
      const source = {
        ...sourceOf(log, opened, rules.from, starts),
        ...{ origin: opened.info, skipsTrimmed: rules.whenTrimmed === 'skip', until: Infinity },
      };
      await this.#serve(source, signal, async (signal) => {
        this.#problems.clear();
        await this.#watchDatabase(opened.info, signal);
      });
    };
    const failed = (error: unknown): void => {
      this.#problems.set(-1, reasonOf(error));
      this.#report(error);
    };
    await retryForever({ ...BACK_OFF, clock: link.clock, random: link.random, signal }, serve, failed).catch(
      (error: unknown) => signal.aborted || (failed(error), void this.close()), // the engine was closed
    );
    for (const release of releases) release();
  }

  /** An idle partition writes nothing, so only a look finds that its database was restored. @throws the reason of the signal */
  async #watchDatabase(info: StreamInfo, signal: AbortSignal): Promise<never> {
    const { link, rules } = this.#handling.parts;
    const { table } = rules;
    for (;;) {
      if (table !== undefined)
        await link.attempt(signal, (signal) => this.#checkReplays(table, signal)).catch(() => null); // the next round tries again
      await pauseInBackground(link.clock, table === undefined ? Infinity : rules.ttlMs, signal);
      signal.throwIfAborted();
      await link.attempt(signal, () => this.#applied(table!, info)).catch(() => null); // the next write reports an outage
    }
  }

  /** Warns if the database has lost a replay. Its letters are gone, so the position moves past them. */
  async #checkReplays(table: PositionTable, signal: AbortSignal): Promise<void> {
    const { link, stream, group, dead } = this.#handling.parts;
    const info = await dead.log.stored(signal);
    if (info === undefined || !(await hasGoneBack({ log: dead.log, group, table }, signal))) return;
    this.#warnOfRestore(lostReplay(stream, group));
    const { from } = await deadRange(link.engine, info, group, signal);
    const told = { offset: from, isCopy: false, seek: null, requireValid: () => signal.throwIfAborted() };
    await table.claim({ name: rowName(info, group, 0), owner: link.newId() }, told, async () => from);
  }

  /** The caller of a wait may hold the pool's last connection. So without an answer, what the runs have committed counts. */
  async #appliedOrKnown(table: PositionTable, info: StreamInfo): Promise<Offsets> {
    const reading = this.#applied(table, info);
    const applied = await waitAtMost({ clock: this.#handling.parts.link.clock, timeoutMs: CONFIRM_MS }, reading);
    const runs = [...this.#runs];
    if (applied !== undefined || runs.length === 0 || runs.some(({ offset }) => offset === null)) return reading;
    // For the partitions of other processes, the engine's copy decides.
    const known = new Map(Array.from({ length: info.partitions }, (_, partition) => [partition, Infinity]));
    for (const { assignment, offset } of runs) known.set(assignment.partition, offset!);
    return known;
  }

  /** Reads the positions in the database, and restarts the partitions whose positions have gone back. */
  async #applied(table: PositionTable, info: StreamInfo): Promise<Offsets> {
    const { stream, group } = this.#handling.parts;
    const reached = Array.from(this.#runs, (run) => ({ run, offset: run.offset ?? 0 }));
    const applied = await table.read(info, group);
    for (const { run, offset } of reached)
      if ((applied.get(run.assignment.partition) ?? 0) < offset)
        run.fail(new QuorateError('not-held', wentBack(stream, group)));
    return applied;
  }

  async #replay(signal: AbortSignal): Promise<number> {
    const { link, group, dead } = this.#handling.parts;
    const { count, until } = (await deadLogOf(dead.log, group, signal)) ?? { count: 0, until: 0 };
    if (count === 0) return 0;
    const [origin, opened] = await link.call(signal, (signal) =>
      Promise.all([this.#parts.appender.log.open(signal), dead.log.open(signal)]),
    );
    await this.#addRepeats(origin.info, signal);
    const source = { ...sourceOf(dead.log, opened, 'start'), origin: origin.info, originalOf: openLetter };
    await this.#serve({ ...source, skipsTrimmed: true, until }, signal, (signal) =>
      untilAt({ log: dead.log, group }, new Map([[0, until]]), signal),
    );
    if (link.engine.caps.administers)
      await dead.log.call(signal, (info, signal) => link.engine.trim(info, 0, until, { signal }));
    return count;
  }

  /** A replay may come before the partitions have noticed a restore, as in a paused group. */
  async #addRepeats(info: StreamInfo, signal: AbortSignal): Promise<void> {
    const { link, group, dead, rules } = this.#handling.parts;
    const { table } = rules;
    if (table === undefined || !(await hasGoneBack({ log: this.#parts.appender.log, group, table }, signal))) return;
    const applied = await link.call(signal, () => table.read(info, group));
    const positions = new Map(Array.from({ length: info.partitions }, (_, at) => [at, applied.get(at) ?? 0]));
    await new Repeats(table, info, group).add(dead.log, positions, signal);
  }

  /** Is a member of the group on a source until `wait` ends, whose signal also aborts when that stream was deleted. */
  async #serve(source: Source, given: AbortSignal, wait: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const { link, group, rules } = this.#handling.parts;
    const over = new AbortController();
    const run = (assignment: Assignment): Promise<void> =>
      this.#work(assignment, source).catch((error: unknown) => {
        if (!isQuorateError(error, 'stream-deleted')) throw error;
        over.abort(error);
        return pauseInBackground(link.clock, Infinity, assignment.releasing);
      });
    const { id, ttlMs } = rules;
    const drainMs = rules.drainMs + GRACE_MS; // aborted handlers keep their partition while they clean up
    const member = { id, ttlMs, drainMs, starts: source.starts, report: this.#report, run };
    const membership = await link.engine.groups.join(source.opened.info, group, member, { signal: given });
    const unlink = linkAbort(over, [given]);
    try {
      await wait(over.signal);
    } finally {
      unlink();
      await membership.close();
    }
  }

  async #work(assignment: Assignment, source: Source): Promise<void> {
    const { table } = this.#handling.parts.rules;
    const { partition, releasing } = assignment;
    const run = new PartitionRun(assignment, source, this.#handling, this.#report);
    if (source.until === Infinity) this.#runs.add(run);
    this.#problems.delete(partition);
    try {
      await run.run(table === undefined ? handleByKey : () => handleInTransactions(run, table));
    } catch (error) {
      if (!releasing.aborted) this.#problems.set(partition, `partition ${partition}: ${reasonOf(error)}`);
      throw error;
    } finally {
      this.#runs.delete(run);
    }
  }
}

function wentBack(stream: string, group: string): string {
  const found = `the database lacks records that the group ${group} of the stream ${stream} has handled`;
  return `${found}, so they are handled again; unless it is new or restored, check that all consumers use the same database`;
}

function lostReplay(stream: string, group: string): string {
  const found = `the database lacks what replayDead has applied in the group ${group} of the stream ${stream}`;
  const remedy = 'if it was restored, append again the records that were dead letters at its backup, or rebuild it';
  return `${found}; ${remedy}`;
}

/** `from: 'end'` holds only for a new group. In any other, a partition without a position was added later, and is read whole. */
async function startsAtEnd(log: Log, info: StreamInfo, group: string, signal: AbortSignal): Promise<Offsets> {
  const bounds = await log.bounds(info, signal);
  const { partitions, copies = [] } = await log.link.engine.groups.get(info, group, { signal });
  const hasCommitted = copies.some((isCopy) => isCopy !== undefined);
  return new Map(
    partitions.map(({ offset }, at) => [at, bounds[at]![hasCommitted && offset === null ? 'start' : 'end']]),
  );
}

function sourceOf(
  log: Log,
  opened: Opened,
  from: From,
  starts?: Offsets,
): Omit<Source, 'origin' | 'skipsTrimmed' | 'until'> {
  const first = async (partition: number, signal: AbortSignal): Promise<number> => {
    if (starts !== undefined) return starts.get(partition)!;
    const offsets = log.link.call(signal, (signal) => log.startsOf(opened.info, from, signal, [partition]));
    return (await log.noticing(opened, offsets)).get(partition)!;
  };
  const trail = new Trail(log.link.engine, opened.info);
  return { log, opened, trail, starts, first, originalOf: (record, partition) => ({ record, partition }) };
}
