import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

/** The exit status and output of a demo process. */
export interface DemoResult {
  /** The exit code, or the signal. */
  readonly code: number | NodeJS.Signals;
  readonly stdout: string;
  readonly stderr: string;
}

/** A running demo process. */
export interface DemoProcess {
  readonly child: ChildProcess;
  /** The process's `TMPDIR`. */
  readonly temporary: string;
  /** Resolves once any stderr line, past or future, contains the text. */
  waitForStderr(text: string): Promise<void>;
  /** Resolves when the process and all its children have exited, since they share its stderr. */
  readonly ended: Promise<DemoResult>;
}

/** Starts an example that is bundled in a folder. */
export function startDemo(bundle: string, temporary: string, args: readonly string[]): DemoProcess {
  const child = spawn(process.execPath, [join(bundle, 'main.mjs'), ...args], {
    env: { ...process.env, TMPDIR: temporary },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let [stdout, stderr] = ['', ''];
  child.stdout.on('data', (chunk: Buffer) => (stdout += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
  const lines = createInterface({ input: child.stderr });
  const ended = once(child, 'close').then(([code, signal]): DemoResult => ({ code: code ?? signal, stdout, stderr }));
  const waitForStderr = (text: string): Promise<void> =>
    new Promise((resolve, reject) => {
      if (
        stderr
          .split('\n')
          .slice(0, -1)
          .some((line) => line.includes(text))
      )
        resolve();
      lines.on('line', (line) => line.includes(text) && resolve());
      void ended.then(() => reject(new Error(`"${text}" was never said, but: ${stderr}`)));
    });
  return { child, temporary, waitForStderr, ended };
}
