import { expect, it } from 'vitest';
import { Health } from '../../../../src/traffic/rpc/grpc/health.ts';
import { drain } from './client-scene.ts';

const SERVING = { status: 1 };
const NOT_SERVING = { status: 2 };
const SERVICE_UNKNOWN = { status: 3 };

function setUp() {
  const health = new Health(['a', 'b'], () => true);
  const ask = (method: string, service = '') =>
    health.implementation.handlers[method]!({ service } as never, {} as never);
  return { health, ask, watch: (service: string) => ask('Watch', service) as AsyncIterableIterator<object> };
}

it('Health.List returns each service with its own status', () => {
  const { health, ask } = setUp();
  health.set('a', false);
  expect(ask('List')).toEqual({
    statuses: [
      { key: '', value: SERVING },
      { key: 'a', value: NOT_SERVING },
      { key: 'b', value: SERVING },
    ],
  });
});

it('Health.Watch notifies every watcher when a service is added, and ends on close', async () => {
  const { health, watch } = setUp();
  const watches = ['c', 'c', 'c'].map(watch);
  for (const one of watches) expect((await one.next()).value).toEqual(SERVICE_UNKNOWN);
  const waiting = watches.map((one) => one.next());
  health.set('c', true);
  for (const next of waiting) expect((await next).value).toEqual(SERVING);
  health.close();
  for (const one of watches) expect(await drain(one)).toEqual({ items: [] });
});

it('Health.Watch sends one response and ends if the service is already closed', async () => {
  const { health, watch } = setUp();
  health.close();
  expect((await drain(watch('a'))).items).toHaveLength(1);
});
