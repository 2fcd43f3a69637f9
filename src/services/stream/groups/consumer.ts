import { ClosedError, isQuorateError, TimeoutError } from '../../../core/errors.ts';
import { asOneCall, type TrackWrite } from '../../../core/outcome.ts';
import { reasonOf } from '../../../core/reason.ts';
import { type Report } from '../../../core/report.ts';
import {
  holdProcess,
  linkAbort,
  sleepInBackground,
  retryForever,
  withAnySignal,
  Lifetime,
} from '../../../core/waiting/index.ts';
import { GRACE_MS, Runner } from '../../../core/waiting/runner.ts';
import { addWork } from '../../../core/waiting/work.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { outsideTrace } from '../../../host/requests/traced.ts';
import { signalOf } from '../../coordination/waits.ts';
import { BACK_OFF } from '../../engine-client/link.ts';
import { countBetween } from '../count.ts';
import type { Assignment, GroupRequest, StreamInfo } from '../engine.ts';
import type { From, Log, OpenedStream } from '../log.ts';
import type { Offsets } from '../position.ts';
import type { StreamParts } from '../stream.ts';
import { TruncationCheck } from '../truncation-check.ts';
import { BatchLimiter } from './batch-limiter.ts';
import { handleByKey } from './by-key.ts';
import { causeOfCopy, decodeDeadLetter } from './dead-letters.ts';
import { findDeadRange, Group, trimDeadLetters, waitForOffsets } from './group.ts';
import { handleInTransactions } from './in-transactions.ts';
import { PartitionRun, type ConsumerSource } from './partition-run.ts';
import { registerLocalConsumer } from './progress.ts';
import { RestoreWatch } from './reconcile.ts';
import { RecordProcessor } from './record-processor.ts';
import { resolveConsumerRules, type ConsumeOptions, type FailedRecord } from './rules.ts';

type ReplayRequest = Extract<GroupRequest, { type: 'replay-dead' }>;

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

/**
 * One process of a consumer group. It continues after each failure until it is closed, and keeps the process alive.
 * Made by `consume`.
 *
 * The position is stored every 100 ms, up to the first record that is not finished. The records that have overtaken it
 * are stored every second, except on Kafka.
 *
 * After a record has crashed its process twice, a consumer handles one record at a time for up to 30 s. A lost lease
 * counts as a crash. Other failed attempts are counted in memory.
 *
 * - With `database`, a restored database continues from its own positions, with a warning, even while a consumer is
 *   running. A database without positions begins at `from`, and skips nothing that the group has yet to handle. Both
 *   leave out only the ranges that `seek` has skipped (the last 16 of each partition).
 * - Restoring a database does not roll back dead letters. A `replayDead` since the backup cannot be repeated, and a
 *   consumer warns of that. A record that became a dead letter after the backup is applied once, by the consumer or by
 *   a replay. It keeps a row in the positions table.
 * - Without a consumer in the same `Streams`, `status` and waits see a copy of the positions, which can be wrong after
 *   a restore. Pass `GroupOptions` to ask the database: `orders.group('revenue', { database })`. Without that option,
 *   `status` also uses the copy if the database takes over 250 ms.
 * - A consumer reads about 30 MiB ahead of its handlers, however many partitions it has. Beyond that, a partition with
 *   records that wait for a retry keeps up to 11,000 records or 3.5 MiB in memory, and so does each partition on Kafka.
 *
 * A crash while a dead letter is written can duplicate it if the next owner comes more than two minutes later, or on
 * Kafka. With `database`, that happens only if the letter was replayed or dropped meanwhile.
 *
 * A partition that keeps failing outside the handler, as when one process cannot reach its database, goes to another
 * process for a while. On Kafka, that happens only if all partitions of the process keep failing.
 *
 * A pause or a handover ends the delay of a `RetryLaterError`, and `replayDead` waits through it.
 */
export class Consumer implements AsyncDisposable {
  /** The consumer's group, for the lag, dead letters, `untilCaughtUp`, `pause` and `seek`. */
  readonly group: Group;
  readonly #parts: StreamParts;
  readonly #processor: RecordProcessor;
  readonly #report: Report;
  readonly #reportEngine: Report;
  /** Detects restores of the user's database; `undefined` without a database. */
  readonly #restoreWatch: RestoreWatch | undefined;
  /** The work on each partition that this consumer currently owns. */
  readonly #runs = new Set<PartitionRun>();
  /** The current problem of each partition. The key -1 is for problems with joining the group. */
  readonly #problems = new Map<number, string>();
  readonly #lifetime = new Lifetime('the consumer');
  /** Aborts when the consumer pauses or closes. */
  #draining = new AbortController();
  /** The active group memberships: the consumer's own, and one per dead-letter replay. */
  readonly #memberships = new Set<Promise<unknown>>();
  readonly #cleanups: readonly (() => void)[];
  #requests: readonly GroupRequest[] = [];
  /** The id of the last replay request that this consumer began since it joined the group. */
  #replayId: string | undefined;

