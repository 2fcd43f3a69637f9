import type { Cancel, Clock } from '../../../base/core/clock.js';
import { QuorateError } from '../../../base/core/errors.js';
import { pauseInBackground } from '../../../base/waiting/index.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import { EngineCalls } from '../../coordination/engine-calls.js';
import type { RedisAddress } from '../../coordination/redis/address.js';
import type { RedisClient } from '../../coordination/redis/connection.js';
import { RedisConnections } from '../../coordination/redis/connections.js';
import { wordsOf } from '../../coordination/redis/errors.js';
import type { ServerSettings } from '../../coordination/server.js';
import type * as Seam from '../engine.js';
import { queueFull } from '../engine.js';
import { KEYS } from './layout.js';
import { NONE, SCRIPT } from './script.js';

interface Settings extends ServerSettings {
  readonly address: RedisAddress;
  readonly prefix: string;
}

type Argument = string | number | null | undefined;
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

/** The pause between two looks whether the subscription is still there, in milliseconds. */
const LISTEN_MS = 250;

/** Queues in Redis: see `layout.ts`. */
export class RedisJobEngine implements Seam.JobEngine {
  readonly name = 'Redis';
  readonly caps = { wakes: true, transactions: false, exactMaxJobs: true };
  readonly #clock: Clock;
  readonly #keys: readonly string[];
  readonly #connections: RedisConnections;
  readonly #calls: EngineCalls;
  /** Each with the message that it waits for. */
  readonly #watchers = new Set<{ readonly message: string; readonly wake: () => void }>();
  readonly #closed = new AbortController();
  #isListening = false;

  constructor(Redis: RedisClient, settings: Settings) {
    const { clock, callTimeoutMs, prefix } = settings;
    this.#clock = clock;
    this.#keys = KEYS.map((key) => prefix + key);
    this.#calls = new EngineCalls({ engine: this.name, clock, timeoutMs: callTimeoutMs });
    this.#connections = new RedisConnections(Redis, {
      ...settings,
      lua: SCRIPT,
      keys: this.#keys,
      letsProcessEnd: true,
      hint: (message) => this.#watchers.forEach((watcher) => watcher.message === message && watcher.wake()),
      onGap: () => this.#watchers.forEach(({ wake }) => wake()),
    });
  }

  /** Makes the first request, and says by which of its settings the server may lose jobs. */
  async risks(): Promise<readonly string[]> {
    await this.states('', []);
    return this.#calls.run(undefined, async (signal) => {
      const policy = await this.#connections.evictionPolicy(signal);
      const hasNoLog = /^aof_enabled:0/m.test(await this.#connections.info('persistence', signal));
      return [
        policy &&
          `Redis has maxmemory-policy ${policy}, so it may throw away all jobs when it is full; set it to noeviction`,
        hasNoLog &&
          'Redis has appendonly no, so a restart loses all jobs since its last snapshot, if any; set it to yes',
      ].filter((risk) => typeof risk === 'string');
    });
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
    const watcher = { message: `${topic} ${queue}`, wake };
    this.#watchers.add(watcher);
    queueMicrotask(() => this.#watchers.has(watcher) && wake());
    if (!this.#isListening) void this.#listen();
    return () => void this.#watchers.delete(watcher);
  }

  async close(): Promise<void> {
    this.#closed.abort();
    this.#watchers.clear();
    this.#calls.close();
    this.#connections.close();
  }

  async #listen(): Promise<void> {
    const { signal } = this.#closed;
    this.#isListening = true;
    while (this.#watchers.size > 0 && !signal.aborted) {
      this.#connections.listen();
      await pauseInBackground(this.#clock, LISTEN_MS, signal);
    }
    this.#isListening = false;
  }

  async #flags(options: CallOptions | undefined, args: readonly Argument[]): Promise<readonly boolean[]> {
    return (await this.#run<Flag[]>(options, args)).map((flag) => flag === 1);
  }

  async #run<Reply>(options: CallOptions | undefined, args: readonly Argument[]): Promise<Reply> {
    const sent = args.map((arg) => arg ?? NONE);
    try {
      return (await this.#calls.run(options?.signal, (until) => this.#connections.run(sent, 'text', until))) as Reply;
    } catch (error) {
      throw refusalOf(wordsOf(error), this.#keys) ?? error;
    }
  }
}

/** The error for a refusal that only jobs know. */
function refusalOf(words: string, keys: readonly string[]): QuorateError | undefined {
  const [, maxJobs, queue] = /^QUEUEFULL (\d+) (\S+)/.exec(words) ?? [];
  if (queue !== undefined) return queueFull(queue, Number(maxJobs));
  const [, right] = /^NORIGHT (.*?);/.exec(words) ?? [];
  if (right !== undefined)
    return new QuorateError('unauthorized', `Redis: the user may not run ${right}; give the user this right`);
  if (words.startsWith('OOM '))
    return new QuorateError(
      'queue-full',
      'Redis has reached maxmemory and takes no more jobs; add workers, lower keep, or raise maxmemory',
    );
  if (words.startsWith('KEYSLOST ')) {
    const remedy = 'set maxmemory-policy noeviction, then restore a backup or delete the others';
    return new QuorateError('wrong-server', `Redis has evicted or lost some of the keys ${keys.join(' ')}; ${remedy}`);
  }
  if (!words.startsWith('OTHERFORMAT ')) return undefined;
  return new QuorateError(
    'wrong-server',
    `the key ${keys[0]} in Redis has an unknown format; upgrade quorate, or choose another prefix`,
  );
}

function argumentsOfJob(job: Seam.NewJob): Argument[] {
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

function argumentsOfSettlement(settlement: Seam.Settlement): Argument[] {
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
