import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseAddress } from 'quorate/core';
import { ChildProgram } from '../helpers/child-program.ts';
import { ExampleError } from '../helpers/errors.ts';
import { freeAddresses } from '../helpers/free-addresses.ts';
import type { Answers, Start } from './protocol.ts';

export const IDS = ['a', 'b', 'c'] as const;
export type Id = (typeof IDS)[number];
export type Release = 1 | 2;

/** The result of restarting one member with another release. */
export interface Step {
  readonly id: Id;
  readonly release: Release;
  /** The version of the data once that member was ready. */
  readonly dataVersion: number;
}

const ANSWER_TIMEOUT_MS = 60_000;

const byId = <Value>(valueOf: (id: Id, at: number) => Value) =>
  Object.fromEntries(IDS.map((id, at) => [id, valueOf(id, at)])) as Readonly<Record<Id, Value>>;

/** Three members, each in a process of its own, with journals in a temporary folder. */
export class Cluster implements AsyncDisposable {
  /** The addresses for members and for clients of `connect`. */
  readonly members: Readonly<Record<Id, string>>;
  /** The WebSocket URLs for browsers. */
  readonly webSockets: Readonly<Record<Id, string>>;
  readonly #ports: Readonly<Record<Id, number>>;
  readonly #directory = mkdtempSync(join(tmpdir(), 'quorate-seats-'));
  readonly #answers = new EventEmitter();
  readonly #programs = byId(
    (id) => new ChildProgram(new URL('./child.ts', import.meta.url), (answer) => this.#answers.emit(id, answer)),
  );
  readonly #releases = new Map<Id, Release>(IDS.map((id) => [id, 1]));
  #origin = '';
  #stopping: Promise<void> = Promise.resolve();
  #isClosed = false;

  private constructor(addresses: readonly string[]) {
    this.members = byId((_, at) => addresses[at]!);
    this.#ports = byId((_, at) => parseAddress('address', addresses[IDS.length + at]).port);
    this.webSockets = byId((id) => `ws://127.0.0.1:${this.#ports[id]}`);
  }

  /** Chooses the addresses and the folder. It starts no process yet. */
  static async open(): Promise<Cluster> {
    return new Cluster(await freeAddresses(2 * IDS.length));
  }

  /** Starts all members with release 1. @param origin - the site whose pages may connect */
  async startAll(origin = ''): Promise<void> {
    this.#origin = origin;
    await Promise.all(IDS.map((id) => this.start(id)));
  }

  /** Starts a member with its existing data and release, and resolves when it is ready. */
  async start(id: Id): Promise<void> {
    if (this.#isClosed) throw new ExampleError('the cluster is closed');
    const environment = {
      ID: id,
      MEMBERS: JSON.stringify(this.members),
      DIRECTORY: join(this.#directory, id),
      PORT: String(this.#ports[id]),
      ORIGIN: this.#origin,
      RELEASE: String(this.#releases.get(id)),
    };
    await this.#programs[id].start({ name: id, environment } satisfies Start);
  }

  /** Performs a rolling restart onto `release`. */
  async *roll(release: Release): AsyncGenerator<Step> {
    for (const id of IDS) {
      await this.#stop(id, 'SIGTERM');
      this.#releases.set(id, release);
      await this.start(id);
      yield { id, release, dataVersion: (await this.ask(id, 'status')).dataVersion };
    }
  }

  /** Kills the leader, and returns its id; `undefined` during an election. All members must be running. */
  async killLeader(): Promise<Id | undefined> {
    const statuses = await Promise.all(IDS.map((id) => this.ask(id, 'status')));
    const leader = IDS.find((_, at) => statuses[at]!.isLeader);
    if (leader !== undefined) await this.#stop(leader, 'SIGKILL');
    return leader;
  }

  /** Asks a running member. Ask each member one question at a time. */
  async ask<Question extends keyof Answers>(id: Id, question: Question): Promise<Answers[Question]> {
    this.#programs[id].tell(question);
    const signal = AbortSignal.timeout(ANSWER_TIMEOUT_MS);
    const [answer] = (await once(this.#answers, id, { signal }).catch(() => {
      throw new ExampleError(`member ${id} does not answer`);
    })) as [Answers[Question]];
    return answer;
  }

  #stop(id: Id, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    return (this.#stopping = this.#programs[id].stop(signal));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    await this.#stopping;
    await Promise.all(IDS.map((id) => this.#programs[id].stop('SIGKILL')));
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

/** Formats a step of a rolling restart. */
export function describeStep({ id, release, dataVersion }: Step): string {
  return `${id} runs release ${release}; the data has version ${dataVersion}`;
}
