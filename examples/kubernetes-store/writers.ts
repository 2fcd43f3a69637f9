import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiServer } from './api-server.js';
import { configMap, PATH, type ConfigMap } from './objects.js';
import { until } from './until.js';
import type { Finding, Write } from './verdict.js';

const WRITERS = 8;

/** Between two writes of one writer, in milliseconds. Each request is sent once, so only a pause bounds those that fail. */
const PAUSE_MS = 20;

/** What happens to objects, in turn. Half of them stay. */
const LIVES: readonly (readonly Write['step'][])[] = [[1, 2, 3, 'deleted'], [1, 2, 3, 4], [1, 'deleted'], [1]];

/**
 * Creates, updates and deletes objects, and notes each answer.
 *
 * An object has one writer, and each write names the revision of the one before. So the server refuses it if that one was lost. After an
 * unknown outcome the object is left alone: its state at the end then tells what came of that write.
 */
export class Writers {
  readonly history = new Map<string, Write[]>();
  /** Refusals for which the writes gave no reason. */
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
      while (!this.#isStopped) await this.live(LIVES[this.history.size % LIVES.length]!);
    };
    this.#running = Promise.all(Array.from({ length: WRITERS }, write));
  }

  /** Resolves when so many more writes are acknowledged. */
  async progress(writes: number): Promise<void> {
    const goal = this.#acknowledged + writes;
    await until(`${writes} more writes`, () => this.#acknowledged >= goal);
  }

  /** Resolves when no request is under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** Takes a new object through these steps, as long as they are acknowledged. Resolves with its writes. */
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

  /** `undefined` if the server refused it. */
  async #write(name: string, step: Write['step'], last: number | undefined): Promise<Write | undefined> {
    const [method, path, body] =
      step === 'deleted'
        ? ['DELETE', `${PATH}/${name}`, { preconditions: { resourceVersion: String(last) } }]
        : step === 1
          ? ['POST', PATH, configMap(name, step)]
          : ['PUT', `${PATH}/${name}`, configMap(name, step, last)];
    const answer = await this.#api.call(method, path, body).catch(() => undefined);
    if (answer === undefined || answer.status >= 500) return { step, outcome: 'unknown' };
    if (answer.status < 300) {
      const { resourceVersion } = (JSON.parse(answer.text) as ConfigMap).metadata;
      return { step, outcome: 'acknowledged', revision: step === 'deleted' ? undefined : Number(resourceVersion) };
    }
    const text = `${method} of ${name} was refused: ${answer.text.trim()}`;
    if (answer.status !== 429) this.findings.push({ kind: 'unexpected', text });
    return undefined;
  }
}
