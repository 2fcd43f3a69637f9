/**
 * The job engine for SQL databases. It wraps each operation in a transaction or a single statement, and notifies
 * waiting workers afterwards. Writers append bookkeeping rows to avoid lock contention, and compaction merges or
 * consumes those rows.
 */
import type { Cancel } from '../../../core/clock.ts';
import { QuorateError } from '../../../core/errors.ts';
import { waitAtMost, withTimeout, Lifetime } from '../../../core/waiting/index.ts';
import { isLockTimeout } from '../../../engines/sql/errors.ts';
import type { DriverQuery } from '../../../engines/sql/query.ts';
import type { Locking } from '../../../engines/sql/session.ts';
import { afterCommit, statementsOf } from '../../../engines/sql/statements.ts';
import { TableAccess, type Connections } from '../../../engines/sql/table-access.ts';
import { WakeNotifier } from '../../../engines/sql/wake-notifier.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import type { EngineResult, HeldJob, InternalEngine, Page } from '../engine-parts.ts';
import type * as Engine from '../engine.ts';
import { add } from './add.ts';
import { BoundedCache } from './bounded-cache.ts';
import { cancel, complete, deleteIfDone, remove, retry, runNow, type ChangeResult } from './changes.ts';
import { hasLimits, readSummary } from './claim.ts';
import { Exchanger, type RunChange } from './exchanger.ts';
import { completionStates, stillRunning } from './held.ts';
import { planSweep, sweep, compactQueue, type SweepRule } from './maintenance.ts';
import { requestMerges, withMergeRule } from './merge.ts';
import { notifyOnCommit } from './postgres.ts';
import * as reads from './reads.ts';
import type { JobEntry } from './rows.ts';
import * as schedules from './schedules.ts';
import { JobSession } from './session.ts';
import { SizeEstimates } from './sizes.ts';
import { schemaOf, stateOf, qualify } from './tables.ts';
import { advanceSerials } from './tokens.ts';
import { upsert } from './upsert.ts';

/** How long `add` and `close` wait for work in the background. */
const BACKGROUND_MS = 1000;

/**
 * An add with at least this many distinct keys immediately unblocks the first job of each key. Claims normally do that,
 * and so many keys would slow them down.
 */
const MANY_KEYS = 100;

/** Ignores the failure of an opportunistic compaction. Sweeps compact too, and report their failures. */
const ignore = (): void => {};

type Work<Result> = (session: JobSession) => Promise<Result>;

/** Queues in the tables of a {@link Database}. */
export class SqlEngine implements InternalEngine {
  readonly name: string;
  readonly caps: Engine.JobCapabilities;
  readonly access: TableAccess<JobSession>;
  readonly #connections: Connections;
  readonly #isPostgres: boolean;
  readonly #notifier: WakeNotifier;
  readonly #exchanger: Exchanger;
  /** The background compactions in flight, by queue. */
  readonly #compactions = new Map<string, Promise<unknown>>();
  /** The number of unfinished jobs in each queue at its last compaction. */
  readonly #sizes = new BoundedCache<number>();
  readonly #estimates: SizeEstimates;
  readonly #lifetime = new Lifetime('the engine');
  /** Whether a transaction that other code began on SQLite's handle has ended jobs, and may still be open. */
  #mayReadUncommitted = false;

  constructor(connections: Connections, prefix: string, pollMs?: number) {
    const { database, listen } = connections;
    const { dialect } = database;
    this.name = dialect;
    this.caps = {
      wakes: listen !== undefined,
      transactions: true,
      exactMaxJobs: dialect === 'sqlite',
      keyTokens: true,
      roundTrips: true,
      maxDelay: true,
      takesHistory: true,
    };
    this.access = new TableAccess(connections, {
      what: 'jobs',
      schema: schemaOf(dialect, prefix),
      lastTable: `${prefix}_jobs`,
      sessionOf: (query, qualifier) => new JobSession(dialect, prefix, query, qualifier),
    });
    this.#connections = connections;
    this.#isPostgres = dialect === 'postgres';
    this.#notifier = new WakeNotifier(connections, prefix, pollMs);
    this.#estimates = new SizeEstimates(database.clock);
    this.#exchanger = new Exchanger(this.access, this.#runChange);
  }

