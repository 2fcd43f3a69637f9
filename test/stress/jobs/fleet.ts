/** Worker processes that share a job engine over links that can fail, in virtual time. */
import { QuorateError } from 'quorate/core';
import { Jobs, type JobEngine, type Queue } from 'quorate/jobs';
import { memoryJobs } from 'quorate/jobs/embedded';
import { Traffic } from '../traffic/harness.ts';

/**
 * `slow`: the link has fifty times the latency. `lossy`: it loses a fifth of the responses. `one-way`: it loses all
 * responses. `hangs`: handlers never end. `crash-loops`: the process is replaced again and again, without closing.
 */
export const FAULTS = ['slow', 'lossy', 'one-way', 'hangs', 'crash-loops'] as const;

interface Process {
  fault?: (typeof FAULTS)[number] | 'dead' | undefined;
  /** The number of handlers that have ended. */
  handled: number;
}

const CONCURRENCY = 2;

export class Fleet {
  readonly #traffic = new Traffic();
  readonly #engine = memoryJobs({ clock: this.#traffic.clock }).engine;
  readonly #jobMs: number;
  readonly #prefetch: number;
  readonly #finished = new Set<string>();
  readonly processes: Process[];
  readonly queue: Queue<null>;
  /** How often a job that had already run ran again. */
  repeats = 0;
  reports = 0;

  constructor({ jobMs, workers, prefetch }: Record<'jobMs' | 'workers' | 'prefetch', number>) {
    this.#jobMs = jobMs;
    this.#prefetch = prefetch;
    this.processes = Array.from({ length: workers }, () => this.#startWorker());
    this.queue = this.#open({ handled: 0 });
  }

  /** Adds jobs at a multiple of the capacity. Returns the jobs done meanwhile, as a share of what was possible. */
  async offer(load: number): Promise<number> {
    const slots = CONCURRENCY * this.processes.length;
    // Short jobs can wait a whole round in a prefetch buffer. Over few rounds, that delay would look like lost capacity.
    const isBuffered = this.#prefetch > 0 && this.#jobMs < 100;
    const rounds = isBuffered ? 10 : Math.max(2, Math.ceil(10 / this.processes.length));
    const [before, durationMs] = [this.#finished.size, 10 * this.#jobMs];
    let offered = 0;
    for (let round = 0; round < rounds; round++) {
      const perSecond = (1000 * load * slots) / this.#jobMs;
      offered += (await this.#traffic.offer({ perSecond, durationMs }, () => this.queue.add(null))).offered;
      if (this.processes[0]!.fault !== 'crash-loops') continue;
      this.processes[0]!.fault = 'dead';
      this.processes[0] = Object.assign(this.#startWorker(), { fault: 'crash-loops' });
    }
    return (this.#finished.size - before) / Math.min(offered, 10 * rounds * slots);
  }

  /** Waits for a minute and for ten job durations, and returns the number of jobs that are not done. */
  async settle(): Promise<number> {
    await this.#traffic.clock.run(60_000 + 10 * this.#jobMs);
    const { waiting, running, dead } = await this.#engine.counts('q');
    return waiting + running + dead;
  }

  #startWorker(): Process {
    const process: Process = { handled: 0 };
    const handle = async ({ id }: { id: string }): Promise<void> => {
      await this.#traffic.delay(process.fault === 'hangs' ? Infinity : this.#jobMs * (0.5 + this.#traffic.random()));
      if (process.fault === 'dead') return;
      process.handled++;
      if (this.#finished.has(id)) this.repeats++;
      this.#finished.add(id);
    };
    this.#open(process).work(handle, { concurrency: CONCURRENCY, prefetch: this.#prefetch });
    return process;
  }

  #open(process: Process): Queue<null> {
    const engine = new Proxy(this.#engine, {
      get: (target, name: keyof JobEngine) => {
        const member: unknown = Reflect.get(target, name);
        if (typeof member !== 'function') return member;
        const call = member.bind(target) as (...args: unknown[]) => unknown;
        return name.startsWith('watch') ? call : (...args: unknown[]) => this.#send(process, () => call(...args));
      },
    });
    const { clock, random } = this.#traffic;
    const jobs = new Jobs(engine, { clock, random, onError: () => this.reports++ });
    return jobs.queue<null>('q', { timeoutMs: 5 * this.#jobMs });
  }

  async #send({ fault }: Process, call: () => unknown): Promise<unknown> {
    const ms = fault === 'dead' ? Infinity : Math.min(5, this.#jobMs / 50) * (fault === 'slow' ? 50 : 1);
    await this.#traffic.delay(ms);
    const response = await call();
    await this.#traffic.delay(fault === 'one-way' ? Infinity : ms);
    if (fault !== 'lossy' || this.#traffic.random() > 0.2) return response;
    throw new QuorateError('unavailable', 'the connection was reset', { outcome: 'unknown' });
  }
}
