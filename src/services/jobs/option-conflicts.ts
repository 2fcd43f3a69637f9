import { warn, type LogOptions } from '../../base/core/report.ts';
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

const MAX_QUEUES = 1000;

const stringify = (value: unknown): string => (value === Infinity ? 'Infinity' : JSON.stringify(value));

interface QueueUsage {
  /** The last value that a call of `Jobs.queue` gave for each option, as JSON. */
  readonly lastValues: Map<(typeof WORKER_OPTIONS)[number], string>;
  /** The options of the queue's most recently started worker. */
  worker?: QueueRules;
  hasWarned?: boolean;
}

/**
 * Detects a queue that is defined twice with different options. A worker uses only the options of its own `Queue`
 * object, so this warns, once per queue, that the other options are ignored.
 */
export class OptionConflicts {
  readonly #reporting: LogOptions;
  readonly #queues = new Map<string, QueueUsage>();

  constructor(reporting: LogOptions) {
    this.#reporting = reporting;
  }

  recordQueue(rules: QueueRules, options: QueueOptions): void {
    const usage = this.#usageOf(rules.name);
    for (const name of WORKER_OPTIONS)
      if (options[name] !== undefined) usage.lastValues.set(name, stringify(rules[name]));
    this.#compare(usage);
  }

  recordWorker(rules: QueueRules): void {
    const usage = this.#usageOf(rules.name);
    usage.worker = rules;
    this.#compare(usage);
  }

  #usageOf(queue: string): QueueUsage {
    const usage = this.#queues.get(queue) ?? { lastValues: new Map() };
    if (this.#queues.size < MAX_QUEUES) this.#queues.set(queue, usage);
    return usage;
  }

  #compare(usage: QueueUsage): void {
    const { lastValues, worker, hasWarned } = usage;
    if (worker === undefined || hasWarned === true) return;
    const conflicts = [...lastValues]
      .filter(([name, value]) => stringify(worker[name]) !== value)
      .map(([name, value]) => `${name} ${stringify(worker[name])} instead of ${value}`);
    if (conflicts.length === 0) return;
    usage.hasWarned = true;
    const problem = `the queue ${worker.name} is defined twice, and its worker uses ${conflicts.join(', ')}`;
    warn(this.#reporting, 'invalid-option', `${problem}; call jobs.queue once, and share its result`);
  }
}
