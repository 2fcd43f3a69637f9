import { readdirSync, readFileSync } from 'node:fs';

/** Processor time of all threads of a process so far, in seconds. For Linux. */
export function cpuSecondsOf(pid: number): number {
  const nsOf = (thread: string): number =>
    Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'latin1').split(' ')[0]);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + nsOf(thread), 0) / 1e9;
}
