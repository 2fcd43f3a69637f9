import { readdirSync, readFileSync } from 'node:fs';
import { unlessThrown } from '../../../base/core/returned.js';

/** Names one process for ever: pids are used again, and start times are counted from the start of the machine. */
export interface ProcessId {
  readonly pid: number;
  /** When it started, in ticks since the machine did. */
  readonly startTicks: string;
  /** Which start of the machine. */
  readonly boot: string;
}

/** What Linux says of a process. */
export interface ProcessFacts {
  readonly pid: number;
  /** `Z` for one that has ended, and that its parent has not asked about. */
  readonly state: string;
  readonly group: number;
  readonly startTicks: string;
}

const BOOT_ID = '/proc/sys/kernel/random/boot_id';

/** Which start of the machine this is. */
function bootId(): string {
  return readFileSync(BOOT_ID, 'utf8').trim();
}

/** The id of a process that runs. */
export function processIdOf(pid: number): ProcessId | null {
  const facts = readProcess(pid);
  return facts && { pid, startTicks: facts.startTicks, boot: bootId() };
}

/** What is known of a process; `null` when there is none. */
export function readProcess(pid: number): ProcessFacts | null {
  return parseStat(readOrNothing(`/proc/${pid}/stat`));
}

/** Reads a line of `/proc/PID/stat`: the name of the program stands in parentheses, and may contain some itself. */
export function parseStat(text: string): ProcessFacts | null {
  const pid = Number.parseInt(text, 10);
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const [state = '', , group] = fields;
  const startTicks = fields[19];
  if (!(pid > 0) || !text.includes(')') || startTicks === undefined || !/^\d+$/.test(startTicks)) return null;
  return { pid, state, group: Number(group), startTicks };
}

/** Whether this very process still runs. One that has ended and waits for its parent does not. */
export function isAlive({ pid, startTicks, boot }: ProcessId): boolean {
  const facts = readProcess(pid);
  return facts !== null && facts.startTicks === startTicks && isRunning(facts) && boot === bootId();
}

function isRunning({ state }: ProcessFacts): boolean {
  return state !== 'Z' && state !== 'X';
}

/** All processes that run. Costs some milliseconds on a busy machine. */
function listProcesses(): readonly ProcessFacts[] {
  return pids()
    .map(readProcess)
    .filter((facts) => facts !== null && isRunning(facts)) as readonly ProcessFacts[];
}

function pids(): readonly number[] {
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => pid > 0);
}

/** Whether a process was started with this in its environment, by itself or by those that started it. */
function hasInEnvironment(pid: number, assignment: string): boolean {
  return `\0${readOrNothing(`/proc/${pid}/environ`)}`.includes(`\0${assignment}\0`);
}

/** Whether a process has this among its arguments. */
export function isArgumentOfAny(argument: string): boolean {
  return pids().some((pid) => `\0${readOrNothing(`/proc/${pid}/cmdline`)}`.includes(`\0${argument}\0`));
}

/** The text of a file; nothing if it cannot be read. */
export function readOrNothing(path: string): string {
  // It throws if the process has ended, or belongs to another user.
  return unlessThrown(() => readFileSync(path, 'utf8')) ?? '';
}

/**
 * What runs of a process and all that it has started: its group, and whatever left the group but kept the mark in its environment.
 *
 * A group is known to be the right one by its leader, or by a member with the mark: the number of a group is not used again while it has
 * members.
 */
export function remainsOf(leader: ProcessId, mark: string): readonly ProcessFacts[] {
  if (leader.boot !== bootId()) return [];
  const all = listProcesses().filter(({ pid }) => pid !== process.pid);
  const marked = all.filter(({ pid }) => hasInEnvironment(pid, mark));
  const isSameGroup =
    readProcess(leader.pid)?.startTicks === leader.startTicks || marked.some(({ group }) => group === leader.pid);
  const isIn = new Set(marked);
  return all.filter((facts) => isIn.has(facts) || (isSameGroup && facts.group === leader.pid));
}

/** Sends a signal to processes, each of which is looked at once more before. */
export function signalAll(processes: readonly ProcessFacts[], signal: NodeJS.Signals): void {
  for (const { pid, startTicks } of processes) {
    if (readProcess(pid)?.startTicks !== startTicks) continue;
    // It throws if the process has just ended, or belongs to another user.
    unlessThrown(() => process.kill(pid, signal));
  }
}
