import { unavailableError } from '../../../engines/client/errors.ts';
import { StoredEntry, type Entry } from '../entry.ts';
import type { Listing } from '../store.ts';
import { WAIT_MS, type ConsulClient, type ConsulPair } from './client.ts';
import type { KeyCodec } from './keys.ts';

/** How many operations a transaction may have. */
export const MAX_OPERATIONS = 64;

/** The key that a store reads on opening to check its access. It need not exist. */
export const PROBE_KEY = 'quorate';

const byKey = (a: Entry, b: Entry): number => (a.key < b.key ? -1 : 1);

/** Performs consistent reads: Consul's leader confirms its leadership before it answers each read. */
export class ConsulReader {
  readonly #client: ConsulClient;
  readonly #keys: KeyCodec;

  constructor(client: ConsulClient, keys: KeyCodec) {
    this.#client = client;
    this.#keys = keys;
  }

  /**
   * Reads one key.
   *
   * @param afterIndex - blocks until Consul's modification index exceeds this value, for up to a minute
   */
  readKey(key: string, signal: AbortSignal | undefined, afterIndex?: bigint): Promise<Listing> {
    return this.#readListing(key, '', signal, afterIndex);
  }

  /**
   * Reads all entries under a prefix.
   *
   * @param afterIndex - see {@link ConsulReader.readKey}
   */
  async readPrefix(prefix: string, signal: AbortSignal | undefined, afterIndex?: bigint): Promise<Listing> {
    const listing = await this.#readListing(prefix, '&recurse', signal, afterIndex);
    if (afterIndex === undefined) await this.#checkAccessIfEmpty(listing.entries, signal);
    return listing;
  }

  /** Lists the encoded keys under a prefix, without values. */
  async names(prefix: string, signal?: AbortSignal): Promise<{ readonly names: string[]; readonly revision: bigint }> {
    const found = await this.#client.request({
      path: `kv/${this.#keys.path(prefix)}?consistent&keys`,
      signal,
      accept: 404,
      decode: (answer, response) => ({ names: (answer ?? []) as string[], revision: consulIndexOf(response) }),
    });
    await this.#checkAccessIfEmpty(found.names, signal);
    return found;
  }

  /**
   * Reads the first `limit` entries. Consul cannot limit a listing, so this lists all keys and then fetches only the
   * values needed.
   */
  async readFirst(prefix: string, limit: number, signal?: AbortSignal): Promise<Listing> {
    const { names, revision } = await this.names(prefix, signal);
    const keys = names.map((name) => this.#keys.decode(name)).sort();
    const entries: Entry[] = [];
    while (entries.length < limit && keys.length > 0) {
      const batch = keys.splice(0, Math.min(limit - entries.length, MAX_OPERATIONS));
      entries.push(...(await this.readPrefixes(batch, signal)).filter(({ key }) => batch.includes(key)));
    }
    return {
      entries,
      revision: entries.reduce((highest, entry) => (entry.revision > highest ? entry.revision : highest), revision),
    };
  }

  /** Reads the entries under up to {@link MAX_OPERATIONS} prefixes in one request. */
  async readPrefixes(prefixes: readonly string[], signal?: AbortSignal): Promise<readonly Entry[]> {
    const operations = prefixes.map((prefix) => ({ KV: { Verb: 'get-tree', Key: this.#keys.encode(prefix) } }));
    const { pairs, failure } = await this.#client.transact(operations, { signal, kind: 'read' });
    if (failure !== undefined) throw unavailableError('Consul', failure.What, { outcome: 'failed' });
    await this.#checkAccessIfEmpty(pairs, signal);
    return Array.from(new Map(pairs.map((pair) => [pair.Key, this.#toEntry(pair)])).values()).sort(byKey);
  }

  /**
   * Checks that an empty result is not caused by missing permissions. Consul answers an unauthorized listing with no
   * keys instead of an error, but rejects an unauthorized read of a single key, so this reads one key.
   */
  async #checkAccessIfEmpty(found: readonly unknown[], signal: AbortSignal | undefined): Promise<void> {
    if (found.length === 0) await this.readKey(PROBE_KEY, signal);
  }

  #readListing(key: string, options: string, signal: AbortSignal | undefined, afterIndex?: bigint): Promise<Listing> {
    const wait = afterIndex === undefined ? '' : `&index=${afterIndex}&wait=${WAIT_MS}ms`;
    return this.#client.request({
      path: `kv/${this.#keys.path(key)}?consistent${options}${wait}`,
      signal,
      accept: 404,
      ...(afterIndex !== undefined && { kind: 'wait' }),
      decode: (answer, response) => ({
        entries: ((answer ?? []) as readonly ConsulPair[]).map((pair) => this.#toEntry(pair)).sort(byKey),
        revision: consulIndexOf(response),
      }),
    });
  }

  #toEntry({ Key, Value, ModifyIndex }: ConsulPair): Entry {
    return new StoredEntry(this.#keys.decode(Key), Uint8Array.fromBase64(Value ?? ''), BigInt(ModifyIndex));
  }
}

function consulIndexOf({ headers }: Response): bigint {
  const index = BigInt(headers.get('x-consul-index')!);
  return index > 0n ? index : 1n; // a query with index 0 would not block
}
