import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { Relay } from '../../support/relay.ts';
import type { Contents } from './history.ts';
import type { WorkloadContext, WORKLOADS } from './workloads.ts';

/** The system under test. */
export interface Subject extends Pick<WorkloadContext, 'engine'> {
  readonly workload: keyof typeof WORKLOADS;
  readonly seed: number;
}

/** The startup settings of a process. */
export interface Setup extends Subject, Pick<WorkloadContext, 'cluster' | 'members'> {
  readonly id: string;
  /** A unique name for this incarnation. */
  readonly run: string;
  /** The path of the process's operation log. */
  readonly diary: string;
  /** A member's data directory and port; `null` for a client. */
  readonly home: { readonly directory: string; readonly port: number } | null;
}

/** A command to a process: `rest` stops its workload, and `show` requests its data. */
export type SoakCommand = 'rest' | 'show';

/** A status update from a process. */
export interface ProcessStatus {
  readonly answers?: number;
  readonly leads?: boolean;
  readonly isResting?: boolean;
  readonly contents?: Contents | undefined;
}

/** The relay from a process to a member. A connection carries both directions, regardless of which side dialed. */
interface Link {
  readonly from: string;
  readonly to: string;
  readonly relay: Relay;
}

/**
 * Manages the member and client processes. Each reaches the members through its own relays. All processes and files are
 * removed when this process exits.
 */
export class Processes {
  readonly members: readonly string[];
  /** The ids of all members and clients. */
  readonly ids: readonly string[];
  readonly links: Link[] = [];
  /** The exit status and stderr of each process that exited unexpectedly. */
  readonly crashes: string[] = [];
  readonly #program: string;
  readonly #subject: Subject;
  readonly #folder = mkdtempSync(join(tmpdir(), 'quorate-soak-'));
  readonly #running = new Map<string, { readonly child: ChildProcess; status: ProcessStatus }>();
  readonly #logPaths: string[] = [];
  #ports: readonly number[] = [];

  constructor(program: string, subject: Subject, members: number, clients: number) {
    const named = (letter: string, length: number): string[] => Array.from({ length }, (_, at) => letter + (at + 1));
    this.#program = program;
    this.#subject = subject;
    this.members = named('m', members);
    this.ids = [...this.members, ...named('c', clients)];
    process.once('exit', () => {
      for (const { child } of this.#running.values()) child.kill('SIGKILL');
      rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
    });
  }

  /** The operation logs of all processes started so far. */
  get logPaths(): readonly string[] {
    return this.#logPaths.filter((path) => existsSync(path));
  }

  /** The number of restarts after kills. */
  get restarts(): number {
    return this.#logPaths.length - this.ids.length;
  }

  async open(): Promise<void> {
    this.#ports = await freePorts(this.members.length);
    for (const from of this.ids) {
      for (const [at, to] of this.members.entries())
        this.links.push({ from, to, relay: await Relay.open(`127.0.0.1:${this.#ports[at]}`) });
    }
    for (const id of this.ids) this.start(id);
  }

  start(id: string): void {
    const run = `${id}-${this.#logPaths.length}`;
    const [diary, port] = [join(this.#folder, `${run}.jsonl`), this.#ports[this.members.indexOf(id)]];
    const links = this.links.filter(({ from }) => from === id);
    const members = Object.fromEntries(links.map(({ to, relay }) => [to, relay.address]));
    const home = port === undefined ? null : { directory: join(this.#folder, id), port };
    const setup: Setup = { ...this.#subject, id, run, cluster: basename(this.#folder), members, diary, home };
    const child = fork(this.#program, [JSON.stringify(setup)], {
      execArgv: [],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    const running = { child, status: {} };
    let printed = '';
    child.stderr!.on('data', (text: Buffer) => (printed = (printed + text.toString()).slice(-2000)));
    child.on('message', (update: ProcessStatus) => (running.status = { ...running.status, ...update }));
    child.once('close', (code, signal) => {
      if (!child.killed) this.crashes.push(`crash: ${run} ended with ${code ?? signal}\n${printed}`);
    });
    this.#logPaths.push(diary);
    this.#running.set(id, running);
  }

  /** The latest status that a process has reported. Each command clears `contents`. */
  status(id: string): ProcessStatus {
    return this.#running.get(id)!.status;
  }

  pid(id: string): number {
    return this.#running.get(id)!.child.pid!;
  }

  sendToAll(command: SoakCommand): void {
    for (const running of this.#running.values()) {
      running.status = { ...running.status, contents: undefined };
      running.child.send(command, () => {});
    }
  }

  async kill(id: string): Promise<void> {
    const { child } = this.#running.get(id)!;
    if (child.exitCode === null && child.signalCode === null && child.kill('SIGKILL')) await once(child, 'exit');
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#running.keys(), (id) => this.kill(id)));
    await Promise.all(this.links.map(({ relay }) => relay.close()));
  }
}
