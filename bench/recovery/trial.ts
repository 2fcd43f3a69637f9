import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import type { Scratch } from '../cluster/scratch.ts';
import type { Network } from './network.ts';

/** The election timeout of all stores. The heartbeat interval is a tenth of this. */
export const ELECTION_MS = 500;

/** A response counts as lost after this many election timeouts. */
const MAX_TIMEOUTS = 10;

/** The duration of a partition, and the idle time before a fault, in election timeouts. */
const PARTITION_TIMEOUTS = 3;
const IDLE_TIMEOUTS = 2;

/** How long all members may take to start and agree on a leader. */
export const READY_TIMEOUT_MS = 30_000;

export const FAULTS = ['kill', 'freeze', 'cut'] as const;
export type Fault = (typeof FAULTS)[number];

/** Resources shared by all clusters of a run. */
export interface TrialEnvironment {
  readonly network: Network;
  readonly scratch: Scratch;
}

/** Three members, a client that writes, and another that only watches. */
export interface Subject {
  /** The protocol's name in the results. */
  readonly protocol: string;
  readonly peer?: string;
  readonly members: ChildProcess[];
  /** Starts a member from its stored data. */
  start(member: number): ChildProcess;
  /** The leader's index, or `null` unless all members are up and agree on it. */
  leader(): Promise<number | null>;
  /** Writes a value. The promises resolve when the writer has its answer, and when the watch has the value. */
  write(value: string): { readonly write: Promise<unknown>; readonly watch: Promise<unknown> };
  close(): void | Promise<void>;
}

/** Recovery times, in election timeouts. */
export type RecoveryTimes = Record<'write' | 'watch', number>;

let writes = 0;

/**
 * Injects a fault into all clusters simultaneously, so that no cluster is measured while another is starting a process.
 */
export async function runTrial(fault: Fault, subjects: readonly Subject[], network: Network): Promise<RecoveryTimes[]> {
  await Promise.all(subjects.map(waitForLeader));
  await Promise.all(subjects.map((subject) => measureRecovery(subject.write(String(++writes)))));
  await setTimeout((IDLE_TIMEOUTS + Math.random() / 10) * ELECTION_MS); // a random point between two heartbeats
  if (fault === 'cut') {
    network.cut();
    const waiting = subjects.map((subject) => subject.write(String(++writes)));
    await setTimeout(PARTITION_TIMEOUTS * ELECTION_MS);
    network.heal();
    return Promise.all(waiting.map(measureRecovery));
  }
  const leaders = await Promise.all(subjects.map(waitForLeader));
  const times = await Promise.all(
    subjects.map((subject, i) => {
      subject.members[leaders[i]!]!.kill(fault === 'kill' ? 'SIGKILL' : 'SIGSTOP');
      return measureRecovery(subject.write(String(++writes)));
    }),
  );
  await Promise.all(subjects.map((subject, i) => revive(fault, subject, leaders[i]!)));
  return times;
}

async function revive(fault: Fault, subject: Subject, member: number): Promise<void> {
  const process = subject.members[member]!;
  if (fault === 'freeze') return void process.kill('SIGCONT');
  if (process.signalCode === null) await once(process, 'exit');
  subject.members[member] = subject.start(member);
}

async function measureRecovery(waiting: ReturnType<Subject['write']>): Promise<RecoveryTimes> {
  const start = performance.now();
  const never = setTimeout(MAX_TIMEOUTS * ELECTION_MS, Infinity, { ref: false });
  const time = (answer: Promise<unknown>): Promise<number> =>
    Promise.race([answer.then(() => (performance.now() - start) / ELECTION_MS), never]);
  const [write, watch] = await Promise.all([time(waiting.write), time(waiting.watch)]);
  return { write, watch };
}

async function waitForLeader(subject: Subject): Promise<number> {
  for (const deadline = performance.now() + READY_TIMEOUT_MS; performance.now() < deadline; await setTimeout(50)) {
    const leader = await subject.leader();
    if (leader !== null) return leader;
  }
  throw new Error(
    `the members of ${subject.peer ?? subject.protocol} agreed on no leader within ${READY_TIMEOUT_MS} ms`,
  );
}
