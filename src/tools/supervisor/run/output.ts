/**
 * Captures the output of a program through a pipe. A file would not do, because `> /dev/stderr` opens it again and
 * truncates it. A separate process, the output writer, appends to the file, so the output does not depend on the agent.
 */
import { spawn, spawnSync } from 'node:child_process';
import { closeSync, constants, openSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { hasInEnvironment, type ProcessStat } from './processes.ts';

/** The file that receives a run's standard output and standard error. */
export const OUTPUT = 'output';

/** The environment variable that marks the processes of an output writer. */
const WRITER_VARIABLE = 'QUORATE_OUTPUT_WRITER';

/**
 * Copies its input until all processes have closed the pipe. It outlasts a full disk and the signals that stop a
 * service, or the program would get SIGPIPE.
 */
const WRITER = `trap '' HUP INT TERM; until cat; do IFS= read -r line || exit; printf '%s\\n' "$line"; done`;

/**
 * Returns a file descriptor for a run's output, which the caller must close. It is the file itself if no pipe can be
 * set up, as on a file system without FIFOs.
 *
 * @param mark - the environment variables that make the writer one of the run's processes
 */
export function openOutput(directory: string, mark: NodeJS.ProcessEnv): number {
  const file = openSync(join(directory, OUTPUT), 'a', 0o640);
  const env = { ...mark, [WRITER_VARIABLE]: '1', PATH: `/usr/bin:/bin:${process.env.PATH ?? ''}` };
  // The pipes of `spawn` are sockets, which cannot be opened as `/dev/stderr`.
  const fifo = join(directory, 'pipe');
  const opened = [file];
  try {
    if (spawnSync('mkfifo', ['-m', '600', '--', fifo], { env }).status !== 0) return opened.pop()!;
    // Linux opens a FIFO for reading and writing at once, so that the two ends do not wait for each other.
    for (const flags of [constants.O_RDWR, constants.O_RDONLY, constants.O_WRONLY]) opened.push(openSync(fifo, flags));
    const writer = spawn('/bin/sh', ['-c', WRITER], {
      cwd: '/',
      env,
      detached: true,
      stdio: [opened[2], file, 'ignore'],
    });
    writer.on('error', () => {}).unref();
    return writer.pid === undefined ? opened.shift()! : opened.pop()!;
  } finally {
    for (const descriptor of opened) closeSync(descriptor);
    rmSync(fifo, { force: true });
  }
}

/** Whether one of a run's processes belongs to its output writer. */
export function isOutputWriter({ pid }: ProcessStat): boolean {
  return hasInEnvironment(pid, `${WRITER_VARIABLE}=1`);
}
