import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiServer } from './api-server.ts';
import { configMap, PATH, type ConfigMap } from './objects.ts';
import { until } from './until.ts';
import type { Finding, Write } from './verdict.ts';

const WRITERS = 8;

/**
 * The delay between a writer's requests. There is no retry backoff, so only this limits the rate of failing requests.
 */
const PAUSE_MS = 20;

/** The write sequences applied to new objects in turn. Half of them end with a delete. */
const LIFECYCLES: readonly (readonly Write['step'][])[] = [[1, 2, 3, 'deleted'], [1, 2, 3, 4], [1, 'deleted'], [1]];

/**
 * Creates, updates and deletes objects, and records each outcome.
 *
 * Each object has one writer, and each write is conditional on the previous revision, so the server rejects it if the
 * previous write was lost. After an unknown outcome the object is left alone, so its final state shows whether that
 * write took effect.
 */
export class Writers {
  readonly history = new Map<string, Write[]>();
  /** Unexpected rejections by the server. */
  readonly findings: Finding[] = [];
  readonly #api: Pick<ApiServer, 'call'>;
  #acknowledged = 0;
  #running: Promise<unknown> | undefined;
  #isStopped = false;

  constructor(api: Pick<ApiServer, 'call'>) {
    this.#api = api;
  }

  get acknowledged(): number {
    return this.#acknowledged;
  }

  start(): void {
    const write = async (): Promise<void> => {
      while (!this.#isStopped) await this.live(LIFECYCLES[this.history.size % LIFECYCLES.length]!);
    };
    this.#running = Promise.all(Array.from({ length: WRITERS }, write));
  }

  /** Resolves after `writes` more writes are acknowledged. */
  async progress(writes: number): Promise<void> {
    const goal = this.#acknowledged + writes;
    await until(`${writes} more writes`, () => this.#acknowledged >= goal);
  }

  /** Stops the writers, and resolves when no request is in flight. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** Applies `steps` to a new object, stopping at the first unacknowledged write. Resolves with the writes. */
  async live(steps: readonly Write['step'][]): Promise<readonly Write[]> {
    const [name, writes] = [`object-${this.history.size + 1}`, [] as Write[]];
    this.history.set(name, writes);
    for (const step of steps) {
      await sleep(PAUSE_MS);
      const write = await this.#write(name, step, writes.at(-1)?.revision);
      if (write !== undefined) writes.push(write);
      if (write?.outcome !== 'acknowledged') break;
      this.#acknowledged++;
    }
    return writes;
  }

  /** Sends one write. Resolves with `undefined` if the server rejects it. */
  async #write(name: string, step: Write['step'], last: number | undefined): Promise<Write | undefined> {
    const [method, path, body] =
      step === 'deleted'
        ? ['DELETE', `${PATH}/${name}`, { preconditions: { resourceVersion: String(last) } }]
        : step === 1
          ? ['POST', PATH, configMap(name, step)]
          : ['PUT', `${PATH}/${name}`, configMap(name, step, last)];
    const response = await this.#api.call(method, path, body).catch(() => undefined);
    if (response === undefined || response.status >= 500) return { step, outcome: 'unknown' };
    if (response.status < 300) {
      const { resourceVersion } = (JSON.parse(response.text) as ConfigMap).metadata;
      return { step, outcome: 'acknowledged', revision: step === 'deleted' ? undefined : Number(resourceVersion) };
    }
    const text = `${method} of ${name} was refused: ${response.text.trim()}`;
    if (response.status !== 429) this.findings.push({ kind: 'unexpected', text });
    return undefined;
  }
}
