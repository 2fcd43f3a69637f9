import type { Cancel } from '../../../base/core/clock.js';
import { QuorateError } from '../../../base/core/errors.js';
import type { RedisClient } from '../../../io/redis/connection.js';
import { wordsOf } from '../../../io/redis/errors.js';
import { ScriptClient, type ScriptArgument, type ScriptSettings } from '../../../io/redis/script-client.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import type * as Seam from '../engine.js';
import { queueFull } from '../engine.js';
import { KEYS } from './layout.js';
import { SCRIPT } from './script.js';

type Text = string | null;
/** How Lua's `true` and `false` arrive. */
type Flag = 1 | null;

/** What `row_of` of the script gives. */
type Row = readonly [
  id: string,
  key: Text,
  priority: number,
  state: Seam.JobState,
  attempts: number,
  token: number,
  children: number,
  addedAt: number,
  runAt: number | null,
  finishedAt: number | null,
  wasLost: number,
  input: string,
  meta: string,
  progress: Text,
  checkpoint: Text,
  outcome: Text,
];

/** Queues in Redis: see `layout.ts`. */
export class RedisJobEngine implements Seam.JobEngine {
  readonly name = 'Redis';
  readonly caps = { wakes: true, transactions: false, exactMaxJobs: true };
  readonly #keys: readonly string[];
  readonly #client: ScriptClient;

  constructor(Redis: RedisClient, settings: ScriptSettings) {
    this.#keys = KEYS.map((key) => settings.prefix + key);
    this.#client = new ScriptClient(Redis, settings, SCRIPT, this.#keys);
  }

  /** Makes the first request, and says by which of its settings the server may lose jobs. */
  async risks(): Promise<readonly string[]> {
    await this.states('', []);
    return this.#client.risks('jobs');
  }

  add(jobs: readonly Seam.NewJob[], options?: CallOptions): Promise<readonly boolean[]> {
    return this.#flags(options, ['add', ...jobs.flatMap(argumentsOfJob)]);
  }

  async claim(queue: string, claim: Seam.Claim, options?: CallOptions): Promise<Seam.Claimed> {
    const { concurrency, rate, keyConcurrency = 1, keyRate } = claim.limits;
    const limits = [concurrency, rate?.limit, rate?.windowMs, keyConcurrency, keyRate?.limit, keyRate?.windowMs];
    const args = ['claim', queue, claim.id, claim.maxJobs, claim.ttlMs, ...limits];
    const [rows, nextInMs] = await this.#run<[Row[], number | null]>(options, args);
    return { jobs: rows.map((row) => Object.assign(jobOf(queue, row), { wasLost: row[10] === 1 })), nextInMs };
  }

  settle(queue: string, settlements: readonly Seam.Settlement[], options?: CallOptions): Promise<readonly boolean[]> {
    return this.#flags(options, ['settle', queue, ...settlements.flatMap(argumentsOfSettlement)]);
  }

  async get(queue: string, id: string, options?: CallOptions): Promise<Seam.StoredJob | null> {
    const row = await this.#run<Row | null>(options, ['get', queue, id]);
    return row && jobOf(queue, row);
  }

  states(queue: string, ids: readonly string[], options?: CallOptions): Promise<readonly (Seam.JobState | null)[]> {
    return this.#run(options, ['states', queue, ...ids]);
  }

  async list(
    queue: string,
    { state, after, limit }: Parameters<Seam.JobEngine['list']>[1],
    options?: CallOptions,
  ): Promise<Seam.JobPage<Seam.StoredJob>> {
    const [rows, next] = await this.#run<[Row[], Text]>(options, ['list', queue, state, after, limit]);
    return { jobs: rows.map((row) => jobOf(queue, row)), next };
  }

  async childOutcomes(queue: string, id: string, from: number, options?: CallOptions): Promise<Seam.ChildOutcome[]> {
    const found = await this.#run<[Seam.ChildOutcome['state'], Text][]>(options, ['child_outcomes', queue, id, from]);
    return found.map(([state, outcome]) => ({ state, outcome }));
  }

