import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { systemClock } from '../../../src/entries/core.ts';

/** A private server instance started by a test. */
export interface EngineServer {
  /** The server's data folder, which is removed when it stops. */
  readonly folder: string;
  readonly process: ChildProcess;
  /** Kills the server and restarts it with its data. Resolves once it is ready. */
  restart(): Promise<void>;
  /** Stops the server and removes its data. */
  stop(): Promise<void>;
}

/** How {@link startServer} starts a server. */
export interface ServerProgram {
  readonly command: string;
  /** @param folder - an empty folder for the server's data */
  readonly args: (folder: string) => readonly string[];
  readonly options?: SpawnOptions;
  /** A readiness check, or a string that the server prints once it is ready. */
  readonly isReady: ((folder: string) => Promise<boolean>) | string;
  /** @defaultValue 30000 */
  readonly readyWithinMs?: number;
  /** @defaultValue `'SIGTERM'` */
  readonly stopSignal?: NodeJS.Signals;
  /** The signal that simulates a crash. @defaultValue `'SIGKILL'` */
  readonly killSignal?: NodeJS.Signals;
  /** Prepares the folder. @defaultValue nothing */
  readonly prepare?: (folder: string) => Promise<void>;
}

/** Starts a private instance in a temporary folder, and resolves once it is ready. */
export async function startServer(program: ServerProgram): Promise<EngineServer> {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-engine-'));
  const remove = (): Promise<void> => rm(folder, { recursive: true, force: true });
  try {
    await program.prepare?.(folder);
    let process = await run(program, folder);
    return {
      folder,
      get process() {
        return process;
      },
      async restart() {
        await terminate(process, program.killSignal ?? 'SIGKILL');
        process = await run(program, folder);
      },
      async stop() {
        await terminate(process, program.stopSignal);
        await remove();
      },
    };
  } catch (error) {
    await remove();
    throw error;
  }
}

async function run(program: ServerProgram, folder: string): Promise<ChildProcess> {
  const child = spawn(program.command, program.args(folder), { stdio: ['ignore', 'pipe', 'pipe'], ...program.options });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (data: Buffer) => void (output = `${output}${data.toString()}`.slice(-4000)));
  }
  const { isReady, readyWithinMs = 30_000 } = program;
  const started =
    typeof isReady === 'string'
      ? waitForOutput(child, readyWithinMs, () => output.includes(isReady))
      : pollUntilReady(child, readyWithinMs, () => isReady(folder));
  if (await started) return child;
  await terminate(child, program.stopSignal);
  throw new Error(`${program.command} did not start: ${output}`);
}

/** Resolves with whether the program printed the expected output before it exited or timed out. */
function waitForOutput(child: ChildProcess, withinMs: number, hasPrinted: () => boolean): Promise<boolean> {
  return new Promise((resolve) => {
    const cancel = systemClock.after(withinMs, () => resolve(false));
    const settle = (): void => {
      cancel();
      resolve(hasPrinted());
    };
    child.once('close', settle);
    for (const stream of [child.stdout, child.stderr]) stream?.on('data', () => void (hasPrinted() && settle()));
  });
}

/** Resolves with whether the readiness check passed before the program exited or timed out. */
async function pollUntilReady(child: ChildProcess, withinMs: number, check: () => Promise<boolean>): Promise<boolean> {
  for (const deadline = systemClock.now() + withinMs; ; await sleepInBackground(systemClock, 20)) {
    if (await check().catch(() => false)) return true;
    if (child.exitCode !== null || systemClock.now() >= deadline) return false;
  }
}

async function terminate(child: ChildProcess, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
  const ended = child.exitCode !== null || child.signalCode !== null ? null : once(child, 'exit');
  child.kill(signal);
  await ended;
}
