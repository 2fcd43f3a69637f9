/**
 * The Kubernetes list-and-watch pattern: list all objects once, then apply a stream of changes, and list again if the
 * stream cannot be resumed.
 */
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import { retryAfterOf } from '../../core/reason.ts';
import type { Report } from '../../core/report.ts';
import { backOffMs, sleepInBackground, type BackOff } from '../../core/waiting/index.ts';
import { describeCall, type ApiCall } from './calls.ts';
import type { KubernetesClient } from './client.ts';
import { errorOfResponse } from './errors.ts';
import { fieldsOf, malformedAnswer, type JsonFields } from './responses.ts';

/** A local cache of Kubernetes objects. A method that throws must leave it unchanged. */
export interface ObjectCache {
  put(name: string, object: JsonFields): void;
  delete(name: string): void;
}

/** The validated settings of a {@link ListWatch}. */
export interface ListWatchSettings<Cache extends ObjectCache> extends BackOff {
  readonly client: KubernetesClient;
  /** The objects to list and watch. */
  readonly selection: Pick<ApiCall, 'resource' | 'namespace' | 'query'>;
  /** Creates an empty cache. Each list fills a new one, so the old cache stays in use until the list is complete. */
  readonly createCache: () => Cache;
  readonly onChange: (cache: Cache) => void;
  /**
   * The minimum duration of a watch. The server is asked to end each watch after a random 1 to 2 times this duration.
   */
  readonly watchMs: number;
  readonly random: () => number;
  readonly report: Report;
  readonly signal: AbortSignal;
}

const [PAGE_SIZE, MAX_PAGES] = [100, 1000];

/** A watch that stayed open this long resets the backoff, however it ended. */
const STABLE_MS = 10_000;

/** The cap on `Retry-After`. */
const MAX_RETRY_AFTER_MS = 300_000;

/** After these errors, the watch can resume from its `resourceVersion`. Any other error forces a new list. */
const RESUMABLE = ['unreachable', 'connection-lost', 'rate-limited'];

/** Keeps a cache of objects up to date: lists them, then watches from the list's `resourceVersion`. */
export class ListWatch<Cache extends ObjectCache> {
  readonly #settings: ListWatchSettings<Cache>;
  /** The cache and its `resourceVersion`; `undefined` if a new list is needed. */
  #state: { readonly cache: Cache; version: string } | undefined;
  /** The number of watch attempts since a watch last stayed open (see `STABLE_MS`). The backoff grows with it. */
  #rounds = 0;

  constructor(settings: ListWatchSettings<Cache>) {
    this.#settings = settings;
  }

  /** Runs until the signal aborts, and never rejects. Only the first list keeps the process alive. */
  async run(): Promise<void> {
    const { client, signal } = this.#settings;
    for (let isFirst = true; !signal.aborted; isFirst = false)
      await sleepInBackground(client.clock, await this.#runRound(isFirst), signal);
  }

  /** Lists if necessary, then runs one watch. Returns the backoff before the next round. */
  async #runRound(isFirst: boolean): Promise<number> {
    const { random, report, signal } = this.#settings;
    const isResuming = this.#state !== undefined;
    let retryAfterMs = 0;
    try {
      if (!isResuming) await this.#list(isFirst);
      await this.#watch();
    } catch (error) {
      if (signal.aborted) return 0;
      if (!RESUMABLE.some((code) => isQuorateError(error, code))) this.#state = undefined;
      // `compacted` (410 Gone) means that the `resourceVersion` has expired. That is normal when resuming a watch, so
      // report it only if the version came from a fresh list.
      if (isResuming && isQuorateError(error, 'compacted')) return backOffMs(this.#settings, 1, random);
      report(error);
      retryAfterMs = Math.min(retryAfterOf(error) ?? 0, MAX_RETRY_AFTER_MS);
    }
    return retryAfterMs + backOffMs(this.#settings, ++this.#rounds, random);
  }

  async #list(isFirst: boolean): Promise<void> {
    const { client, selection, createCache, onChange, signal } = this.#settings;
    const cache = createCache();
    const baseQuery = { ...selection.query, limit: String(PAGE_SIZE) };
    let call: ApiCall = { ...selection, verb: 'list', query: baseQuery };
    for (let pages = 0; pages < MAX_PAGES; pages++) {
      const page = await client.request(call, { signal, letsProcessExit: !isFirst });
      const { items, metadata } = page;
      if (items !== null && !Array.isArray(items)) throw malformedAnswer(call, 'has no items');
      for (const item of items ?? []) cache.put(metadataOf(call, item, 'name'), fieldsOf(item));
      const continueToken = fieldsOf(metadata)['continue'];
      if (typeof continueToken !== 'string' || continueToken === '') {
        this.#state = { cache, version: metadataOf(call, page, 'resourceVersion') };
        return onChange(cache);
      }
      call = { ...call, query: { ...baseQuery, continue: continueToken } };
    }
    throw malformedAnswer(call, `has more than ${MAX_PAGES} pages`);
  }

  async #watch(): Promise<void> {
    const { client, selection, watchMs, random, signal } = this.#settings;
    const query = { ...selection.query, resourceVersion: this.#state!.version, allowWatchBookmarks: 'true' };
    const call: ApiCall = { ...selection, verb: 'watch', query };
    let openedAt: number | undefined;
    let events = 0;
    // The threshold is capped at half of `watchMs`. Otherwise, with a small `watchMs`, a watch that ends on schedule
    // would count as a failure.
    const isStable = (): boolean =>
      openedAt !== undefined && client.clock.now() - openedAt >= Math.min(STABLE_MS, watchMs / 2);
    try {
      await client.watch(call, Math.ceil((watchMs * (1 + random())) / 1000), signal, {
        opened: () => void (openedAt = client.clock.now()),
        event: (event) => {
          this.#apply(call, event);
          events++;
        },
      });
    } finally {
      if (isStable()) this.#rounds = 0;
      // List again after a watch with no events. Our `resourceVersion` may be ahead of the server's, as after an etcd
      // restore, and the server then stays silent.
      if (openedAt !== undefined && events === 0) this.#state = undefined;
    }
    if (isStable()) return;
    const message = `the call to ${describeCall(call)} ended early; check the proxies in front of ${client.url}`;
    throw new QuorateError('connection-lost', message);
  }

  #apply(call: ApiCall, { type, object }: JsonFields): void {
    const state = this.#state!;
    if (type === 'ERROR') {
      const { code } = fieldsOf(object);
      throw errorOfResponse(call, typeof code === 'number' ? code : 500, object);
    }
    const version = metadataOf(call, object, 'resourceVersion');
    if (type === 'ADDED' || type === 'MODIFIED') state.cache.put(metadataOf(call, object, 'name'), fieldsOf(object));
    else if (type === 'DELETED') state.cache.delete(metadataOf(call, object, 'name'));
    else if (type !== 'BOOKMARK') throw malformedAnswer(call, 'has an event of an unknown type');
    state.version = version;
    if (type !== 'BOOKMARK') this.#settings.onChange(state.cache);
  }
}

/** Returns a validated field of an object's `metadata`. @throws MalformedError */
function metadataOf(call: ApiCall, object: unknown, field: 'name' | 'resourceVersion'): string {
  const value = fieldsOf(fieldsOf(object)['metadata'])[field];
  if (typeof value === 'string' && /^[\x21-\x7e]{1,253}$/.test(value)) return value;
  throw malformedAnswer(call, `lacks a valid metadata.${field}`);
}
