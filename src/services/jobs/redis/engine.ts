import type { Cancel } from '../../../core/clock.ts';
import { QuorateError } from '../../../core/errors.ts';
import { exponentialMs } from '../../../core/waiting/index.ts';
import type { RedisClient } from '../../../engines/redis/connection.ts';
import { rawMessageOf } from '../../../engines/redis/errors.ts';
import { ScriptClient, type ScriptArgument, type ScriptSettings } from '../../../engines/redis/script-client.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import type { EngineResult, Page } from '../engine-parts.ts';
import type * as Engine from '../engine.ts';
import { queueFull } from '../engine.ts';
import { KEYS } from './layout.ts';
import { SCRIPT } from './script.ts';

type NullableString = string | null;
/** A Lua boolean as Redis returns it: `1` for true, `null` for false. */
type Flag = 1 | null;

/** A job as the script's `row_of` returns it. */
type Row = readonly [
  id: string,
  key: NullableString,
  priority: number,
  state: Engine.JobState,
  attempts: number,
  token: number,
  children: number,
  addedAt: number,
  runAt: number | null,
  finishedAt: number | null,
  wasLost: number,
  input: string,
  meta: string,
  progress: NullableString,
  checkpoint: NullableString,
  outcome: NullableString,
  cancelled: Engine.CancelMode | null,
  isChild?: 1,
];

type ScheduleRow = readonly [name: string, text: string];

/** How many done jobs are evicted at first when Redis is out of memory. The number doubles up to `MAX_EVICTIONS`. */
const INITIAL_EVICTIONS = 8;
const MAX_EVICTIONS = 256;

/** The job engine for Redis. `layout.ts` describes the stored format. */
export class RedisJobEngine implements Engine.JobEngine {
  readonly name = 'Redis';
  readonly caps = {
    wakes: true,
    transactions: false,
    exactMaxJobs: true,
    keyTokens: true,
    roundTrips: true,
    maxDelay: true,
    takesHistory: true,
  };
  readonly #keys: readonly string[];
  readonly #client: ScriptClient;

  constructor(Redis: RedisClient, settings: ScriptSettings) {
    this.#keys = KEYS.map((key) => settings.prefix + key);
    this.#client = new ScriptClient(Redis, settings, SCRIPT, this.#keys);
  }

  /** Checks the connection with a first request, and lists the server settings that could lose jobs. */
  async findRisks(): Promise<readonly string[]> {
    await this.states('', []);
    return this.#client.findDataLossRisks('jobs');
  }

  /** Adds jobs. Jobs with a `history` are being migrated from another engine, and keep their state and attempts. */
  add(jobs: readonly Engine.NewJob[], options?: CallOptions): Promise<readonly boolean[]> {
    const add = (args: ScriptArgument[]) =>
      this.#client.unlessEvicting('jobs', options?.signal, () => this.#runForFlags(options, args));
    if (jobs[0]?.history === undefined) return add(appendJobs(['add'], jobs));
    const args = jobs.flatMap((job) => {
      const { state, attempts, token, finishedAt, holdsKey, progress, checkpoint, outcome } = job.history!;
      return [
        ...appendJobs([state], [job]),
        attempts,
        token,
        finishedAt,
        Number(holdsKey),
        progress,
        checkpoint,
        outcome,
      ];
    });
    return add(['add_moved', ...args]);
  }

  upsert(_queue: string, jobs: readonly Engine.UpsertedJob[], options?: CallOptions): Promise<readonly string[]> {
    const args = jobs.flatMap((job) =>
      appendJobs(job.ifWaiting === 'keep' ? ['keep'] : ['replace', job.maxDelayMs], [job]),
    );
    return this.#client.unlessEvicting('jobs', options?.signal, () => this.#run(options, ['upsert', ...args]));
  }

  async claim(queue: string, claim: Engine.Claim, options?: CallOptions): Promise<Engine.Claimed> {
    return (await this.exchange(queue, [], claim, options)).claimed!;
  }

  async settle(
    queue: string,
    settlements: readonly Engine.Settlement[],
    options?: CallOptions,
  ): Promise<readonly boolean[]> {
    return (await this.exchange(queue, settlements, null, options)).answers.map(Boolean);
  }

