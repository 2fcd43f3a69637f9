/** Finds, identifies and signals processes through Linux's `/proc`. */
import { readdirSync, readFileSync } from 'node:fs';
import { tryOrUndefined } from '../../../core/callback-results.ts';

/**
 * Identifies a process uniquely. A pid is not enough because pids are reused, and start times are relative to a boot.
 */
export interface ProcessId {
  readonly pid: number;
  /** The start time, in clock ticks since boot. */
  readonly startTicks: string;
  /** The machine's boot id. */
  readonly boot: string;
}

/** The fields of `/proc/PID/stat` that the agent uses. */
export interface ProcessStat {
  readonly pid: number;
  /** The state letter, such as `Z` for a zombie. */
  readonly state: string;
  readonly group: number;
  readonly startTicks: string;
}

const BOOT_ID = '/proc/sys/kernel/random/boot_id';

function bootId(): string {
  return readFileSync(BOOT_ID, 'utf8').trim();
}

/** Returns the unique id of a process, or `null` if it does not exist. */
export function readProcessId(pid: number): ProcessId | null {
  const stat = readProcess(pid);
  return stat && { pid, startTicks: stat.startTicks, boot: bootId() };
}

/** Reads a process's status, or returns `null` if it does not exist. */
export function readProcess(pid: number): ProcessStat | null {
  return parseStat(readOrEmpty(`/proc/${pid}/stat`));
}

/** Parses `/proc/PID/stat`. The program name is in parentheses, and may itself contain parentheses. */
export function parseStat(text: string): ProcessStat | null {
  const pid = Number.parseInt(text, 10);
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const [state = '', , group] = fields;
  const startTicks = fields[19];
  if (!(pid > 0) || !text.includes(')') || startTicks === undefined || !/^\d+$/.test(startTicks)) return null;
  return { pid, state, group: Number(group), startTicks };
}

/** Whether this exact process is still running. A zombie does not count. */
export function isAlive({ pid, startTicks, boot }: ProcessId): boolean {
  const stat = readProcess(pid);
  return stat !== null && stat.startTicks === startTicks && isRunning(stat) && boot === bootId();
}

function isRunning({ state }: ProcessStat): boolean {
  return state !== 'Z' && state !== 'X';
}

/** Lists all running processes. Takes a few milliseconds on a busy machine. */
function listProcesses(): readonly ProcessStat[] {
  return pids()
    .map(readProcess)
    .filter((stat) => stat !== null && isRunning(stat)) as readonly ProcessStat[];
}

function pids(): readonly number[] {
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => pid > 0);
}

/** Whether a process's initial environment contains the given `NAME=value`. */
export function hasInEnvironment(pid: number, assignment: string): boolean {
  return `\0${readOrEmpty(`/proc/${pid}/environ`)}`.includes(`\0${assignment}\0`);
}

/** Whether any process has the given command-line argument. */
export function isArgumentOfAny(argument: string): boolean {
  return pids().some((pid) => `\0${readOrEmpty(`/proc/${pid}/cmdline`)}`.includes(`\0${argument}\0`));
}

/** Reads a file, or returns `''` if it cannot be read. */
export function readOrEmpty(path: string): string {
  // Reading a `/proc` file fails if its process has exited or belongs to another user.
  return tryOrUndefined(() => readFileSync(path, 'utf8')) ?? '';
}

/**
 * Returns the running processes of one execution of a program: the leader's process group, plus any process that left
 * the group but has `mark` in its environment.
 *
 * The group's id may have been reused by unrelated processes, so the group is included only if it still contains the
 * original leader or a process with `mark`.
 */
export function findProcessTree(leader: ProcessId, mark: string): readonly ProcessStat[] {
  if (leader.boot !== bootId()) return [];
  const all = listProcesses().filter(({ pid }) => pid !== process.pid);
  const marked = all.filter(({ pid }) => hasInEnvironment(pid, mark));
  const isSameGroup =
    readProcess(leader.pid)?.startTicks === leader.startTicks || marked.some(({ group }) => group === leader.pid);
  const markedSet = new Set(marked);
  return all.filter((stat) => markedSet.has(stat) || (isSameGroup && stat.group === leader.pid));
}

/** Sends a signal to processes, after rechecking that each pid has not been reused. */
export function signalAll(processes: readonly ProcessStat[], signal: NodeJS.Signals): void {
  for (const { pid, startTicks } of processes) {
    if (readProcess(pid)?.startTicks !== startTicks) continue;
    // Ignore errors: `kill` throws if the process has just exited or belongs to another user.
    tryOrUndefined(() => process.kill(pid, signal));
  }
}
