import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach } from 'vitest';
import {
  openAgent,
  type Agent,
  type AgentEvent,
  type AgentOptions,
  type ProgramStatus,
} from '../../../src/entries/supervisor.ts';
import { findProcessTree } from '../../../src/tools/supervisor/run/processes.ts';

/** Tracks agents and temporary folders, and cleans up the agents, their programs and the folders after each test. */
export class Agents {
  readonly #open: Agent[] = [];
  readonly #folders: string[] = [];
  readonly #cleanups: (() => Promise<void>)[] = [];

  constructor() {
    afterEach(async () => {
      await Promise.all(this.#cleanups.splice(0).map((end) => end()));
      await Promise.all(this.#open.splice(0).map((agent) => agent.close()));
      for (const folder of this.#folders.splice(0)) rmSync(folder, { recursive: true, force: true });
    });
  }

  /** Registers a cleanup that runs after the test, before the agents close. */
  onEnd(end: () => Promise<void>): void {
    this.#cleanups.push(end);
  }

  folder(): string {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-agent-'));
    this.#folders.push(folder);
    return folder;
  }

  async open(options: Partial<AgentOptions>): Promise<Agent> {
    const agent = await openAgent({ directory: this.folder(), ...options });
    this.#open.push(agent);
    return agent;
  }
}

/** Resolves with the next event that has this name, and this text in its message. */
export function nextEvent(agent: Agent, name: string, text = ''): Promise<AgentEvent> {
  return new Promise((resolve) => {
    const end = agent.events((event) => {
      if (event.name !== name || !event.message.includes(text)) return;
      end();
      resolve(event);
    });
  });
}

export function statusOf(agent: Agent, name: string): ProgramStatus {
  return agent.status().programs.find((program) => program.name === name)!;
}

/** Wraps a script in `sh -c`. */
export function shell(script: string): readonly string[] {
  return ['sh', '-c', script];
}

/** Reads the captured output of a run. */
export function outputOf(run: string): string {
  return readFileSync(join(run, 'output'), 'utf8');
}

/** The processes that write a run's output to its file. */
export const WRITER_PROCESSES = 2;

/** Counts the processes of a run that are still alive. */
export function countProcesses(run: string): number {
  const [boot = '', pid, ...fields] = readFileSync(join(run, 'process'), 'utf8').split(' ');
  const startTicks = fields[fields.indexOf('(sh)') + 20]!;
  return findProcessTree({ boot, pid: Number(pid), startTicks }, `QUORATE_RUN=${run}`).length;
}
