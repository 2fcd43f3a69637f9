import { expect } from 'vitest';
import { type Balancer } from 'quorate/balancer';
import { followEndpoints, type FollowEndpointsOptions } from 'quorate/balancer/layers';
import { type Endpoint } from 'quorate/health';

export type List = readonly Endpoint[] | readonly string[];

/** An endpoint source that the test controls. It counts the calls to `return`. */
export class Source implements AsyncIterable<List> {
  ended = 0;
  #asked: Deferred<IteratorResult<List>> | undefined;

  [Symbol.asyncIterator](): AsyncIterator<List> {
    return {
      next: () => (this.#asked = withResolvers()).promise,
      return: async () => {
        this.ended++;
        return { done: true, value: undefined };
      },
    };
  }

  /** Yields a value, which may be invalid, and waits until the consumer has processed it. */
  async say(value: unknown): Promise<void> {
    this.#asked!.resolve({ done: false, value: value as List });
    await settle();
  }

  end(): void {
    this.#asked!.resolve({ done: true, value: undefined });
  }

  fail(error: unknown): void {
    this.#asked!.reject(error);
  }
}

interface Deferred<T> {
  readonly promise: Promise<T>;
  readonly resolve: (value: T) => void;
  readonly reject: (error: unknown) => void;
}

function withResolvers<T>(): Deferred<T> {
  let resolve!: (value: T) => void;
  let reject!: (error: unknown) => void;
  const promise = new Promise<T>((...both) => ([resolve, reject] = both));
  return { promise, resolve, reject };
}

export async function settle(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await Promise.resolve();
}

interface Following {
  readonly source: Source;
  readonly over: Promise<void>;
  readonly errors: unknown[];
}

export async function follow(
  balancer: Pick<Balancer, 'nodes' | 'add' | 'remove'>,
  options: FollowEndpointsOptions = {},
): Promise<Following> {
  const source = new Source();
  const errors: unknown[] = [];
  const over = followEndpoints(balancer, source, { onError: (error) => errors.push(error), ...options });
  over.catch(() => {});
  await settle();
  return { source, over, errors };
}

export const refused = expect.objectContaining({ code: 'endpoints-refused', outcome: 'failed' });
