import { INTERNALS } from '../../core/copies.ts';
import { checkOptionKeys } from '../../core/options.ts';
import type { SchemaInput, SchemaOutput, StandardSchema } from '../../core/standard-schema.ts';
import { checkCallOptions, type CallOptions } from '../../host/requests/call-options.ts';
import { LINK_KEYS } from '../engine-client/link.ts';
import { Adder } from './adder.ts';
import { QueueDefinitions } from './definitions.ts';
import type { JobEngine } from './engine.ts';
import { JobsLink, type JobsOptions } from './link.ts';
import { Queue } from './queue.ts';
import { resolveQueueRules, type QueueOptions } from './rules.ts';

/**
 * A set of job queues that are stored in one engine. `openJobs` from `quorate/jobs/node`, `sqlJobs` from
 * `quorate/jobs/sql` and `connectRedisJobs` from `quorate/jobs/redis` each return one. Use the constructor for a custom
 * engine.
 */
export class Jobs implements AsyncDisposable {
  readonly engine: JobEngine;
  readonly #link: JobsLink;
  readonly #adder: Adder;
  readonly #definitions: QueueDefinitions;

  /** @throws InvalidOptionError */
  constructor(engine: JobEngine, options: JobsOptions = {}) {
    checkOptionKeys('Jobs', options, LINK_KEYS);
    this.engine = engine;
    this.#link = new JobsLink('Jobs', engine, options);
    this.#adder = new Adder(this.#link);
    this.#definitions = new QueueDefinitions(this.#link.reporter);
  }

  /** @internal */
  get [INTERNALS](): JobsLink {
    return this.#link;
  }

  /**
   * Returns a queue whose inputs are validated by a schema. Queues need not be created, so this sends no request.
   *
   * Without any option for workers, such as `limits` or `maxAttempts`, the queue uses those of the last call that gave
   * some for this name.
   *
   * @param name - up to 64 letters, digits and `_.-`
   * @throws InvalidOptionError
   */
  queue<Schema extends StandardSchema, Result = unknown>(
    name: string,
    options: QueueOptions<Schema> & { readonly input: Schema },
  ): Queue<SchemaInput<Schema>, Result, SchemaOutput<Schema>>;
  /** Returns a queue whose inputs are not validated at run time. */
  queue<Input = unknown, Result = unknown>(name: string, options?: QueueOptions): Queue<Input, Result>;
  queue(name: string, options: QueueOptions = {}): Queue {
    const rules = resolveQueueRules(name, options, this.#link.reporter);
    return new Queue(this.#link, this.#adder, this.#definitions.define(rules, options), this.#definitions);
  }

  /** The names of the queues that the engine knows, up to 1,000. */
  async queues(options?: CallOptions): Promise<readonly string[]> {
    checkCallOptions('queues', options, 'signal', this.#link.reporter);
    return this.#link.call(options?.signal, (signal) => this.engine.queues({ signal }));
  }

  /**
   * Stops schedules, drains workers, sends any added jobs that are not stored yet, and closes the engine. Closing twice
   * is harmless.
   */
  close(): Promise<void> {
    return this.#link.close(() => this.#adder.flushed());
  }

  /** The same as {@link Jobs.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
