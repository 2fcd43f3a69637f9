import type { Clock } from '../../core/clock.ts';
import { INTERNALS } from '../../core/copies.ts';
import { waitAtMost } from '../../core/waiting/timeout.ts';
import { closeAfterDrain, CLOSE_MS, DRAIN_MS, workOf } from '../../core/waiting/work.ts';
import { beginDrain, drainStore } from '../coordination/drain.ts';
import type { CoordinationStore } from '../coordination/store.ts';
import type { Jobs } from '../jobs/jobs.ts';
import type { Streams } from '../stream/streams.ts';
import type { Coordinator } from '../transaction/coordinator/coordinator.ts';

/** The parts of an app on which the user's code runs. */
interface DrainTargets {
  readonly store: CoordinationStore;
  readonly jobs: Jobs;
  readonly streams: Streams;
  readonly sagas?: Coordinator | undefined;
}

/**
 * The first phase of closing an app: waits for running handlers, saga steps and lock holders, and then closes the saga
 * coordinator. The engines stay open, so that this work can finish.
 */
export function drainApp({ store, jobs, streams, sagas }: DrainTargets): Promise<void> {
  const { clock } = store;
  const deadline = clock.now() + DRAIN_MS;
  // Pending writes of jobs and streams share this deadline, instead of each engine waiting anew when it closes.
  for (const part of [jobs, streams]) part[INTERNALS].flushDeadline = deadline;
  const owners = [store, jobs.engine, streams.engine, sagas];
  const drain = async (): Promise<void> => {
    await drainStore(store, owners, deadline);
    await closeSagas(clock, sagas);
  };
  beginDrain(store);
  return closeAfterDrain(null, drain, workOf(owners));
}

/**
 * Closes the saga coordinator, and waits only briefly: if the engine is unavailable, the coordinator's last request
 * ends only when the engine closes.
 */
export async function closeSagas(clock: Clock, sagas: Coordinator | undefined): Promise<void> {
  if (sagas !== undefined) await waitAtMost({ clock, timeoutMs: CLOSE_MS }, sagas.close());
}