  async add(jobs: readonly Engine.NewJob[], options: Parameters<Engine.JobEngine['add']>[1] = {}): EngineResult<'add'> {
    const { signal, query, givesWay: failsOnLock = false } = options;
    if (query === undefined) {
      const isOneStatement = this.#isPostgres && jobs.every(({ children }) => children === null);
      const added = await this.access[isOneStatement ? 'autocommit' : 'transaction'](signal, (session) =>
        this.#addOperation(jobs)(session).catch((error: unknown) => {
          if (!failsOnLock || !isLockTimeout(error)) throw error;
          // The error has no `cause`, because a lock timeout as its cause would trigger a retry.
          throw new QuorateError('conflict', 'an open transaction is adding a job with the same id');
        }),
      );
      if (new Set(jobs.map(({ key }) => key)).size >= MANY_KEYS) {
        const { clock } = this.access.database;
        await waitAtMost({ clock, timeoutMs: BACKGROUND_MS }, this.#compactOnce(jobs[0]!.queue));
      }
      this.#wakeLocalWorkers(jobs);
      return added;
    }
    const added = await this.#inUserTransaction(query, signal, this.#addOperation(jobs));
    afterCommit(query, () => this.#wakeLocalWorkers(jobs));
    return added;
  }

  #addOperation(jobs: readonly Engine.NewJob[]): Work<readonly boolean[]> {
    const onNeedsCompaction = (queue: string): void => void this.#compactOnce(queue);
    const context = { estimates: this.#estimates, lastSizes: this.#sizes, onNeedsCompaction };
    return (session) => add(session, jobs, { ...context, inUserTransaction: session.inUserTransaction });
  }