  async exchange(
    queue: string,
    settlements: readonly Engine.Settlement[],
    claim: Engine.Claim | null,
    options?: CallOptions,
  ): Promise<Engine.Exchanged> {
    type Reply = [(Flag | Engine.CancelMode)[], [Row[], number | null] | null];
    const args: ScriptArgument[] = ['exchange', queue, settlements.length];
    for (const settlement of settlements) args.push(...argumentsOfSettlement(settlement));
    if (claim !== null) args.push(...argumentsOfClaim(claim));
    const [answers, claimed] = await this.#run<Reply>(options, args);
    return { answers: answers.map(answerOf), claimed: claimed && claimedOf(queue, ...claimed) };
  }

  async get(queue: string, id: string, options?: CallOptions): Promise<Engine.StoredJob | null> {
    const row = await this.#run<Row | null>(options, ['get', queue, id]);
    return row && jobOf(queue, row);
  }

  states(queue: string, ids: readonly string[], options?: CallOptions): Promise<readonly (Engine.JobState | null)[]> {
    return this.#run(options, ['states', queue, ...ids]);
  }

  async list(
    queue: string,
    { state, after, limit }: Page<'list'>,
    options?: CallOptions,
  ): Promise<Engine.JobPage<Engine.StoredJob>> {
    const [rows, next] = await this.#run<[Row[], NullableString]>(options, ['list', queue, state, after, limit]);
    return { jobs: rows.map((row) => jobOf(queue, row)), next };
  }

  async browse(queue: string, { state, after, limit }: Page<'browse'>, options?: CallOptions): EngineResult<'browse'> {
    if (state !== 'delayed') return this.list(queue, { state, after, limit }, options);
    const [rows, next] = await this.#run<[Row[], NullableString]>(options, ['list_delayed', queue, after, limit]);
    return { jobs: rows.map((row) => jobOf(queue, row)), next };
  }

  async listKey(queue: string, { key, after, limit }: Page<'listKey'>, options?: CallOptions): EngineResult<'listKey'> {
    const args = ['list_key', queue, key, after, limit];
    const [started, rows, next] = await this.#run<[number, Row[], NullableString]>(options, args);
    return { jobs: rows.map((row) => jobOf(queue, row)), next, started };
  }

