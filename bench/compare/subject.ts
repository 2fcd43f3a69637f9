/** The code that runs inside a contender's process. */
import { answer } from '../child.ts';
import { descendantCpuSeconds, cpuSecondsOf } from '../cpu-time.ts';
import type { Detail, Sample, Unit } from '../harness.ts';
import { readCounters, stopServers } from './servers.ts';

export type Question =
  | {
      readonly setup: string;
      readonly load: string;
      readonly unit: Unit;
      readonly count: number;
    }
  /** Only starts the servers and clients. */
  | { readonly setup: string }
  | 'close';

/** Measurements that a load reports itself. */
export interface Timing {
  /** @defaultValue the count that `run` was given */
  readonly count?: number;
  /** @defaultValue from the duration of `run` */
  readonly opsPerSecond?: number;
  readonly p50Ms?: number;
  readonly p99Ms?: number;
  readonly details?: readonly Detail[];
}

/** One round of `count` operations. */
export interface Load {
  /** Setup, which is not measured. */
  before?(count: number): Promise<unknown>;
  run(count: number): Promise<Timing | void>;
  /** Finishes background work that `run` has caused. It is part of the CPU time and the counts, but not of the rate. */
  settle?(): Promise<unknown>;
  /** Cleanup, which is not measured. */
  after?(): Promise<unknown>;
}

type Loads = Readonly<Record<string, Load>>;

/** Runs the rounds of one contender. `open` starts servers and clients, and returns its loads by name. */
export function serve<Setup extends string>(open: (setup: Setup) => Promise<Loads>): void {
  let loads: Loads | undefined;
  answer(async (question: Question) => {
    if (question === 'close') return stopServers();
    loads ??= await open(question.setup as Setup);
    return 'load' in question ? measureRound(loads[question.load]!, question.count, question.unit) : undefined;
  });
}

async function measureRound(load: Load, targetCount: number, unit: Unit): Promise<Sample> {
  await load.before?.(targetCount);
  const counters = await readCounters();
  const [othersBefore, ownBefore] = [descendantCpuSeconds(process.pid), cpuSecondsOf(process.pid)];
  const start = performance.now();
  const timing = (await load.run(targetCount)) ?? {};
  const { count = targetCount, opsPerSecond = (1000 * count) / (performance.now() - start), p50Ms, p99Ms } = timing;
  await load.settle?.();
  const [own, others] = [cpuSecondsOf(process.pid) - ownBefore, descendantCpuSeconds(process.pid) - othersBefore];
  const details: Detail[] = [
    { name: 'CPU', unit: 'ns/op', value: (1e9 * (own + others)) / count },
    { name: 'CPU of child processes', unit: 'ns/op', value: (1e9 * others) / count },
  ];
  if (p50Ms !== undefined && unit !== 'ms') details.push({ name: 'p50', unit: 'ms', value: p50Ms });
  if (p99Ms !== undefined) details.push({ name: 'p99', unit: 'ms', value: p99Ms });
  details.push(...(timing.details ?? []));
  for (const [name, value] of Object.entries(await readCounters()))
    details.push({ name, unit: 'ratio', value: (value - counters[name]!) / count });
  await load.after?.();
  return { value: unit === 'ms' ? p50Ms! : opsPerSecond, details };
}

/** A closed-loop load: each caller awaits its call before making the next. Calls are numbered across rounds. */
export function closedLoop(callers: number, call: (number: number) => Promise<unknown>): Load {
  let next = 0;
  return {
    async run(count) {
      const caller = async (): Promise<void> => {
        while (count-- > 0) await call(next++);
      };
      await Promise.all(Array.from({ length: callers }, caller));
    },
  };
}
