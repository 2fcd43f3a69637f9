import { ignoreRejection } from '../../core/callback-results.ts';
import type { Follower } from '../../core/waiting/feed.ts';
import { checkSignal, Feed, Lifetime } from '../../core/waiting/index.ts';
import type { Endpoint } from './endpoint.ts';
import type { EndpointSource, SourceOptions } from './member-source.ts';

/** The open sources of a part that publishes its members. They end with the part. */
export class Sources {
  readonly #feeds = new Set<Feed<readonly Endpoint[]>>();
  readonly #lifetime = new Lifetime('the source of endpoints');

  open(
    { signal }: SourceOptions,
    newest: (follower: Follower) => Endpoint[] | undefined,
    isKnown: () => boolean,
  ): EndpointSource {
    const stop = (): void => void this.#feeds.delete(feed);
    const feed = new Feed<readonly Endpoint[]>({ newest, isKnown, signal: checkSignal(signal), stop });
    this.#feeds.add(feed);
    if (this.#lifetime.isClosed) feed.end();
    return feed;
  }

  changed(): void {
    for (const feed of this.#feeds) feed.changed();
  }

  /** Resolves once the balancers and other parts that follow the sources have applied the current list. */
  async applied(): Promise<void> {
    for (const feed of this.#feeds) await feed.applied();
  }

  close(): void {
    void this.#lifetime.close();
    for (const feed of this.#feeds) feed.end();
  }
}

/** Maps members with a user's `toEndpoint`. Like `null`, the results `undefined` and `false` leave a member out. */
export function toEndpoints<Member>(
  members: readonly Member[],
  toEndpoint: (member: Member) => Endpoint | string | null,
): Endpoint[] {
  return members
    .map(toEndpoint)
    .flatMap((result) => (typeof result === 'string' ? { node: result } : ignoreRejection(result) || []));
}

/** Returns a view of a source whose `next` and `return` are those of one reader. All else is the source's own. */
export function viewFor<Source extends object>(source: Source, reader: AsyncIterator<unknown>): Source {
  const view: Source = new Proxy(source, {
    get(_, key): unknown {
      if (key === Symbol.asyncIterator) return () => view;
      const owner = key === 'next' || key === 'return' ? reader : source;
      const value: unknown = Reflect.get(owner, key);
      return typeof value === 'function' && key !== 'constructor' ? value.bind(owner) : value;
    },
  });
  return view;
}