  /** Wakes the local workers. The insert statement has already notified other processes. */
  #wakeLocalWorkers(jobs: readonly Engine.NewJob[]): void {
    const queuesOf = ({ queue, children }: Engine.NewJob): string[] => [
      queue,
      ...(children?.jobs.flatMap(queuesOf) ?? []),
    ];
    for (const queue of new Set(jobs.flatMap(queuesOf))) this.#notifier.wake(`ready ${queue}`);
  }

  async upsert(
    queue: string,
    jobs: readonly Engine.UpsertedJob[],
    { signal }: CallOptions = {},
  ): EngineResult<'upsert'> {
    const answers = await this.access.transaction(signal, async (session) => {
      const { ids, additions } = await upsert(session, queue, jobs);
      await this.#addOperation(additions)(session);
      return ids;
    });
    this.#notifier.announce(`ready ${queue}`);
    return answers;
  }

  async upsertIn(
    query: DriverQuery,
    jobs: readonly Engine.UpsertedJob[],
    { signal }: CallOptions = {},
  ): EngineResult<'add'> {
    const added = await this.#inUserTransaction(query, signal, async (session) => {
      const answers = await this.#addOperation(jobs.map(withMergeRule))(session);
      await requestMerges(session, jobs);
      return answers;
    });
    afterCommit(query, () => this.#wakeLocalWorkers(jobs));
    return added;
  }

  cancelIn(
    query: DriverQuery,
    queue: string,
    ids: readonly string[],
    mode: Engine.CancelMode,
    { signal }: CallOptions = {},
  ): EngineResult<'cancelIn'> {
    const messages = [`ready ${queue}`, `finished ${queue}`, `cancelled ${queue}`];
    return this.#changeIn(query, signal, messages, (session) => cancel(session, queue, ids, mode));
  }

  async completeIn(
    query: DriverQuery,
    queue: string,
    settlement: Engine.Settlement,
    { signal }: CallOptions = {},
  ): EngineResult<'completeIn'> {
    const messages = [`ready ${queue}`, `finished ${queue}`];
    return (await this.#changeIn(query, signal, messages, (session) => complete(session, queue, settlement)))[0]!;
  }

  async freeIdsIn(
    query: DriverQuery,
    queue: string,
    ids: readonly string[],
    minAgeMs: number,
    { signal }: CallOptions = {},
  ): EngineResult<'freeIdsIn'> {
    const paths = ids.map((id) => qualify(queue, id));
    await this.#inUserTransaction(query, signal, (session) => deleteIfDone(session, paths, minAgeMs));
  }

  #inUserTransaction<Result>(query: DriverQuery, signal: AbortSignal | undefined, work: Work<Result>): Promise<Result> {
    return this.access.inUserTransaction(query, signal, (session) => {
      session.inUserTransaction = true;
      if (session.hasOldSnapshot) session.findCommitted = (paths) => this.#findCommitted(paths);
      return work(session);
    });
  }

  #findCommitted(paths: readonly string[]): Promise<ReadonlyMap<string, JobEntry>> {
    const limit = { clock: this.access.database.clock, timeoutMs: BACKGROUND_MS, what: this.name };
    const find = (signal: AbortSignal) => this.access.read(signal, (session) => session.find(paths));
    return withTimeout(limit, find).catch(() => new Map<string, JobEntry>());
  }

  /** Ends jobs in the user's transaction. Its commit announces `messages`, and wakes the workers of their parents. */
  #changeIn<Answer>(
    query: DriverQuery,
    signal: AbortSignal | undefined,
    messages: readonly string[],
    work: Work<ChangeResult<Answer>>,
  ): Promise<readonly Answer[]> {
    return this.#inUserTransaction(query, signal, async (session) => {
      this.#mayReadUncommitted ||= session.dialect === 'sqlite' && statementsOf(query) === undefined;
      const { answers, parentQueues } = await work(session);
      const all = [...messages, ...Array.from(parentQueues, (queue) => `ready ${queue}`)];
      if (statementsOf(query) !== undefined) afterCommit(query, () => this.#notifier.announce(...all));
      else if (this.#isPostgres) await notifyOnCommit(session, all);
      return answers;
    });
  }

  completionStates(
    queue: string,
    jobs: readonly HeldJob[],
    { signal }: CallOptions = {},
  ): EngineResult<'completionStates'> {
    const run = this.#isPostgres ? 'autocommit' : 'transaction';
    return this.access[run](signal, (session) => completionStates(session, queue, jobs));
  }

  stillRunning(queue: string, jobs: readonly HeldJob[], { signal }: CallOptions = {}): EngineResult<'stillRunning'> {
    return this.access.read(signal, (session) => stillRunning(session, queue, jobs));
  }

  claimsInParallel(limits: Engine.JobLimits): boolean {
    return this.#isPostgres && !hasLimits(limits);
  }

  async claim(queue: string, claim: Engine.Claim, options?: CallOptions): EngineResult<'claim'> {
    return (await this.exchange(queue, [], claim, options)).claimed!;
  }

  async settle(
    queue: string,
    settlements: readonly Engine.Settlement[],
    options?: CallOptions,
  ): EngineResult<'settle'> {
    return (await this.exchange(queue, settlements, null, options)).answers.map(Boolean);
  }

  async exchange(
    queue: string,
    settlements: readonly Engine.Settlement[],
    claim: Engine.Claim | null,
    { signal }: CallOptions = {},
  ): EngineResult<'exchange'> {
    const { answers, claimOutcome } = await this.#exchanger.exchange({ queue, signal }, settlements, claim);
    const finalSettlements = settlements.filter(({ type }) => type !== 'renew');
    // Wake no other worker if this claim has taken all the jobs that the settlements unblocked.
    const hasClaimedAll = claim !== null && (!hasLimits(claim.limits) || claimOutcome!.claimed.nextInMs === null);
    const leavesWork =
      claimOutcome?.leavesWork === true || finalSettlements.some(({ type }) => type === 'retry' || !hasClaimedAll);
    if (leavesWork) this.#notifier.announce(`ready ${queue}`);
    if (finalSettlements.length > 0) this.#notifier.announce(`finished ${queue}`);
    return { answers, claimed: claimOutcome?.claimed ?? null };
  }

  async retry(queue: string, ids: readonly string[], { signal }: CallOptions = {}): EngineResult<'retry'> {
    const answers = await this.#runChange(signal, (session) => retry(session, queue, ids));
    this.#notifier.announce(`ready ${queue}`);
    return answers;
  }

  async runNow(queue: string, ids: readonly string[], { signal }: CallOptions = {}): EngineResult<'runNow'> {
    const answers = await this.#runChange(signal, (session) => runNow(session, queue, ids));
    this.#notifier.announce(`ready ${queue}`);
    return answers;
  }

  async remove(queue: string, ids: readonly string[], { signal }: CallOptions = {}): EngineResult<'remove'> {
    const answers = await this.#runChange(signal, (session) => remove(session, queue, ids));
    this.#notifier.announce(`ready ${queue}`, `finished ${queue}`, `cancelled ${queue}`);
    return answers;
  }

  async cancel(
    queue: string,
    ids: readonly string[],
    mode: Engine.CancelMode,
    { signal }: CallOptions = {},
  ): EngineResult<'cancel'> {
    const answers = await this.#runChange(signal, (session) => cancel(session, queue, ids, mode));
    this.#notifier.announce(`ready ${queue}`, `finished ${queue}`, `cancelled ${queue}`);
    return answers;
  }

  readonly #runChange: RunChange = async (signal, work, outcomeIfLost) => {
    const { answers, parentQueues } = await this.access.transaction(signal, work, outcomeIfLost);
    for (const queue of parentQueues) {
      await this.#compact(queue, 'skip', signal).catch(ignore);
      this.#notifier.announce(`ready ${queue}`);
    }
    return answers;
  };

  async sweep(
    queue: string,
    rule: SweepRule,
    { signal, onCancelled }: Parameters<Engine.JobEngine['sweep']>[2] = {},
  ): EngineResult<'sweep'> {
    const { needsCompaction, isOld } = await this.access.read(signal, (session) => planSweep(session, queue, rule));
    if (needsCompaction) await this.#compact(queue, 'wait', signal);
    if (isOld === undefined) return 0;
    const { removed, cancelled } = await this.access[this.#isPostgres ? 'autocommit' : 'transaction'](
      signal,
      (session) => sweep(session, queue, rule, isOld),
    );
    onCancelled?.(cancelled);
    return removed;
  }

  async #compact(queue: string, locking: Locking, signal?: AbortSignal): Promise<void> {
    const result = await this.access.transaction(signal, (session) => compactQueue(session, queue, locking));
    if (result === undefined) return;
    this.#sizes.set(queue, result.size);
    if (result.hasUnblocked) this.#notifier.announce(`ready ${queue}`);
  }

  /** Compacts a queue in the background, unless a compaction is already in flight. */
  #compactOnce(queue: string): Promise<unknown> {
    const compaction =
      this.#compactions.get(queue) ??
      this.#compact(queue, 'wait')
        .catch(ignore)
        .then(() => this.#compactions.delete(queue));
    this.#compactions.set(queue, compaction);
    return compaction;
  }

  get(queue: string, id: string, { signal }: CallOptions = {}): EngineResult<'get'> {
    return this.access.read(signal, (session) => reads.get(session, queue, id));
  }

  async states(queue: string, ids: readonly string[], { signal }: CallOptions = {}): EngineResult<'states'> {
    const paths = ids.map((id) => qualify(queue, id));
    let found = await this.access.read(signal, (session) => session.find(paths));
    // Unlike a read, a transaction cannot begin inside another one.
    if (this.#mayReadUncommitted)
      found = await this.access.transaction(signal, (session) => {
        this.#mayReadUncommitted = false;
        return session.find(paths);
      });
    return paths.map((path) => (found.has(path) ? stateOf(found.get(path)!.stage) : null));
  }

  list(queue: string, page: Page<'list'>, { signal }: CallOptions = {}): EngineResult<'list'> {
    return this.access.read(signal, (session) => reads.list(session, queue, page));
  }

  /** @internal */
  browse(queue: string, page: Page<'browse'>, { signal }: CallOptions = {}): EngineResult<'browse'> {
    return this.access.read(signal, (session) => reads.browse(session, queue, page));
  }

  /** @internal */
  holds(queue: string, { signal }: CallOptions = {}): EngineResult<'holds'> {
    return this.access.read(signal, (session) => reads.holds(session, queue));
  }

  listKey(queue: string, page: Page<'listKey'>, { signal }: CallOptions = {}): EngineResult<'listKey'> {
    return this.access.read(signal, (session) => reads.listKey(session, queue, page));
  }

  childOutcomes(queue: string, id: string, from: number, { signal }: CallOptions = {}): EngineResult<'childOutcomes'> {
    return this.access.read(signal, (session) => reads.childOutcomes(session, queue, id, from));
  }

  async counts(
    queue: string,
    { signal, keyConcurrency }: Parameters<Engine.JobEngine['counts']>[1] = {},
  ): EngineResult<'counts'> {
    if ((await this.access.read(signal, (session) => readSummary(session, queue, {}))).hasWakeups)
      await this.#compact(queue, 'skip', signal).catch(ignore);
    return this.access.read(signal, (session) => reads.counts(session, queue, keyConcurrency));
  }

  stalls(queue: string, { signal }: CallOptions = {}): EngineResult<'stalls'> {
    return this.access.read(signal, (session) => reads.stalls(session, queue));
  }

  queues({ signal }: CallOptions = {}): EngineResult<'queues'> {
    return this.access.read(signal, reads.queues);
  }

  raiseTokens(floor: number, { signal }: CallOptions = {}): EngineResult<'raiseTokens'> {
    return this.access.transaction(signal, (session) => advanceSerials(session, floor));
  }

  async setPaused(queue: string, isPaused: boolean, { signal }: CallOptions = {}): EngineResult<'setPaused'> {
    await this.access.transaction(signal, (session) =>
      session.upsert('queues', 'queue', 'paused', [{ queue, paused: Number(isPaused) }]),
    );
    this.#notifier.announce(`ready ${queue}`);
  }

  schedules(queue: string, name: string | null, { signal }: CallOptions = {}): EngineResult<'schedules'> {
    return this.access.read(signal, (session) => schedules.read(session, queue, name));
  }

  listSchedules(
    queue: string,
    page: Page<'listSchedules'>,
    { signal }: CallOptions = {},
  ): EngineResult<'listSchedules'> {
    return this.access.read(signal, (session) => schedules.list(session, queue, page.after, page.limit));
  }

  dueSchedules(queue: string, limit: number, { signal }: CallOptions = {}): EngineResult<'dueSchedules'> {
    return this.access.read(signal, (session) => schedules.due(session, queue, limit));
  }

  async changeSchedule(
    queue: string,
    change: Engine.ScheduleChange,
    { signal }: CallOptions = {},
  ): EngineResult<'changeSchedule'> {
    const isChanged = await this.access.transaction(signal, async (session) => {
      if (!(await schedules.change(session, queue, change))) return false;
      await this.#addOperation(change.jobs)(session);
      return true;
    });
    if (!isChanged) return false;
    this.#wakeLocalWorkers(change.jobs);
    if (change.dueAt !== undefined) this.#notifier.announce(`schedules ${queue}`);
    return true;
  }

  watch(queue: string, topic: string, wake: () => void): Cancel {
    return !this.#lifetime.isClosed ? this.#notifier.watch(`${topic} ${queue}`, wake) : () => {};
  }

  watchControl(queue: string, topic: 'cancelled' | 'schedules', wake: () => void): Cancel {
    return this.watch(queue, topic, wake);
  }

  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  async #close(): Promise<void> {
    const { database, close } = this.#connections;
    this.access.close();
    await waitAtMost(
      { clock: database.clock, timeoutMs: BACKGROUND_MS },
      Promise.all([this.#notifier.close(), ...this.#compactions.values()]),
    );
    await close?.();
  }
}
