/** CPU time from `/proc`, so Linux only. */
import { readdirSync, readFileSync } from 'node:fs';

const TICKS_PER_SECOND = 100;

/** A process or thread can exit between being listed and being read. */
function readOrEmpty<Value>(read: () => Value[]): Value[] {
  try {
    return read();
  } catch {
    return [];
  }
}

const fieldsOf = (path: string): number[] =>
  readOrEmpty(() => readFileSync(path, 'latin1').split(') ').at(-1)!.split(' ').map(Number));

/** The CPU time of all threads of a process so far, in seconds. */
export function cpuSecondsOf(pid: number): number {
  const threads = readOrEmpty(() => readdirSync(`/proc/${pid}/task`));
  return threads.reduce((sum, thread) => sum + (fieldsOf(`/proc/${pid}/task/${thread}/schedstat`)[0] ?? 0), 0) / 1e9;
}

/** The CPU time of all descendants of a process so far, including those that have exited, in seconds. */
export function descendantCpuSeconds(root: number): number {
  const processes = readOrEmpty(() => readdirSync('/proc').map(Number).filter(Boolean)).map((pid) => {
    const { 1: parent, 13: user = 0, 14: system = 0 } = fieldsOf(`/proc/${pid}/stat`);
    return { pid, parent, exitedSeconds: (user + system) / TICKS_PER_SECOND };
  });
  const below = (top: number): number =>
    processes.reduce((sum, { pid, parent, exitedSeconds }) => {
      if (pid === top) return sum + exitedSeconds;
      return parent === top ? sum + cpuSecondsOf(pid) + below(pid) : sum;
    }, 0);
  return below(root);
}
