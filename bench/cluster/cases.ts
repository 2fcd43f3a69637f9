import type { Case, Detail, Sample } from '../harness.ts';
import type { LoadResult } from './client.ts';
import type { Cost, LoadOptions } from './cluster.ts';

/** The numbers of concurrent clients to measure. */
export const CLIENTS = [1, 64, 256];
const CONNECTIONS = 8;
const VALUE_BYTES = 128;

/** A cluster that can be put under load. */
export interface Subject {
  load(options: LoadOptions): Promise<LoadResult & { readonly cost?: Cost }>;
  /** Like `load`, but also reports the CPU time per put. */
  measure?(options: LoadOptions): Promise<LoadResult & { readonly cost: Cost }>;
  stop(): Promise<void>;
  /** Starts the processes before each block of rounds, and ends them between two blocks. */
  readonly blocks?: Pick<Case, 'start' | 'restart'>;
}

/** A cluster that has new processes in each block of rounds. */
export function restartable(open: () => Promise<Subject>): Subject {
  let running: Promise<Subject> | undefined;
  const start = (): Promise<Subject> => (running ??= open());
  const stop = async (): Promise<void> => {
    await (await running)?.stop();
    running = undefined;
  };
  return {
    load: (options) => start().then((cluster) => cluster.measure?.(options) ?? cluster.load(options)),
    stop,
    blocks: { start, restart: stop },
  };
}

/** Returns the load options for a number of clients, without a duration. */
export function loadOptionsFor(clients: number): Omit<LoadOptions, 'seconds'> {
  return { clients, connections: Math.min(CONNECTIONS, clients), valueBytes: VALUE_BYTES };
}

/** Clusters with their peer labels. The baseline cluster has the label `null`. */
export type Contenders = readonly (readonly [peer: string | null, subject: Subject])[];

/** The cases of clusters that take turns under each load, and are stopped after the last round. */
export function sideBySide(contenders: Contenders, loads: readonly number[] = CLIENTS): Case[] {
  const cases = loads.flatMap((clients) => contenders.map(([peer, subject]) => caseOf(clients, subject, peer)));
  const close = async (): Promise<void> => {
    for (const [, subject] of contenders) await subject.stop();
  };
  return [{ ...cases[0]!, close }, ...cases.slice(1)];
}

function caseOf(clients: number, subject: Subject, peer: string | null): Case {
  const measure = async (seconds: number): Promise<Sample> => {
    const options = { ...loadOptionsFor(clients), seconds };
    const { opsPerSecond, p50Ms, p99Ms, cost } = await (subject.measure?.(options) ?? subject.load(options));
    const details: Detail[] = [
      { name: 'p50', unit: 'ms', value: p50Ms },
      { name: 'p99', unit: 'ms', value: p99Ms },
    ];
    for (const [role, value] of Object.entries<number>({ ...cost }))
      details.push({ name: `CPU of the ${role}`, unit: 'ns/op', value });
    return { value: opsPerSecond, details };
  };
  return { name: `${clients} clients`, unit: 'ops/s', measure, ...subject.blocks, ...(peer !== null && { peer }) };
}
