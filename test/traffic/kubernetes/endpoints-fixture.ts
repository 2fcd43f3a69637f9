import { onTestFinished } from 'vitest';
import type { QuorateError } from '../../../src/entries/core.ts';
import type { Endpoint } from '../../../src/entries/health.ts';
import { kubernetesEndpoints, type KubernetesEndpointsOptions } from '../../../src/entries/kubernetes.ts';
import { nextTurn } from '../../support/next-turn.ts';
import { MockApi } from './mock-api.ts';

/**
 * Follows the Service `stock` on a mock API, with maximum backoff. Resolves once the first list and watch have been
 * answered.
 */
export async function follow(
  items: readonly object[],
  options: Partial<KubernetesEndpointsOptions> = {},
  answer: MockApi['answer'] = () => undefined,
) {
  const api = Object.assign(new MockApi(), { items, answer });
  const client = api.client();
  const errors: QuorateError[] = [];
  const onError = (error: unknown): void => void errors.push(error as QuorateError);
  const source = kubernetesEndpoints(client, { service: 'stock', onError, random: () => 1, ...options });
  onTestFinished(() => source.close());
  const lists: (readonly Endpoint[])[] = [];
  const ended = (async () => {
    for await (const list of source) lists.push(list);
  })();
  await nextTurn();
  const nodes = (): string[] | undefined => lists.at(-1)?.map(({ node }) => node);
  const codes = (): string[] => errors.map(({ code }) => code);
  return { api, clock: api.clock, client, source, ended, lists, nodes, errors, codes };
}
