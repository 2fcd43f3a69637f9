import { VirtualClock } from '../../../../src/entries/testing.ts';
import { EmbeddedEngine } from '../../../../src/services/jobs/embedded/engine.ts';
import { MemoryAccess } from '../../../../src/services/jobs/embedded/memory.ts';
import { jobsState } from '../../../../src/services/jobs/embedded/state.ts';

/** Creates an in-memory engine, and returns it with its state and clock. */
export function open(maxBytes = 2 ** 30) {
  const clock = new VirtualClock(0, 1.8e12);
  const access = new MemoryAccess(jobsState({ maxBytes }), clock);
  return { clock, store: access.store, engine: new EmbeddedEngine(access, clock) };
}
