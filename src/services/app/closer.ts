import { Lifetime } from '../../core/waiting/index.ts';
import type { AppEngine } from './app.ts';

/**
 * Creates an engine's `close` function. It closes jobs and streams, then the store, whose locks their handlers may
 * hold, and finally calls `closeShared` to release shared resources such as a pool.
 */
export function createEngineCloser(
  { jobs, streams, store }: Pick<AppEngine, 'jobs' | 'streams' | 'store'>,
  closeShared?: () => Promise<void>,
): () => Promise<void> {
  const lifetime = new Lifetime('the app');
  if (closeShared !== undefined) lifetime.defer(closeShared);
  lifetime.own(store);
  return () => lifetime.close(() => Promise.all([jobs.close(), streams.close()]));
}
