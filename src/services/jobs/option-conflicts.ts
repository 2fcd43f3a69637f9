import { warn, type LogOptions } from '../../base/core/report.js';
import type { QueueOptions, QueueRules } from './rules.js';

/** The options of a queue that only its workers apply. */
const OF_WORKERS = ['maxAttempts', 'backoffMs', 'maxBackoffMs', 'timeoutMs', 'maxStuckMs', 'limits', 'keep'] as const;

const MAX_QUEUES = 1000;

const textOf = (value: unknown): string => (value === Infinity ? 'Infinity' : JSON.stringify(value));

interface Uses {
  /** The last value that a call of `Jobs.queue` gave for each option, as JSON. */
  readonly given: Map<(typeof OF_WORKERS)[number], string>;
  worker?: QueueRules;
  hasWarned?: boolean;
}

/** Warns once for each queue whose worker ignores an option that another `Queue` object of the same name was given. */
export class OptionConflicts {
  readonly #reporting: LogOptions;
  readonly #queues = new Map<string, Uses>();

  constructor(reporting: LogOptions) {
    this.#reporting = reporting;
  }

  noteQueue(rules: QueueRules, options: QueueOptions): void {
    const uses = this.#usesOf(rules.name);
    for (const name of OF_WORKERS) if (options[name] !== undefined) uses.given.set(name, textOf(rules[name]));
    this.#compare(uses);
  }

  noteWorker(rules: QueueRules): void {
    const uses = this.#usesOf(rules.name);
    uses.worker = rules;
    this.#compare(uses);
  }

  #usesOf(queue: string): Uses {
    const uses = this.#queues.get(queue) ?? { given: new Map() };
    if (this.#queues.size < MAX_QUEUES) this.#queues.set(queue, uses);
    return uses;
  }

  #compare(uses: Uses): void {
    const { given, worker, hasWarned } = uses;
    if (worker === undefined || hasWarned === true) return;
    const conflicts = [...given]
      .filter(([name, value]) => textOf(worker[name]) !== value)
      .map(([name, value]) => `${name} ${textOf(worker[name])} instead of ${value}`);
    if (conflicts.length === 0) return;
    uses.hasWarned = true;
    const found = `the queue ${worker.name} is defined twice, and its worker uses ${conflicts.join(', ')}`;
    warn(this.#reporting, 'invalid-option', `${found}; call jobs.queue once, and share its result`);
  }
}
