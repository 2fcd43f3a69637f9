import type { Cancel } from '../../../base/core/clock.js';
import { QuorateError, type Outcome } from '../../../base/core/errors.js';
import { waitAtMost } from '../../../base/waiting/index.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import { isLockTimeout } from '../../../io/sql/errors.js';
import { afterCommit } from '../../../io/sql/statements.js';
import type * as Seam from '../engine.js';
import { MAX_BATCH } from '../engine.js';
import { Access, type Connections } from '../../../io/sql/access.js';
import { add } from './add.js';
import { remove, retry, settle, sweep, tidy, type Changed } from './changes.js';
import { hasLimits, look, reclaim, start, waitOf } from './claim.js';
import { claimInPostgres, settleInPostgres } from './postgres.js';
import * as reads from './reads.js';
import { JOB, jobOf, type Entry } from './rows.js';
import { sql, textOrNull } from '../../../io/sql/template.js';
import { Session } from './session.js';
import { RUNNING, schemaOf, stateOf, within } from './tables.js';
import { Wakes } from '../../../io/sql/wakes.js';

/** How long `close` waits for work in the background. */
const CLOSE_MS = 1000;

type Work<Result> = (session: Session) => Promise<Result>;

/** The answer of a method of the seam. */
type Answer<Method extends Exclude<keyof Seam.JobEngine, 'name' | 'caps'>> = ReturnType<
  Required<Seam.JobEngine>[Method]
>;

/** Queues in the tables of a {@link Database}. */
export class SqlEngine implements Seam.JobEngine {
  readonly name: string;
  readonly caps: Seam.JobCapabilities;
  readonly access: Access<Session>;
  readonly #connections: Connections;
  readonly #isPostgres: boolean;
  readonly #wakes: Wakes;
  /** The queues that are being tidied in the background. */
  readonly #tidying = new Map<string, Promise<unknown>>();
  /** How many unfinished jobs queues had when they were last tidied. */
  readonly #sizes = new Map<string, number>();
  #closing: Promise<void> | undefined;

  constructor(connections: Connections, prefix: string) {
    const { database, listen } = connections;
    const { dialect } = database;
    this.name = dialect;
    this.caps = { wakes: listen !== undefined, transactions: true, exactMaxJobs: dialect === 'sqlite' };
    this.access = new Access(connections, {
      what: 'jobs',
      schema: schemaOf(dialect, prefix),
      lastTable: `${prefix}_jobs`,
      sessionOf: (query, qualifier) => new Session(dialect, prefix, query, qualifier),
    });
    this.#connections = connections;
    this.#isPostgres = dialect === 'postgres';
    this.#wakes = new Wakes(connections, prefix);
  }

