/** Measures Raft in a separate process. */
import { answer } from '../child.ts';
import { LOADS, measureBytes, measureSpeed, MEMORY } from './loads.ts';
import { bootstrapRaft } from './raft.ts';

/** The measurement to run. */
export interface CoreQuestion {
  /** The name of one of {@link LOADS}. */
  readonly load: string;
  readonly unit: 'ops/s' | 'bytes';
  /** The payload allocator. Default: `pooled`. */
  readonly memory?: keyof typeof MEMORY;
}

answer(({ load: name, unit, memory = 'pooled' }: CoreQuestion): number => {
  const load = LOADS.find((one) => one.name === name)!;
  return (unit === 'ops/s' ? measureSpeed : measureBytes)(bootstrapRaft, load, MEMORY[memory]);
});
