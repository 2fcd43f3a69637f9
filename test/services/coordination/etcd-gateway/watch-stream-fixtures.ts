import { onTestFinished } from 'vitest';
import type { CoordinationStore } from '../../../../src/entries/coordination.ts';
import { accessOf } from '../../../../src/services/coordination/embedded/access.ts';
import { PAGE_BYTES } from '../../../../src/services/coordination/embedded/pages.ts';
import type { Operation } from '../../../../src/services/coordination/embedded/transaction.ts';
import type { WatchSpec, WatchStreamRequest } from '../../../../src/services/coordination/etcd-gateway/requests.ts';
import { WatchFeed } from '../../../../src/services/coordination/etcd-gateway/watch-feed.ts';
import { WatchStream } from '../../../../src/services/coordination/etcd-gateway/watch-stream.ts';
import { ids, StoreCluster } from '../embedded/store-cluster.ts';

export interface WatchResponse {
  readonly header: { readonly revision: number };
  readonly watch_id: bigint | number;
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly cancel_reason?: string;
  readonly compact_revision?: number;
  readonly fragment?: boolean;
  readonly events?: readonly { kv: { key: string; mod_revision: number }; prev_kv?: { value: string } }[];
}

const defaultSpec = { id: 0n, start: 0, withPrevious: false, progressNotify: false, allowsFragments: false };

export function create(key: string, more: Partial<WatchSpec> = {}): WatchStreamRequest {
  return { create: { ...defaultSpec, range: { from: key, to: `${key}\0` }, filters: new Set(), ...more } };
}

/** Three of these values fit in a page, but four do not. */
export const LARGE = 'x'.repeat(0.3 * PAGE_BYTES);

/** Formats a watch response as one line, such as `0 created @1` or `0 a2 a3 @3`. */
export function formatResponse({
  header,
  watch_id: id,
  created,
  canceled,
  compact_revision: compacted,
  fragment,
  events = [],
}: WatchResponse) {
  const words = [created && 'created', canceled && 'canceled', compacted && `compacted ${compacted}`];
  const changes = events.map(({ kv }) => kv.key + kv.mod_revision);
  return [`${id}`, ...words, ...changes, fragment && '...', `@${header.revision}`].filter(Boolean).join(' ');
}

export const revisionsIn = (answers: readonly WatchResponse[]) =>
  answers.flatMap(({ events = [] }) => events.map(({ kv }) => kv.mod_revision));

export async function setUpWatches(where: 'leader' | 'follower' | 'client' = 'leader') {
  const cluster = await StoreCluster.start();
  const leader = cluster.members.get(cluster.leader!)!;
  const follower = ids.find((id) => id !== cluster.leader)!;
  const store: CoordinationStore =
    where === 'client' ? cluster.client().store : where === 'leader' ? leader : cluster.members.get(follower)!;
  const [feed, calls] = [new WatchFeed(store), accessOf(leader).with({})];
  await cluster.settled(store.get('a')); // lets a client discover the leader first
  const put = async (key: string, ...values: string[]): Promise<void> => {
    for (const value of values) await cluster.settled(calls.put(key, value));
  };
  const together = (success: Operation[]) => cluster.settled(calls.transact({ compare: [], success, failure: [] }));

  /** Advances the clock by `ms`, draining the event loop after each millisecond. */
  async function idle(ms: number): Promise<void> {
    for (let left = ms; left > 0; left--) await cluster.clock.run(1).then(() => new Promise(setImmediate));
  }

  /** Opens a watch stream whose client reads only on demand. */
  function open() {
    const [over, unsent] = [new AbortController(), [] as WatchStreamRequest[]];
    let arrive = (): void => {};
    async function* requests(): AsyncGenerator<WatchStreamRequest> {
      for (;;) {
        while (unsent.length === 0) await new Promise<void>((resolve) => (arrive = resolve));
        yield unsent.shift()!;
      }
    }
    const answers = new WatchStream(feed, over.signal).answerEach(requests());
    onTestFinished(() => over.abort());
    let next: Promise<void> | undefined;
    const received: WatchResponse[] = [];
    const take = async (): Promise<void> => {
      received.push((await answers.next()).value as WatchResponse);
      next = undefined;
    };
    /** Reads responses until none arrives for 5 ms. */
    async function read(most = Infinity): Promise<WatchResponse[]> {
      while (received.length < most) {
        next ??= take().catch(() => {});
        await idle(5);
        if ((next as unknown) !== undefined) break;
      }
      return received.splice(0);
    }
    async function send(...some: WatchStreamRequest[]): Promise<void> {
      unsent.push(...some);
      arrive();
      await idle(5);
    }
    return { over, unsent, send, read, lines: async () => (await read()).map(formatResponse) };
  }
  return { cluster, leader, follower, store, feed, calls, put, together, open };
}

export const ALL = { range: { from: '' } };

export const putOf = (key: string, value = ''): Operation => ({
  type: 'put',
  key,
  value,
  lease: '',
  withPrevious: false,
});
