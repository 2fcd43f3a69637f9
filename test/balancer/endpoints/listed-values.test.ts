import { expect, it } from 'vitest';
import { followEndpoints, ReportedWeights, RoundRobin } from 'quorate/balancer';
import type { Endpoint } from '../../../src/host/members/endpoint.ts';

async function errorsOf(target: Parameters<typeof followEndpoints>[0], list: Endpoint[]): Promise<unknown[]> {
  async function* source() {
    yield list;
  }
  const errors: unknown[] = [];
  await followEndpoints(target, source(), { onError: (error) => errors.push(error) });
  return errors;
}

it('`followEndpoints` treats a missing priority as priority 0', async () => {
  expect(await errorsOf(new RoundRobin(), [{ node: 'a' }, { node: 'b', priority: 0 }])).toEqual([]);
});

it('`followEndpoints` rejects several priorities for a strategy behind ReportedWeights', async () => {
  const errors = await errorsOf(new ReportedWeights(new RoundRobin()), [{ node: 'a' }, { node: 'b', priority: 1 }]);
  expect(errors).toMatchObject([{ code: 'endpoints-refused' }]);
});

it('ReportedWeights returns the listed weight from `stateOf` after reports have scaled it', () => {
  const weights = new ReportedWeights(new RoundRobin({ a: 2, b: 2 }), { blackoutMs: 0 });
  weights.report('a', { requestsPerSecond: 300, utilization: 0.5 }, 0);
  weights.report('b', { requestsPerSecond: 100, utilization: 0.5 }, 0);
  weights.update(0);
  expect(weights.stateOf('a')?.weight).toBe(2);
});