  async childOutcomes(queue: string, id: string, from: number, options?: CallOptions): Promise<Engine.ChildOutcome[]> {
    const found = await this.#run<[Engine.ChildOutcome['state'], NullableString][]>(options, [
      'child_outcomes',
      queue,
      id,
      from,
    ]);
    return found.map(([state, outcome]) => ({ state, outcome }));
  }

  async counts(queue: string, options?: Parameters<Engine.JobEngine['counts']>[1]): Promise<Engine.JobCounts> {
    type Counts = [number, number, number, number, number, number, number];
    const [waiting, running, done, dead, delayed, oldestMs, paused] = await this.#run<Counts>(options, [
      'counts',
      queue,
      options?.keyConcurrency ?? 1,
    ]);
    return { waiting, running, done, dead, delayed, oldestMs, isPaused: paused > 0 };
  }

  async stalls(queue: string, options?: CallOptions): Promise<Engine.JobStalls> {
    type Reply = [number, number | null, Flag, [string, number] | null];
    const [now, firstLeaseEndsAt, limited, job] = await this.#run<Reply>(options, ['stalls', queue]);
    return { now, firstLeaseEndsAt, isRateLimited: limited === 1, blocked: job && { key: job[0], dueAt: job[1] } };
  }

  queues(options?: CallOptions): Promise<readonly string[]> {
    return this.#run(options, ['queues']);
  }

  async raiseTokens(floor: number, options?: CallOptions): Promise<void> {
    await this.#run(options, ['raise_tokens', floor]);
  }

  async setPaused(queue: string, isPaused: boolean, options?: CallOptions): Promise<void> {
    await this.#run(options, ['set_paused', queue, Number(isPaused)]);
  }

  retry(queue: string, ids: readonly string[], options?: CallOptions): Promise<readonly boolean[]> {
    return this.#runForFlags(options, ['retry', queue, ...ids]);
  }

  runNow(queue: string, ids: readonly string[], options?: CallOptions): Promise<readonly boolean[]> {
    return this.#runForFlags(options, ['run_now', queue, ...ids]);
  }

  cancel(
    queue: string,
    ids: readonly string[],
    mode: Engine.CancelMode,
    options?: CallOptions,
  ): EngineResult<'cancel'> {
    return this.#runForFlags<'marked'>(options, ['cancel', queue, mode, ...ids]);
  }

  remove(queue: string, ids: readonly string[], options?: CallOptions): Promise<readonly boolean[]> {
    return this.#runForFlags(options, ['remove', queue, ...ids]);
  }

  async sweep(...[queue, rule, options]: Parameters<Engine.JobEngine['sweep']>): Promise<number> {
    const swept = await this.#run<number | [number, number]>(options, [
      'sweep',
      queue,
      rule.state,
      rule.maxAgeMs,
      rule.maxCount,
    ]);
    if (!Array.isArray(swept)) return swept;
    options?.onCancelled?.(swept[1]);
    return swept[0];
  }

  async schedules(queue: string, onlyName: NullableString, options?: CallOptions): EngineResult<'schedules'> {
    const [now, found] = await this.#run<[number, ScheduleRow[]]>(options, ['schedules', queue, onlyName]);
    return { now, schedules: found.map(scheduleOf) };
  }

  async listSchedules(
    queue: string,
    { after, limit }: Page<'listSchedules'>,
    options?: CallOptions,
  ): EngineResult<'listSchedules'> {
    const args = ['list_schedules', queue, after, limit];
    const [now, found, count] = await this.#run<[number, ScheduleRow[], number]>(options, args);
    return { now, schedules: found.map(scheduleOf), count };
  }

  async dueSchedules(queue: string, limit: number, options?: CallOptions): EngineResult<'dueSchedules'> {
    const args = ['due_schedules', queue, limit];
    const [now, found, nextAt] = await this.#run<[number, ScheduleRow[], number | null]>(options, args);
    return { now, schedules: found.map(scheduleOf), nextAt };
  }

  async changeSchedule(queue: string, change: Engine.ScheduleChange, options?: CallOptions): Promise<boolean> {
    const { name, expected, text, dueAt, jobs } = change;
    const args = appendJobs(['change_schedule', queue, name, expected, text, dueAt], jobs);
    const run = () => this.#run<Flag>(options, args);
    return (await (text === null ? run() : this.#client.unlessEvicting('jobs', options?.signal, run))) === 1;
  }

  watch(queue: string, topic: string, wake: () => void): Cancel {
    const expectedMessage = `${topic} ${queue}`;
    return this.#client.listen((message) => void ((message === null || message === expectedMessage) && wake()));
  }

  watchControl(queue: string, topic: string, wake: () => void): Cancel {
    return this.watch(queue, topic, wake);
  }

  async close(): Promise<void> {
    this.#client.close();
  }

  async #runForFlags<Status extends string = never>(
    options: CallOptions | undefined,
    args: readonly ScriptArgument[],
  ): Promise<readonly (boolean | NoInfer<Status>)[]> {
    return (await this.#run<(Flag | Status)[]>(options, args)).map(answerOf);
  }

  /**
   * Runs the script. While Redis is out of memory, evicts done jobs and retries. The first round evicts few jobs,
   * because one large job may free enough memory.
   */
  async #run<Reply>(options: CallOptions | undefined, args: readonly ScriptArgument[]): Promise<Reply> {
    for (let round = 0; ; round++) {
      try {
        return (await this.#client.run(args, options?.signal)) as Reply;
      } catch (error) {
        const reply = rawMessageOf(error);
        const evictArgs = ['make_room', exponentialMs(INITIAL_EVICTIONS, round, MAX_EVICTIONS)];
        const hasEvicted = reply.startsWith('OOM ') && (await this.#client.run(evictArgs, options?.signal)) === 1;
        if (!hasEvicted) throw toJobsError(reply, this.#keys) ?? error;
      }
    }
  }
}

/** Maps an error reply that is specific to the jobs script to a `QuorateError`. */
function toJobsError(reply: string, keys: readonly string[]): QuorateError | undefined {
  const [, maxJobs, queue] = /^QUEUEFULL (\d+) (\S+)/.exec(reply) ?? [];
  if (queue !== undefined) return queueFull(queue, Number(maxJobs));
  if (reply.startsWith('OOM '))
    return new QuorateError(
      'queue-full',
      'Redis has reached maxmemory and takes no more jobs; add workers, remove dead jobs, or raise maxmemory',
    );
  if (reply.startsWith('KEYSLOST ')) {
    const remedy = 'set maxmemory-policy noeviction, then restore a backup or delete the remaining keys';
    return new QuorateError('wrong-server', `Redis has evicted or lost some of the keys ${keys.join(' ')}; ${remedy}`);
  }
  if (!reply.startsWith('OTHERFORMAT ')) return undefined;
  return new QuorateError(
    'wrong-server',
    `the key ${keys[0]} in Redis has an unknown format; upgrade quorate, or choose another prefix`,
  );
}

/** Flattens jobs into script arguments and appends them to `args`. Each job is followed by its children. */
function appendJobs(args: ScriptArgument[], jobs: readonly Engine.NewJob[]): ScriptArgument[] {
  for (const { queue, id, key, priority, input, meta, delayMs, runAt, maxJobs, children } of jobs) {
    args.push(queue, id, key, priority, input, meta, delayMs, runAt, maxJobs);
    args.push(children?.group, children?.jobs.length ?? 0);
    if (children !== null) appendJobs(args, children.jobs);
  }
  return args;
}

function argumentsOfSettlement(settlement: Engine.Settlement): ScriptArgument[] {
  const { id, claim, type, isUncounted = false, progress, checkpoint, outcome } = settlement;
  const ms = type === 'renew' ? settlement.ttlMs : type === 'retry' ? settlement.delayMs : 0;
  const kind = type === 'retry' && settlement.keepsRunAt === true ? 'return' : type;
  return [id, claim, kind, ms, Number(isUncounted), progress, checkpoint, outcome];
}

function argumentsOfClaim({ id, maxJobs, ttlMs, limits, keepDone, keepsDead }: Engine.Claim): ScriptArgument[] {
  const { concurrency, rate, keyConcurrency = 1, keyRate } = limits;
  const keyLimits = [keyConcurrency, keyRate?.limit, keyRate?.windowMs];
  // The retention argument is `MAX_AGE_MS MAX_COUNT`, followed by `dead` if cancelled jobs must not be evicted.
  const doneRetention = `${keepDone?.maxAgeMs ?? 0} ${keepDone?.maxCount ?? 0}`;
  const retention = keepsDead ? [`${doneRetention} dead`] : keepDone ? [doneRetention] : [];
  return [id, maxJobs, ttlMs, concurrency, rate?.limit, rate?.windowMs, ...keyLimits, ...retention];
}

function answerOf<Status extends string>(reply: Flag | Status): boolean | Status {
  return typeof reply === 'string' ? reply : reply === 1;
}

function scheduleOf([name, text]: ScheduleRow): Engine.StoredSchedule {
  return { name, text };
}

function claimedOf(queue: string, rows: readonly Row[], nextInMs: number | null): Engine.Claimed {
  return { jobs: rows.map((row) => Object.assign(jobOf(queue, row), { wasLost: row[10] === 1 })), nextInMs };
}

function jobOf(queue: string, row: Row): Engine.StoredJob {
  const [
    id,
    key,
    priority,
    state,
    attempts,
    token,
    children,
    addedAt,
    runAt,
    finishedAt,
    ,
    input,
    meta,
    progress,
    checkpoint,
    outcome,
    cancelled,
    isChild,
  ] = row;
  return {
    queue,
    id,
    key,
    priority,
    input,
    meta,
    state,
    attempts,
    token,
    children,
    addedAt,
    runAt,
    finishedAt,
    progress,
    checkpoint,
    outcome,
    ...(cancelled && { cancelled }),
    ...(isChild && { isChild: true }),
  };
}