  async counts(queue: string, options?: CallOptions): Promise<Seam.JobCounts> {
    type Counts = [number, number, number, number, number, number, number];
    const [waiting, running, done, dead, delayed, oldestMs, paused] = await this.#run<Counts>(options, [
      'counts',
      queue,
    ]);
    return { waiting, running, done, dead, delayed, oldestMs, isPaused: paused > 0 };
  }

  queues(options?: CallOptions): Promise<readonly string[]> {
    return this.#run(options, ['queues']);
  }

  async setPaused(queue: string, isPaused: boolean, options?: CallOptions): Promise<void> {
    await this.#run(options, ['set_paused', queue, Number(isPaused)]);
  }

  retry(queue: string, ids: readonly string[], options?: CallOptions): Promise<readonly boolean[]> {
    return this.#flags(options, ['retry', queue, ...ids]);
  }

  remove(queue: string, ids: readonly string[], options?: CallOptions): Promise<readonly boolean[]> {
    return this.#flags(options, ['remove', queue, ...ids]);
  }

  sweep(queue: string, rule: Parameters<Seam.JobEngine['sweep']>[1], options?: CallOptions): Promise<number> {
    return this.#run(options, ['sweep', queue, rule.state, rule.maxAgeMs, rule.maxCount]);
  }

  async schedules(queue: string, only: Text, options?: CallOptions): ReturnType<Seam.JobEngine['schedules']> {
    const [now, found] = await this.#run<[number, [string, string][]]>(options, ['schedules', queue, only]);
    return { now, schedules: found.map(([name, text]) => ({ name, text })) };
  }

  async changeSchedule(queue: string, change: Seam.ScheduleChange, options?: CallOptions): Promise<boolean> {
    const { name, expected, text, jobs } = change;
    const args = ['change_schedule', queue, name, expected, text, ...jobs.flatMap(argumentsOfJob)];
    return (await this.#run<Flag>(options, args)) === 1;
  }

  watch(queue: string, topic: 'ready' | 'finished', wake: () => void): Cancel {
    const awaited = `${topic} ${queue}`;
    return this.#client.listen((message) => void ((message === null || message === awaited) && wake()));
  }

  async close(): Promise<void> {
    this.#client.close();
  }

  async #flags(options: CallOptions | undefined, args: readonly ScriptArgument[]): Promise<readonly boolean[]> {
    return (await this.#run<Flag[]>(options, args)).map((flag) => flag === 1);
  }

  async #run<Reply>(options: CallOptions | undefined, args: readonly ScriptArgument[]): Promise<Reply> {
    try {
      return (await this.#client.run(args, options?.signal)) as Reply;
    } catch (error) {
      throw refusalOf(wordsOf(error), this.#keys) ?? error;
    }
  }
}

/** The error for a refusal that only jobs know. */
function refusalOf(words: string, keys: readonly string[]): QuorateError | undefined {
  const [, maxJobs, queue] = /^QUEUEFULL (\d+) (\S+)/.exec(words) ?? [];
  if (queue !== undefined) return queueFull(queue, Number(maxJobs));
  if (words.startsWith('OOM '))
    return new QuorateError(
      'queue-full',
      'Redis has reached maxmemory and takes no more jobs; add workers, lower the option keep, or raise maxmemory',
    );
  if (words.startsWith('KEYSLOST ')) {
    const remedy = 'set maxmemory-policy noeviction, then restore a backup or delete the remaining keys';
    return new QuorateError('wrong-server', `Redis has evicted or lost some of the keys ${keys.join(' ')}; ${remedy}`);
  }
  if (!words.startsWith('OTHERFORMAT ')) return undefined;
  return new QuorateError(
    'wrong-server',
    `the key ${keys[0]} in Redis has an unknown format; upgrade quorate, or choose another prefix`,
  );
}

function argumentsOfJob(job: Seam.NewJob): ScriptArgument[] {
  const { queue, id, key, priority, input, meta, delayMs, runAt, maxJobs, children } = job;
  const own = [
    queue,
    id,
    key,
    priority,
    input,
    meta,
    delayMs,
    runAt,
    maxJobs,
    children?.group,
    children?.jobs.length ?? 0,
  ];
  return children === null ? own : own.concat(children.jobs.flatMap(argumentsOfJob));
}

function argumentsOfSettlement(settlement: Seam.Settlement): ScriptArgument[] {
  const { id, claim, type, isUncounted = false, progress, checkpoint, outcome } = settlement;
  const ms = type === 'renew' ? settlement.ttlMs : type === 'retry' ? settlement.delayMs : 0;
  return [id, claim, type, ms, Number(isUncounted), progress, checkpoint, outcome];
}

function jobOf(queue: string, row: Row): Seam.StoredJob {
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
  };
}