  /** @internal */
  constructor(
    parts: StreamParts,
    group: string,
    handler: (...values: never[]) => unknown,
    options: ConsumeOptions,
    { mayGiveUp = true, onClaim }: { mayGiveUp?: boolean; onClaim?: RecordProcessor['parts']['onClaim'] } = {},
  ) {
    const { link, name: stream } = parts.appender.log;
    const { clock } = link;
    const reporter = link.reporter.inherit<[record?: FailedRecord]>(options);
    const rules = { ...resolveConsumerRules(options, link.newId(), link.appSchema, link.reporter), mayGiveUp };
    const report = reporter.failures('a record failed', (record) => ({ ...record }));
    this.group = new Group(parts, group);
    this.#parts = parts;
    const errorContext = `a consumer of the stream ${stream} in the group ${group} has trouble`;
    this.#report = reporter.failures(errorContext);
    // The link's reporter is for outages of the engine. If positions are stored in the user's database, an error may
    // come from that database instead, so use the consumer's own reporter.
    this.#reportEngine = rules.table ? this.#report : link.engineFailures(errorContext, reporter);
    const [{ schema }, dead] = [parts, parts.deadLetterAppender(group)];
    const { timeoutMs } = rules;
    const timeoutError = (_: string, cause: unknown): Error =>
      new TimeoutError(`the handler of the group ${group}`, timeoutMs, { cause });
    const name = `the handler of the group ${group} of the stream ${stream}`;
    const runner = new Runner({
      name,
      clock,
      timeoutMs,
      createTimeoutError: timeoutError,
      report: this.#report,
    });
    this.#processor = new RecordProcessor({
      link,
      stream,
      group,
      rules,
      schema,
      format: parts.format,
      handler: handler as never,
      dead,
      report,
      warner: reporter,
      runner,
      batchLimiter: new BatchLimiter(clock, this.#report),
      onClaim,
    });
    this.#restoreWatch = rules.table && new RestoreWatch(rules.table, this.#processor.parts, this.#runs);
    this.#cleanups = [
      link.adopt(this),
      addWork({
        kind: 'handlers',
        owner: link.engine,
        measured: { part: this, labels: [stream, group] },
        isBusy: () => this.#processor.slots.used > 0,
        drain: () => this.#suspend(),
        resume: () => {
          if (this.#memberships.size > 0 || this.#lifetime.isClosed || link.isClosing) return;
          this.#draining = new AbortController();
          this.#track(outsideTrace(() => this.#consume()));
        },
      }),
    ];
    this.#track(outsideTrace(() => this.#consume()));
  }

  /** Returns the consumer's current activity and counters. This makes no request. */
  status(): ConsumerStatus {
    const { link, stream, group } = this.#processor.parts;
    const partitions = Array.from(this.#runs, ({ assignment: { partition }, source, offset, end, progressAt }) => {
      const lag = countBetween(link.engine, source.opened.info, partition, offset ?? end, end);
      return { partition, offset, lag, stalledMs: lag === 0 ? 0 : link.clock.now() - progressAt };
    });
    const hasClosed = this.#lifetime.isClosed && this.#memberships.size === 0;
    return {
      ...{ stream, group, running: this.#processor.slots.used, ...this.#processor.counts },
      state: hasClosed ? 'closed' : this.#draining.signal.aborted ? 'draining' : 'consuming',
      partitions: partitions.sort((a, b) => a.partition - b.partition),
      problems: [...this.#problems.values()],
    };
  }

  /** Describes the first record of each partition that waits for a retry. @internal */
  describeFailingRecords(): string[] {
    return Array.from(this.#runs, ({ failures }) => failures?.first).flatMap((record) =>
      record === undefined ? [] : `partition ${record.partition}: the record ${record.id}: ${record.error}`,
    );
  }

  /**
   * Passes the group's dead letters to this handler again, and resolves when all of them have been tried. Records that
   * fail again become dead letters again. Replay is out of order: later records of the same keys were already handled.
   * With `database`, a record that a seek has delivered again is applied once, by the consumer or by the replay.
   *
   * @returns the number of dead letters that were replayed
   * @throws QuorateError with code `conflict` if a group with `database` is paused after a seek to before a dead letter
   */
  async replayDead(options?: CallOptions): Promise<number> {
    const callerSignal = signalOf('replayDead', options, this.#parts.appender.log.link.reporter);
    const replay = asOneCall(callerSignal, (write) =>
      withAnySignal([callerSignal, this.#draining.signal], (signal) => this.#replay(signal, undefined, write)),
    );
    this.#track(replay.catch(() => null)); // the caller gets the error
    return replay;
  }

  /**
   * Stops reading, waits up to `drainMs` for running handlers, stores the positions, and releases the partitions to
   * other consumers. Closing twice is harmless.
   */
  close(): Promise<void> {
    return this.#lifetime.close(async () => {
      await this.#suspend();
      for (const release of this.#cleanups) release();
    });
  }

  /** The same as {@link Consumer.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Drains the handlers and leaves the group, until work resumes. */
  #suspend(): Promise<unknown> {
    this.#draining.abort(new ClosedError('the consumer'));
    return Promise.all(this.#memberships);
  }

  #track(membership: Promise<unknown>): void {
    const ended: Promise<unknown> = membership.then(() => this.#memberships.delete(ended));
    this.#memberships.add(ended);
  }

  /** Joins the group, and rejoins after a failure or after the stream was deleted. */
  async #consume(): Promise<void> {
    const { log } = this.#parts.appender;
    const { link, stream, group, rules } = this.#processor.parts;
    const { signal } = this.#draining;
    const releases = [
      holdProcess(link.clock),
      registerLocalConsumer(link, { stream, group, applied: this.#restoreWatch?.applied }),
    ];
    const serve = async (): Promise<void> => {
      this.#replayId = undefined;
      const opened = await link.attempt(signal, (signal) => log.open(signal));
      const readStartOffsets = (signal: AbortSignal): Promise<Offsets> =>
        readEndOffsets(log, opened.info, group, signal);
      const starts =
        rules.from === 'end' ? await log.evictIfDeleted(opened, link.attempt(signal, readStartOffsets)) : undefined;
      const source = {
        ...createSource(log, opened, rules.from, starts),
        ...{ origin: opened.info, skipsTrimmed: rules.whenTrimmed === 'skip', until: Infinity },
      };
      await this.#joinGroup(source, signal, async (signal) => {
        this.#problems.clear();
        await (this.#restoreWatch?.poll(opened.info, signal) ?? sleepInBackground(link.clock, Infinity, signal));
        signal.throwIfAborted();
      });
    };
    const onFailure = (error: unknown): void => {
      this.#problems.set(-1, reasonOf(error));
      this.#reportEngine(error);
    };
    await retryForever({ ...BACK_OFF, clock: link.clock, random: link.random, signal }, serve, onFailure).catch(
      (error: unknown) => signal.aborted || (onFailure(error), void this.close()), // the engine was closed
    );
    for (const release of releases) release();
  }

  #handleRequests(requests: readonly GroupRequest[]): void {
    const { signal } = this.#draining;
    this.#requests = requests;
    for (const run of this.#runs) run.failures?.accept(requests);
    for (const request of requests) {
      if (request.type !== 'replay-dead' || request.id === this.#replayId || signal.aborted) continue;
      this.#replayId = request.id;
      const onFailure = (error: unknown): void => {
        // Forget the request, so that the replay is retried when the request is delivered again, as after `resume`.
        if (this.#replayId === request.id) this.#replayId = undefined;
        if (!signal.aborted) this.#report(error);
      };
      this.#track(this.#replay(signal, request).catch(onFailure));
    }
  }

  async #replay(signal: AbortSignal, request?: ReplayRequest, write?: TrackWrite): Promise<number> {
    const { link, group, dead } = this.#processor.parts;
    const range = (await findDeadRange(dead.log, group, signal)) ?? { count: 0, from: 0, until: 0 };
    const until = request?.untilOffset ?? range.until;
    if (range.count === 0 || until <= range.from || until > range.until) return 0;
    const [origin, opened] = await link.call(signal, (signal) =>
      Promise.all([this.#parts.appender.log.open(signal), dead.log.open(signal)]),
    );
    if (request !== undefined && request.deadLetterStreamId !== opened.info.id) return 0;
    await this.#restoreWatch?.beforeReplay(this.#parts.appender.log, origin.info, signal);
    const source = { ...createSource(dead.log, opened, 'start'), origin: origin.info, originalOf: decodeDeadLetter };
    await this.#joinGroup(
      { ...source, ...(request && replayRulesOf(request)), skipsTrimmed: true, until },
      signal,
      (signal) => waitForOffsets({ log: dead.log, group }, new Map([[0, until]]), signal),
      write,
    );
    await trimDeadLetters(dead.log, until, signal);
    return range.count;
  }

  /**
   * Joins the group on `source`, and leaves when `wait` settles. The signal passed to `wait` also aborts if the stream
   * is deleted.
   */
  async #joinGroup(
    source: ConsumerSource,
    callerSignal: AbortSignal,
    wait: (signal: AbortSignal) => Promise<void>,
    write: TrackWrite = (joining) => joining,
  ): Promise<void> {
    const { link, group, rules } = this.#processor.parts;
    const stop = new AbortController();
    const run = (assignment: Assignment): Promise<void> =>
      this.#runPartition(assignment, source).catch((error: unknown) => {
        if (!isQuorateError(error, 'stream-deleted')) throw error;
        stop.abort(error);
        return sleepInBackground(link.clock, Infinity, assignment.releasing);
      });
    const { id, ttlMs } = rules;
    const drainMs = rules.drainMs + GRACE_MS; // aborted handlers keep their partition while they clean up
    const onRequests = (requests: readonly GroupRequest[]): void => this.#handleRequests(requests);
    const member = { id, ttlMs, drainMs, starts: source.starts, report: this.#reportEngine, run, onRequests };
    const membership = await write(
      link.engine.groups.join(source.opened.info, group, member, { signal: callerSignal }),
    );
    const unlink = linkAbort(stop, [callerSignal]);
    try {
      await wait(stop.signal);
    } finally {
      unlink();
      await membership.close();
    }
  }

  async #runPartition(assignment: Assignment, source: ConsumerSource): Promise<void> {
    const { table } = this.#processor.parts.rules;
    const { partition, releasing } = assignment;
    const run = new PartitionRun(assignment, source, this.#processor, this.#report, this.#reportEngine);
    if (source.until === Infinity) this.#runs.add(run);
    run.failures?.accept(this.#requests);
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

/**
 * Returns the start offsets for `from: 'end'`, which applies only to a new group. In an existing group, a partition
 * without a position was added later, and is read from its start. An entry of `copies` is defined only if that
 * partition's offset came from a commit.
 */
async function readEndOffsets(log: Log, info: StreamInfo, group: string, signal: AbortSignal): Promise<Offsets> {
  const bounds = await log.bounds(info, signal);
  const { partitions, copies = [] } = await log.link.engine.groups.get(info, group, { signal });
  const hasCommitted = copies.some((isCopy) => isCopy !== undefined);
  return new Map(
    partitions.map(({ offset }, partition) => [
      partition,
      bounds[partition]![hasCommitted && offset === null ? 'start' : 'end'],
    ]),
  );
}

/**
 * Returns the rules for a replay that an operator requested. Each dead letter gets one attempt, so that the operator
 * sees the outcome without waiting for retries. If `onlyOffset` selects one dead letter, the others are kept unhandled.
 */
function replayRulesOf({ onlyOffset }: ReplayRequest): Pick<ConsumerSource, 'originalOf' | 'requeueCauseOf'> {
  return {
    originalOf: (letter) => ({ ...decodeDeadLetter(letter), hasOneAttempt: true }),
    requeueCauseOf: (letter) =>
      onlyOffset === undefined || letter.offset === onlyOffset ? undefined : causeOfCopy(letter),
  };
}

function createSource(
  log: Log,
  opened: OpenedStream,
  from: From,
  starts?: Offsets,
): Omit<ConsumerSource, 'origin' | 'skipsTrimmed' | 'until'> {
  const startOffsetOf = async (partition: number, signal: AbortSignal): Promise<number> => {
    if (starts !== undefined) return starts.get(partition)!;
    const offsets = log.link.call(signal, (signal) => log.resolveStartOffsets(opened.info, from, signal, [partition]));
    return (await log.evictIfDeleted(opened, offsets)).get(partition)!;
  };
  const truncationCheck = new TruncationCheck(log.link.engine, opened.info);
  return {
    log,
    opened,
    truncationCheck,
    starts,
    startOffsetOf,
    originalOf: (record, partition) => ({ record, partition }),
  };
}
