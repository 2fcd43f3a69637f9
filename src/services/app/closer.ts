import type { AppEngine } from './app.js';

/** Creates an engine's `close` function. The store closes after the handlers have ended, since they may hold locks. */
export function closerOf(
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
