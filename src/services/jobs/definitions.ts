import { evictOldest } from '../../core/collections/evict.ts';
import type { Warner } from '../../core/report.ts';
import type { QueueOptions, QueueRules } from './rules.ts';

/** The options of a queue that only its workers apply. */
const WORKER_OPTIONS = [
  'maxAttempts',
  'backoffMs',
  'maxBackoffMs',
  'timeoutMs',
  'maxStuckMs',
  'limits',
  'keep',
] as const;

const MAX_QUEUES = 10_000;

const stringify = (value: unknown): string => (value === Infinity ? 'Infinity' : JSON.stringify(value));

interface QueueUsage {
  /** The last value that a call of `Jobs.queue` gave for each option, as JSON. */
  readonly lastValues: Map<(typeof WORKER_OPTIONS)[number], string>;
  /** The rules of the last call that gave such an option. */
  definition?: QueueRules;
  /** The options of the queue's most recently started worker. */
  worker?: QueueRules;
}

/**
 * The queues that this process has defined. A `Queue` without options for workers follows the last definition of its
 * name. One with such options uses only its own, which hot reloading needs, so a disagreement causes one warning.
 */
export class QueueDefinitions {
  readonly #warner: Warner;
  readonly #queues = new Map<string, QueueUsage>();

  constructor(warner: Warner) {
    this.#warner = warner;
  }

  /** Records a call of `Jobs.queue`, and returns a function that gives the current rules of its `Queue`. */
  define(own: QueueRules, options: QueueOptions): () => QueueRules {
    const given = WORKER_OPTIONS.filter((name) => options[name] !== undefined);
    const hasMaxJobs = options.maxJobs !== undefined;
    if (given.length === 0) {
      if (hasMaxJobs) this.#usageOf(own.name).definition ??= own;
      return this.#follow(own, hasMaxJobs);
    }
    const usage = this.#usageOf(own.name);
    usage.definition = own;
    for (const name of given) usage.lastValues.set(name, stringify(own[name]));
    this.#compare(usage);
    return () => own;
  }

  recordWorker(rules: QueueRules): void {
    const usage = this.#usageOf(rules.name);
    usage.worker = rules;
    this.#compare(usage);
  }

  /** The schema is not shared, since it determines the types of its `Queue`. */
  #follow(own: QueueRules, hasMaxJobs: boolean): () => QueueRules {
    let [followed, rules] = [own, own];
    return () => {
      const definition = this.#queues.get(own.name)?.definition ?? followed;
      if (definition !== followed)
        rules = { ...definition, input: own.input, ...(hasMaxJobs && { maxJobs: own.maxJobs }) };
      followed = definition;
      return rules;
    };
  }

  #usageOf(queue: string): QueueUsage {
    const usage = this.#queues.getOrInsertComputed(queue, () => ({ lastValues: new Map() }));
    evictOldest(this.#queues, MAX_QUEUES);
    return usage;
  }

  #compare(usage: QueueUsage): void {
    const { lastValues, worker } = usage;
    if (worker === undefined) return;
    const conflicts = [...lastValues]
      .filter(([name, value]) => stringify(worker[name]) !== value)
      .map(([name, value]) => `${name} ${stringify(worker[name])} instead of ${value}`);
    if (conflicts.length === 0) return;
    const problem = `the queue ${worker.name} is defined twice, and its worker uses ${conflicts.join(', ')}`;
    const message = `${problem}; call jobs.queue once, and share its result`;
    this.#warner.warnOnce('invalid-option', `defined twice: ${worker.name}`, () => message);
  }
}
