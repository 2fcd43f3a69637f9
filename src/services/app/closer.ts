import type { AppEngine } from './app.ts';

/**
 * Creates an engine's `close` function. It closes jobs and streams, then the store, whose locks their handlers may
 * hold, and finally calls `closeShared` to release shared resources such as a pool.
 */
export function createEngineCloser(
  { jobs, streams, store }: Pick<AppEngine, 'jobs' | 'streams' | 'store'>,
  closeShared?: () => Promise<void>,
): () => Promise<void> {
  let closing: Promise<unknown> | undefined;
  return async () => {
    await (closing ??= Promise.all([jobs.close(), streams.close()])
      .finally(() => store.close())
      .finally(closeShared));
  };
}
