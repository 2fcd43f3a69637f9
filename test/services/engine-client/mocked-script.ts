import { onTestFinished, vi } from 'vitest';
import { RedisConnections } from '../../../src/engines/redis/connections.ts';
import { checkScriptOptions, ScriptClient } from '../../../src/engines/redis/script-client.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

/** Mocks the Redis script calls for the current test. */
export function mockScript() {
  const run = vi.spyOn(ScriptClient.prototype, 'run').mockResolvedValue([]);
  const listen = vi.spyOn(ScriptClient.prototype, 'listen').mockReturnValue(() => {});
  onTestFinished(() => {
    run.mockRestore();
    listen.mockRestore();
  });
  const settings = checkScriptOptions({ url: 'redis://unused.invalid', prefix: 'p:', clock: new VirtualClock() });
  const publish = (message: string | null) => listen.mock.lastCall![0](message);
  return { run, settings, publish, Redis: class {} as never, options: { signal: new AbortController().signal } };
}

/** Makes Redis report an eviction policy for the current test. */
export function mockEvictionPolicy(): void {
  const info = vi
    .spyOn(RedisConnections.prototype, 'info')
    .mockResolvedValue('maxmemory:1000\nmaxmemory_policy:allkeys-lru');
  onTestFinished(() => info.mockRestore());
}
