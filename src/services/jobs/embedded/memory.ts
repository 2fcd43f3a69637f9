import type { Clock } from '../../../core/clock.ts';
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import { WakeablePause } from '../../../core/waiting/index.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { unwrapResult } from '../../../replication/state/call-result.ts';
import { visit } from '../../../replication/state/change-log.ts';
import type { Calls } from '../../../replication/state/define.ts';
import { Store } from '../../../replication/state/store.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { Jobs } from '../jobs.ts';
import type { JobsOptions } from '../link.ts';
import { EmbeddedEngine, type JobsAccess } from './engine.ts';
import { jobsState, type JobsLimits, type JobsState } from './state.ts';

/**
 * Creates in-memory queues for tests: the embedded engine without files and sockets. With a `VirtualClock` as `clock`,
 * delays, retries and schedules take no time.
 *
 * @throws InvalidOptionError
 */
export function memoryJobs(options: JobsOptions & JobsLimits = {}): Jobs {
  checkOptionKeys('memoryJobs', options, `${LINK_KEYS} maxBytes`);
  const clock = options.clock ?? systemClock;
  const access = new MemoryAccess(jobsState(pickOptions(options, 'maxBytes')), clock);
  return new Jobs(new EmbeddedEngine(access, clock), pickOptions(options, LINK_KEYS));
}

/** Runs the state's commands and queries directly, without a log. */
export class MemoryAccess implements JobsAccess {
  readonly isImmediate = true;
  readonly store: Store;
  readonly #clock: Clock;
  readonly #calls: Record<string, (...args: unknown[]) => Promise<unknown>> = {};
  /** The watches of each queue, which wait for a change under its name. */
  readonly #watches = new Map<unknown, Set<WakeablePause>>();
  #index = 0;
  #time = 0;

  constructor(state: JobsState, clock: Clock) {
    this.store = new Store(state, null);
    this.store.scheduler.isAvailable = true;
    this.#clock = clock;
    for (const name of Object.keys(state.commands)) this.#calls[name] = async (...args) => this.#run(name, args);
    for (const name of Object.keys(state.queries)) this.#calls[name] = async (...args) => this.#query(name, args);
  }

  with({ signal }: CallOptions): Calls<JobsState> {
    signal?.throwIfAborted();
    return this.#calls as Calls<JobsState>;
  }

  async *watch(query: string, args: readonly unknown[], { signal }: CallOptions): AsyncGenerator<unknown> {
    const [queue] = args;
    const changed = new WakeablePause(this.#clock);
    const watches = this.#watches.getOrInsertComputed(queue, () => new Set()).add(changed);
    try {
      for (let lastAnswer: unknown; ;) {
        signal?.throwIfAborted();
        const answer = this.#query(query, args);
        if (answer !== lastAnswer) yield (lastAnswer = answer);
        else await changed.wait(Infinity, signal);
      }
    } finally {
      if (watches.delete(changed) && watches.size === 0) this.#watches.delete(queue);
    }
  }

  async close(): Promise<void> {}

  /** Expires the entries that are due, applies and commits a command, and wakes the watchers. */
  #run(name: string, args: readonly unknown[]): unknown {
    const { scheduler, changes } = this.store;
    const time = this.#now();
    while (scheduler.next !== undefined && scheduler.next[0] <= time) changes.during(() => scheduler.takeNext());
    const result = this.store.run({ name, args }, ++this.#index, time);
    visit(changes.take(), (_, key) => this.#watches.get(key)?.forEach((watch) => watch.wake()));
    return unwrapResult(result);
  }

  #query(name: string, args: readonly unknown[]): unknown {
    return unwrapResult(this.store.query({ name, args }, { time: this.#now() }));
  }

  /** The wall-clock time, clamped so that it never decreases. */
  #now(): number {
    return (this.#time = Math.max(this.#time, Math.floor(this.#clock.wall())));
  }
}
