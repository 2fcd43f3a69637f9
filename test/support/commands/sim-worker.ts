import { simulations, type SimulationFlags } from './simulations.ts';

/** Seeds for a worker to run. */
export interface Block {
  readonly protocol: string;
  readonly first: number;
  readonly count: number;
  /** Whether to run each seed twice and require identical traces. */
  readonly twice: boolean;
  readonly flags: SimulationFlags;
}

/** The result of a block, up to the first failing seed. */
export interface BlockResult {
  readonly first: number;
  readonly runs: number;
  readonly steps: number;
  readonly simulatedMs: number;
  readonly traces: readonly number[];
  /** The failing seed and its error, or `null` if all seeds passed. */
  readonly failed: { readonly seed: number; readonly message: string } | null;
}

/** Runs the seeds of a block, in order. */
export function runBlock({ protocol, first, count, twice, flags }: Block): BlockResult {
  const simulate = simulations[protocol]!.run;
  const total = { steps: 0, simulatedMs: 0, traces: [] as number[] };
  for (let seed = first; seed < first + count; seed++) {
    try {
      const run = simulate({ ...flags, seed });
      if (twice && simulate({ ...flags, seed }).trace !== run.trace) throw new Error('two runs of one seed differ');
      total.steps += run.steps;
      total.simulatedMs += run.simulatedMs;
      total.traces.push(run.trace);
    } catch (error) {
      return { first, runs: seed - first + 1, ...total, failed: { seed, message: (error as Error).message } };
    }
  }
  return { first, runs: count, ...total, failed: null };
}

if (process.send !== undefined) {
  process.on('message', (block: Block) => process.send?.(runBlock(block)));
  process.on('disconnect', () => process.exit());
}
