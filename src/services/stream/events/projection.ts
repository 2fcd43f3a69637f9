import { checkHandler } from '../../../core/callback-results.ts';
import { ClosedError, InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { asOneCall } from '../../../core/outcome.ts';
import { reasonOf } from '../../../core/reason.ts';
import { checkSignal, retryForever, WakeablePause, withAnySignal } from '../../../core/waiting/index.ts';
import type { Database } from '../../../engines/sql/database.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { signalOf } from '../../coordination/waits.ts';
import { BACK_OFF } from '../../engine-client/link.ts';
import type { StreamInfo } from '../engine.ts';
import { Consumer, type ConsumerStatus } from '../groups/consumer.ts';
import { Group, pollUntilFound, withWaitOptions, type GroupStatus, type GroupWaitOptions } from '../groups/group.ts';
import type { PositionTable } from '../groups/position-table.ts';
import { hasRolledBack, hasReached, readGroupProgress, type GroupRef } from '../groups/progress.ts';
import {
  createPositionTable,
  type ConsumeOptions,
  type Delivery,
  type DeliveryIn,
  type GroupOptions,
} from '../groups/rules.ts';
import type { Log } from '../log.ts';
import { checkPosition, type Position } from '../position.ts';
import type { StreamRecord } from '../record.ts';
import type { Stream } from '../stream.ts';
import { partsOf, warnIfTrimmed } from './checks.ts';
import { usableVersionsOf, ProjectionVersions, type StatusChangeRecord, type VersionStatuses } from './versions.ts';

/**
 * How long `run` waits at startup for its check of whether the user's database was restored from a backup, in
 * milliseconds.
 */
const RESTORE_CHECK_MS = 2000;

/** Options of {@link Projection.run}: the options of `consume`, except those that could skip records. */
export interface ProjectOptions extends Omit<ConsumeOptions, 'from' | 'maxAttempts' | 'whenTrimmed'>, CallOptions {
  /**
   * How far a new version of the projection may lag behind the stream and still become ready, in milliseconds; at least
   * 500.
   *
   * @defaultValue 5000
   */
  readonly maxLagMs?: number;
}

/** Options of {@link Projection.run} for exactly-once handling. */
export interface ProjectInOptions extends ProjectOptions {
  /** The database to which the handler writes. It may differ from the stream's database. */
  readonly database: Database;
  /** The table of positions, which is created if it is missing. @defaultValue `'quorate_stream_positions'` */
  readonly table?: string;
}

/** A projector's current activity, and its counters since it started. */
export interface ProjectorStatus extends Pick<ConsumerStatus, 'state' | 'running' | 'handled' | 'retried'> {
  /**
   * Why the projector cannot reach the engine, work on a partition or mark its version as ready, and the error of the
   * first failing record of each partition. Empty when all is well, and after `close`.
   */
  readonly problems: readonly string[];
}

/**
 * A handle to the work of this process on one version of a projection. It keeps the process alive until it is closed.
 */
export interface Projector extends AsyncDisposable {
  /** The underlying consumer, for the lag of each partition. Close the projector rather than this consumer. */
  readonly consumer: Consumer;
  /** Stops the projector, as `close` of a consumer does. Closing twice is harmless. */
  close(): Promise<void>;
}

/** What `project` returns: a {@link Projector} that also tells its status. */
export interface RunningProjector extends Projector {
  /** Returns the projector's current activity and counters. This makes no request. */
  status(): ProjectorStatus;
}

/** The versions of a projection. */
export interface ProjectionStatus {
  /** The version to read; `null` while no version is ready. */
  readonly current: number | null;
  /** The versions that have run and were not dropped, the lowest first, each with the lag of its group. */
  readonly versions: readonly (GroupStatus & { readonly version: number; readonly isReady: boolean })[];
}

/**
 * A read model that outlives its processes, such as a table. Each of its versions is a consumer group, so a new version
 * is built from the start of the stream while readers still use the old version. Processes that only read also create a
 * `Projection`, to find out which version to read.
 *
 * If its database is restored or lost, a version stops being ready as soon as a writer detects the loss. It is ready
 * again once it has caught up. Meanwhile `current()` gives a lower version that is ready and runs, or `null`. A reader
 * can detect the loss itself with `new Projection(events, 'totals', { database })`, which costs a query for each
 * version in each call.
 *
 * @typeParam Written - the events as they are appended
 * @typeParam Event - the events as parsed by the stream's schema
 */
export class Projection<Written = unknown, Event = Written> {
  readonly name: string;
  readonly #stream: Stream<Written, Event>;
  readonly #log: Log;
  /** The stored status of each version: ready, behind, started or dropped. */
  readonly #versions: ProjectionVersions;
  readonly #table: PositionTable | undefined;

  /**
   * Creates the object without sending a request.
   *
   * @param name - up to 40 letters, digits and `_-`
   * @param options - for a process that only reads. `run` takes its own `database`
   * @throws InvalidOptionError
   */
  constructor(stream: Stream<Written, Event>, name: string, options: GroupOptions = {}) {
    this.#log = partsOf(stream).appender.log;
    if (!/^[\w-]{1,40}$/.test(name)) throw new InvalidOptionError('name', name, '1 to 40 letters, digits, _ and -');
    this.name = name;
    this.#stream = stream;
    this.#versions = new ProjectionVersions(this.#log.link, name);
    this.#table = createPositionTable(
      checkOptionKeys('Projection', options, 'database table'),
      this.#log.link.appSchema,
    );
  }

  /**
   * Builds a version of the projection, handling each record exactly once: the handler writes with `query`, in the
   * transaction that stores the position.
   */
  run(
    version: number,
    handler: (record: StreamRecord<Event>, delivery: DeliveryIn) => unknown,
    options: ProjectInOptions,
  ): Promise<RunningProjector>;
  /**
   * Builds a version of the projection, handling each record at least once. Processes with the same version share the
   * partitions. A record that fails is retried forever, and never skipped. The call does not wait until the version is
   * ready.
   *
   * @param version - from 1 to 999,999
   * @throws InvalidOptionError; QuorateError with code `conflict` if the version was dropped
   */
  run(
    version: number,
    handler: (record: StreamRecord<Event>, delivery: Delivery) => unknown,
    options?: ProjectOptions,
  ): Promise<RunningProjector>;
  async run(
    version: number,
    handler: (record: StreamRecord<Event>, delivery: DeliveryIn) => unknown,
    options: Partial<ProjectInOptions> = {},
  ): Promise<RunningProjector> {
    const group = this.#groupNameOf(version);
    const keys =
      'concurrency backoffMs maxBackoffMs timeoutMs maxStuckMs ttlMs drainMs id database table maxLagMs signal onError log';
    const { maxLagMs = 5000, signal, ...rest } = checkOptionKeys('run', options, keys, this.#log.link.reporter);
    checkNumber('maxLagMs', maxLagMs, { min: 500, max: Infinity, integer: false });
    checkHandler('handler', handler);
    if (this.#table !== undefined && options.database === undefined)
      throw new InvalidOptionError('database', undefined, 'given to run too, since the projection has one');
    const { link } = this.#log;
    const { clock, random } = link;
    const reporter = link.reporter.inherit(options);
    const report = reporter.failures(`the projection ${group} could not be marked as ready; retrying`);
    const { ready, latest } = await this.#markBehindIfOvertaken(version, checkSignal(signal));
    const rules = { ...rest, from: 'start', whenTrimmed: 'stop' } as const;
    const claimWakeUp = new WakeablePause(clock);
    const onClaim = async (isBehind: boolean, signal: AbortSignal): Promise<void> => {
      if (isBehind) await this.#markBehind(version, signal);
      claimWakeUp.wake(); // an earlier owner may have marked the version as behind
    };
    const consumer = new Consumer(this.#stream.parts, group, handler, rules, { mayGiveUp: false, onClaim });
    const closing = new AbortController();
    let markProblem: string | null = null;
    const publishReadiness = async (): Promise<never> => {
      const { signal } = closing;
      if (!ready.has(version)) await this.#warnIfTrimmed(options, signal);
      else if (latest !== version) await this.#appendStatusChange({ mark: 'started', version }, signal);
      for (;;) {
        await this.#markWhenReady(version, maxLagMs, signal, () => (markProblem = null));
        await claimWakeUp.wait(Infinity, signal);
      }
    };
    // This rejects only when the projector or the engine is closed.
    const publishing = retryForever(
      { ...BACK_OFF, clock, random, signal: closing.signal },
      publishReadiness,
      (error) => {
        markProblem = `version ${version} is not yet marked as ready: ${reasonOf(error)}`;
        report(error);
      },
    ).catch(() => null);
    const close = async (): Promise<void> => {
      closing.abort(new ClosedError('the projector'));
      await Promise.all([consumer.close(), publishing]);
      unregister();
    };
    const unregister = link.adopt({ close });
    const check = async (signal: AbortSignal): Promise<void> =>
      onClaim(await hasRolledBack({ log: this.#log, group }, signal), signal);
    // Check for a restored database now, because a crashed process may hold the partitions until its lease expires. A
    // failure can be ignored: the check is repeated whenever a partition is acquired.
    if (ready.has(version))
      await withAnySignal([signal, closing.signal], (combined) =>
        link.attempt(combined, check, RESTORE_CHECK_MS),
      ).catch(() => null);
    const status = (): ProjectorStatus => projectorStatusOf(consumer, [link.outage.reason, markProblem]);
    return { consumer, status, close, [Symbol.asyncDispose]: close };
  }

  /**
   * Returns the version to read: the highest that is running and has caught up, even if it lags now. If none is
   * running, or a higher version stopped further ahead, returns the version that got furthest. Returns `null` if no
   * version has caught up. A version must catch up again if its database was restored, or if another version passed it
   * while it was stopped. This costs one request, and with several versions up to one more for each.
   */
  async current(options?: CallOptions): Promise<number | null> {
    const signal = signalOf('current', options, this.#log.link.reporter);
    return this.#findCurrentVersion(await this.#readVerifiedStatuses(signal), signal);
  }

  /**
   * Waits until a version has caught up with the stream for the first time, or again after its database was restored.
   * The version may run in any process.
   *
   * @throws QuorateError with code `conflict` if the version was dropped
   */
  async untilReady(version: number, options: GroupWaitOptions = {}): Promise<void> {
    const subject = `the projection ${this.#groupNameOf(version)}`;
    await withWaitOptions(
      this.#log,
      { call: 'untilReady', options, defaultTimeoutMs: Infinity, subject },
      (waitSignal) =>
        pollUntilFound(this.#log, waitSignal, async (signal) => {
          // Check for a rollback before reading the status. A consumer marks the version as behind before it corrects the
          // offsets, so in this order at least one check sees a restore.
          if (await hasRolledBack(this.#groupRefOf(version), signal)) return undefined;
          const { ready } = this.#requireUsable(await this.#readStatuses(signal), version);
          return ready.has(version) ? true : undefined;
        }),
    );
  }

  /**
   * Waits until the current version has handled the records up to a position. Use it to read your own write.
   *
   * @returns the version to read
   * @throws TimeoutError after `timeoutMs`; QuorateError with code `foreign-position` if the position is not from this
   * stream
   */
  async waitFor(position: Position, options: GroupWaitOptions = {}): Promise<number> {
    const log = this.#log;
    checkPosition('position', position);
    const wait = {
      call: 'waitFor',
      options,
      defaultTimeoutMs: log.link.timeoutMs,
      subject: `the projection ${this.name}`,
    };
    return withWaitOptions(log, wait, async (waitSignal) => {
      const offsets = await log.call(waitSignal, (info, signal) => log.resolveOffsets(info, position, signal));
      return pollUntilFound(log, waitSignal, async (signal) => {
        const version = await this.current({ signal });
        return version !== null && (await hasReached(this.#groupRefOf(version), offsets, signal)) ? version : undefined;
      });
    });
  }

  /** Returns the versions of the projection, each with its lag. */
  async status(options?: CallOptions): Promise<ProjectionStatus> {
    const signal = signalOf('status', options, this.#log.link.reporter);
    const groupPattern = new RegExp(`^${this.name}-v([1-9]\\d{0,5})$`);
    const [groups, statuses] = await Promise.all([this.#stream.groups({ signal }), this.#readVerifiedStatuses(signal)]);
    const numbers = groups.flatMap((group) => groupPattern.exec(group)?.[1] ?? []).map(Number);
    const statusOf = async (version: number): Promise<ProjectionStatus['versions'][number]> => ({
      ...(await new Group(this.#stream.parts, this.#groupNameOf(version), this.#table).status({ signal })),
      ...{ version, isReady: statuses.ready.has(version) },
    });
    const versions = numbers.filter((version) => !statuses.dropped.has(version)).sort((a, b) => a - b);
    return {
      current: await this.#findCurrentVersion(statuses, signal),
      versions: await Promise.all(versions.map(statusOf)),
    };
  }

  /**
   * Ends a version permanently, and deletes its consumer group. Delete the version's data yourself afterwards. If you
   * drop the current version, readers fall back to the previous version. Dropping twice is harmless.
   *
   * @throws QuorateError with code `conflict` while the version runs in some process
   */
  async drop(version: number, options?: CallOptions): Promise<void> {
    const signal = signalOf('drop', options, this.#log.link.reporter);
    const group = this.#stream.group(this.#groupNameOf(version));
    await group.requireUnused(signal);
    await asOneCall(signal, async (write) => {
      await write(this.#appendStatusChange({ mark: 'dropped', version }, signal));
      await group.delete({ signal });
    });
  }

  async #warnIfTrimmed(options: ProjectOptions, signal: AbortSignal): Promise<void> {
    const start = await this.#log.call(signal, (info, signal) => this.#log.resolveOffsets(info, 'start', signal));
    warnIfTrimmed(this.#log, start, options);
  }

  /** Marks a version as ready once it catches up with the end of the stream within `maxLagMs`. `onRead` is called after each successful read of the statuses. */
  async #markWhenReady(version: number, maxLagMs: number, signal: AbortSignal, onRead: () => void): Promise<void> {
    const { clock } = this.#log.link;
    const group = this.#stream.group(this.#groupNameOf(version));
    const info = await this.#readStreamInfo(signal);
    for (;;) {
      const { ready } = await this.#versions.readStatuses(info, signal);
      onRead();
      if (ready.has(version)) return;
      const since = clock.now();
      await group.untilCaughtUp({ signal });
      if (clock.now() - since <= maxLagMs)
        return this.#versions.appendStatusChange(info, { mark: 'ready', version }, signal);
    }
  }

  async #markBehind(version: number, signal: AbortSignal): Promise<void> {
    if ((await this.#readStatuses(signal)).ready.has(version))
      await this.#appendStatusChange({ mark: 'behind', version }, signal);
  }

  /**
   * Marks a stopped version as behind if another version has overtaken it. Otherwise readers would switch to older
   * data.
   */
  async #markBehindIfOvertaken(version: number, signal = this.#log.link.closed): Promise<VersionStatuses> {
    const statuses = this.#requireUsable(await this.#readStatuses(signal), version);
    const others = usableVersionsOf(statuses).filter((other) => other !== version && statuses.ready.has(other));
    if (!statuses.ready.has(version) || others.length === 0) return statuses;
    const [progress, ...rest] = await Promise.all(
      [version, ...others].map((candidate) => readGroupProgress(this.#log, this.#groupNameOf(candidate), signal)),
    );
    if (!progress!.isRunning && rest.some(({ handled }) => handled > progress!.handled))
      await this.#appendStatusChange({ mark: 'behind', version, wasStopped: true }, signal);
    return statuses;
  }

  /**
   * Chooses the highest ready version that is running and not behind a higher one, or else the ready version that has
   * handled the most records.
   */
  async #findCurrentVersion(statuses: VersionStatuses, signal = this.#log.link.closed): Promise<number | null> {
    const usable = usableVersionsOf(statuses);
    const ready = usable.filter((version) => statuses.ready.has(version));
    if (usable.length < 2) return ready[0] ?? null;
    let furthest: { readonly version: number; readonly handled: number } | undefined;
    for (const version of ready) {
      const { isRunning, handled } = await readGroupProgress(this.#log, this.#groupNameOf(version), signal);
      if (isRunning && handled >= (furthest?.handled ?? 0)) return version;
      if (handled > (furthest?.handled ?? -1)) furthest = { version, handled };
    }
    const wasRestored = usable[0] !== ready[0] && !statuses.wasStopped.has(usable[0]!);
    return wasRestored ? null : (furthest?.version ?? null);
  }

  async #appendStatusChange(record: StatusChangeRecord, signal: AbortSignal | undefined): Promise<void> {
    await this.#versions.appendStatusChange(await this.#readStreamInfo(signal), record, signal);
  }

  #readStreamInfo(signal: AbortSignal | undefined): Promise<StreamInfo> {
    return this.#log.call(signal, async (info) => info);
  }

  async #readStatuses(signal: AbortSignal | undefined): Promise<VersionStatuses> {
    return this.#versions.readStatuses(await this.#readStreamInfo(signal), signal);
  }

  /** Returns the statuses, but treats a version as not ready if the user's database has lost its records. */
  async #readVerifiedStatuses(signal = this.#log.link.closed): Promise<VersionStatuses> {
    const before = await this.#readStatuses(signal);
    if (this.#table === undefined) return before;
    const intact: number[] = [];
    for (const version of usableVersionsOf(before))
      if (!(await hasRolledBack(this.#groupRefOf(version), signal, this.#log.link.timeoutMs))) intact.push(version);
    // A consumer that acquired a partition may have marked a version as behind and corrected its offsets meanwhile.
    const statuses = await this.#readStatuses(signal);
    return { ...statuses, ready: new Set(intact.filter((version) => statuses.ready.has(version))) };
  }

  #groupRefOf(version: number): GroupRef {
    return { log: this.#log, group: this.#groupNameOf(version), table: this.#table };
  }

  #requireUsable(statuses: VersionStatuses, version: number): VersionStatuses {
    if (!statuses.dropped.has(version)) return statuses;
    const problem = `version ${version} of the projection ${this.name} was dropped`;
    throw new QuorateError('conflict', `${problem}; to build it again, give it a new version number`);
  }

  /** The name of the consumer group that builds a version. @throws InvalidOptionError */
  #groupNameOf(version: number): string {
    return `${this.name}-v${checkNumber('version', version, { min: 1, max: 999_999 })}`;
  }
}

function projectorStatusOf(consumer: Consumer, otherProblems: readonly (string | null)[]): ProjectorStatus {
  const { state, running, handled, retried, problems } = consumer.status();
  const all = state === 'closed' ? [] : [...otherProblems, ...problems, ...consumer.describeFailingRecords()];
  return { state, running, handled, retried, problems: [...new Set(all)].filter((problem) => problem !== null) };
}