  async add(jobs: readonly Seam.NewJob[], options: Parameters<Seam.JobEngine['add']>[1] = {}): Answer<'add'> {
    const { signal, query, givesWay = false } = options;
    if (query === undefined) {
      const isOneStatement = this.#isPostgres && jobs.every(({ children }) => children === null);
      const added = await this.access[isOneStatement ? 'alone' : 'transaction'](signal, (session) =>
        this.#adding(jobs)(session).catch((error: unknown) => {
          if (!givesWay || !isLockTimeout(error)) throw error;
          throw new QuorateError('conflict', 'an open transaction is adding a job with the same id'); // with its cause it would be repeated
        }),
      );
      this.#wakeFor(jobs);
      return added;
    }
    const added = await this.access.within(query, signal, this.#adding(jobs, true));
    afterCommit(query, () => this.#wakeFor(jobs));
    return added;
  }

  #adding(jobs: readonly Seam.NewJob[], isForeign = false): Work<readonly boolean[]> {
    const onUntidy = (queue: string): void => this.#tidyLater(queue);
    return (session) => add(session, jobs, { isForeign, lastSizes: this.#sizes, onUntidy });
  }

  /** The statement that adds has told the other processes. */
  #wakeFor(jobs: readonly Seam.NewJob[]): void {
    const queuesOf = ({ queue, children }: Seam.NewJob): string[] => [
      queue,
      ...(children?.jobs.flatMap(queuesOf) ?? []),
    ];
    for (const queue of new Set(jobs.flatMap(queuesOf))) this.#wakes.wake(`ready ${queue}`);
  }

  async claim(queue: string, claim: Seam.Claim, { signal }: CallOptions = {}): Answer<'claim'> {
    const { access } = this;
    const own = claim.isRepeat ? await access.transaction(signal, (session) => reclaim(session, queue, claim)) : [];
    if (own.length > 0) return { jobs: await this.#claimed(queue, claim, own, false), nextInMs: 0 };
    if (this.#isPostgres && !hasLimits(claim.limits)) {
      const claimed = await access.alone(signal, (session) => claimInPostgres(session, queue, claim));
      if (claimed !== undefined) return claimed;
    } else {
      // Most claims of an idle worker end here, without a lock.
      const waitMs = waitOf(await access.read(signal, (session) => look(session, queue, claim.limits)), claim.limits);
      if (waitMs > 0) return { jobs: [], nextInMs: waitMs === Infinity ? null : waitMs };
    }
    const { entries, nextInMs } = await access.transaction(signal, (session) => start(session, queue, claim));
    return { jobs: await this.#claimed(queue, claim, entries, true), nextInMs };
  }

  /** Reads jobs after the commit: a server that waits for a frozen process to take a large answer would keep its locks. */
  async #claimed(
    queue: string,
    claim: Seam.Claim,
    entries: readonly Entry[],
    isFirst: boolean,
  ): Promise<Seam.Claimed['jobs']> {
    if (entries.length === 0) return [];
    const lost = new Set(entries.filter(({ stage }) => isFirst && stage === RUNNING).map(({ seq }) => seq));
    const rows = await this.access.read(undefined, (session) => session.reread(entries, sql`${JOB}, claim`), 'unknown');
    return rows
      .filter((row) => textOrNull(row['claim']) === claim.id)
      .map((row) => ({ ...jobOf(queue, row), wasLost: lost.has(Number(row['seq'])) }));
  }

  async settle(queue: string, settlements: readonly Seam.Settlement[], { signal }: CallOptions = {}): Answer<'settle'> {
    const held = this.#isPostgres
      ? await this.access.alone(signal, (session) => settleInPostgres(session, queue, settlements))
      : new Set<string>();
    const rest = settlements.filter(({ id }) => !held.has(id));
    if (rest.length > 0 || !this.#isPostgres) {
      const answers = await this.#change(
        signal,
        (session) => settle(session, queue, rest),
        held.size > 0 ? 'unknown' : 'failed',
      );
      for (const [at, { id }] of rest.entries()) if (answers[at]) held.add(id);
    }
    if (settlements.some(({ type }) => type !== 'renew')) this.#wakes.announce(`ready ${queue}`, `finished ${queue}`);
    return settlements.map(({ id }) => held.has(id));
  }

  async retry(queue: string, ids: readonly string[], { signal }: CallOptions = {}): Answer<'retry'> {
    const answers = await this.#change(signal, (session) => retry(session, queue, ids));
    this.#wakes.announce(`ready ${queue}`);
    return answers;
  }

  async remove(queue: string, ids: readonly string[], { signal }: CallOptions = {}): Answer<'remove'> {
    const answers = await this.#change(signal, (session) => remove(session, queue, ids));
    this.#wakes.announce(`ready ${queue}`, `finished ${queue}`);
    return answers;
  }

  async #change(signal: AbortSignal | undefined, work: Work<Changed>, ifLost?: Outcome): Promise<readonly boolean[]> {
    const { answers, parentQueues } = await this.access.transaction(signal, work, ifLost);
    for (const queue of parentQueues) {
      await this.#tidy(queue);
      this.#wakes.announce(`ready ${queue}`);
    }
    return answers;
  }

  async sweep(
    queue: string,
    rule: Parameters<Seam.JobEngine['sweep']>[1],
    { signal }: CallOptions = {},
  ): Answer<'sweep'> {
    await this.access.transaction(signal, (session) => tidy(session, queue));
    return this.access.transaction(signal, (session) => sweep(session, queue, rule));
  }

  /** Does early what claims and sweeps would do. It is for them to report a failure. */
  #tidy(queue: string): Promise<number | undefined> {
    return this.access.transaction(undefined, (session) => tidy(session, queue)).catch(() => undefined);
  }

  #tidyLater(queue: string): void {
    if (this.#tidying.has(queue)) return;
    const tidying = this.#tidy(queue).then((size) => {
      this.#tidying.delete(queue);
      if (size === undefined) return;
      this.#sizes.delete(queue);
      if (this.#sizes.set(queue, size).size > MAX_BATCH) this.#sizes.delete(this.#sizes.keys().next().value!);
    });
    this.#tidying.set(queue, tidying);
  }

  get(queue: string, id: string, { signal }: CallOptions = {}): Answer<'get'> {
    return this.access.read(signal, (session) => reads.get(session, queue, id));
  }

  async states(queue: string, ids: readonly string[], { signal }: CallOptions = {}): Answer<'states'> {
    const paths = ids.map((id) => within(queue, id));
    const found = await this.access.read(signal, (session) => session.find(paths));
    return paths.map((path) => (found.has(path) ? stateOf(found.get(path)!.stage) : null));
  }

  list(queue: string, page: Parameters<Seam.JobEngine['list']>[1], { signal }: CallOptions = {}): Answer<'list'> {
    return this.access.read(signal, (session) => reads.list(session, queue, page));
  }

  childOutcomes(queue: string, id: string, from: number, { signal }: CallOptions = {}): Answer<'childOutcomes'> {
    return this.access.read(signal, (session) => reads.childOutcomes(session, queue, id, from));
  }

  async counts(queue: string, { signal }: CallOptions = {}): Answer<'counts'> {
    if ((await this.access.read(signal, (session) => look(session, queue, {}))).hasNotes) await this.#tidy(queue);
    return this.access.read(signal, (session) => reads.counts(session, queue));
  }

  queues({ signal }: CallOptions = {}): Answer<'queues'> {
    return this.access.read(signal, reads.queues);
  }

  async setPaused(queue: string, isPaused: boolean, { signal }: CallOptions = {}): Answer<'setPaused'> {
    await this.access.transaction(signal, (session) =>
      session.upsert('queues', 'queue', 'paused', [{ queue, paused: Number(isPaused) }]),
    );
    this.#wakes.announce(`ready ${queue}`);
  }

  schedules(queue: string, name: string | null, { signal }: CallOptions = {}): Answer<'schedules'> {
    return this.access.read(signal, (session) => reads.schedules(session, queue, name));
  }

  async changeSchedule(
    queue: string,
    change: Seam.ScheduleChange,
    { signal }: CallOptions = {},
  ): Answer<'changeSchedule'> {
    const { name, expected, text, jobs } = change;
    const isChanged = await this.access.transaction(signal, async (session) => {
      await session.lockQueue(queue, 'wait');
      if (((await reads.schedules(session, queue, name)).schedules[0]?.text ?? null) !== expected) return false;
      if (text === null) await session.delete('schedules', 'queue', [queue], sql`AND name = ${name}`);
      else await session.upsert('schedules', 'queue, name', 'body', [{ queue, name, body: text }]);
      await this.#adding(jobs)(session);
      return true;
    });
    if (isChanged) this.#wakeFor(jobs);
    return isChanged;
  }

  watch(queue: string, topic: 'ready' | 'finished', wake: () => void): Cancel {
    return this.#closing === undefined ? this.#wakes.watch(`${topic} ${queue}`, wake) : () => {};
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const { database, close } = this.#connections;
    this.access.close();
    await waitAtMost(
      { clock: database.clock, timeoutMs: CLOSE_MS },
      Promise.all([this.#wakes.close(), ...this.#tidying.values()]),
    );
    await close?.();
  }
}
