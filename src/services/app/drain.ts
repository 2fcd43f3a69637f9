import { waitAtMost } from '../../base/waiting/limit.js';
import { afterOtherWork, CLOSE_MS, drainTogether, workOf } from '../../base/waiting/work.js';
import type { CoordinationStore } from '../coordination/store.js';
import type { Jobs } from '../jobs/jobs.js';
import type { Streams } from '../stream/streams.js';
import type { Coordinator } from '../transaction/coordinator/coordinator.js';

/** The parts of an app on which the user's code runs. */
interface Working {
  readonly store: CoordinationStore;
  readonly jobs: Jobs;
  readonly streams: Streams;
  readonly sagas?: Coordinator | undefined;
}

/** The first phase of closing an app: all its work drains together, and its coordinator closes. Engines stay usable. */
export function drainApp({ store, jobs, streams, sagas }: Working): Promise<void> {
  const owners = [store, jobs.engine, streams.engine, sagas];
  const drain = async (): Promise<void> => {
    await drainTogether(workOf(owners));
    // If the engine is away, only closing it ends the coordinator's last request.
    if (sagas !== undefined) await waitAtMost({ clock: store.clock, timeoutMs: CLOSE_MS }, sagas.close());
  };
  return afterOtherWork(null, drain, workOf(owners));
}
