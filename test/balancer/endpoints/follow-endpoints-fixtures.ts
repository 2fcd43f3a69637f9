import { expect } from 'vitest';
import { type Balancer } from 'quorate/balancer';
import { followEndpoints, type FollowEndpointsOptions } from 'quorate/balancer/layers';
import { type Endpoint } from 'quorate/health';

export type EndpointList = readonly Endpoint[] | readonly string[];

/** An endpoint source that the test controls. It counts the calls to `return`. */
export class FakeEndpointSource implements AsyncIterable<EndpointList> {
  ended = 0;
  #pendingNext: PromiseWithResolvers<IteratorResult<EndpointList>> | undefined;

  [Symbol.asyncIterator](): AsyncIterator<EndpointList> {
    return {
      next: () => (this.#pendingNext = Promise.withResolvers()).promise,
      return: async () => {
        this.ended++;
        return { done: true, value: undefined };
      },
    };
  }

  /** Yields a value, which may be invalid, and waits until the consumer has processed it. */
  async emit(value: unknown): Promise<void> {
    this.#pendingNext!.resolve({ done: false, value: value as EndpointList });
    await settle();
  }

  end(): void {
    this.#pendingNext!.resolve({ done: true, value: undefined });
  }

  fail(error: unknown): void {
    this.#pendingNext!.reject(error);
  }
}

export async function settle(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await Promise.resolve();
}

interface FollowFixture {
  readonly source: FakeEndpointSource;
  readonly over: Promise<void>;
  readonly errors: unknown[];
}

export async function follow(
  balancer: Pick<Balancer, 'nodes' | 'add' | 'remove'>,
  options: FollowEndpointsOptions = {},
): Promise<FollowFixture> {
  const source = new FakeEndpointSource();
  const errors: unknown[] = [];
  const over = followEndpoints(balancer, source, { onError: (error) => errors.push(error), ...options });
  over.catch(() => {});
  await settle();
  return { source, over, errors };
}

export const refusedError = expect.objectContaining({ code: 'endpoints-refused', outcome: 'failed' });
