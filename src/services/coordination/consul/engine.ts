import type { Clock } from '../../../base/core/clock.js';
import { fromBase64, toBase64 } from '../binary-text.js';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.js';
import { decoder, encoder, StoredEntry, type Entry } from '../entry.js';
import { conflictError, notHeldError, SessionLostError, unavailableError } from '../errors.js';
import { USUAL_CAPS, type Guard, type Listing, type StoreCapabilities } from '../store.js';
import { ConsulClient, type ConsulSettings } from './client.js';

/** An entry as Consul has it. */
interface Pair {
  readonly Key: string;
  readonly Value: string | null;
  readonly ModifyIndex: number;
}

/** The answer to a transaction. */
interface Committed {
  readonly Results: readonly { readonly KV: Pair }[] | null;
  readonly Errors: readonly { readonly OpIndex: number; readonly What: string }[] | null;
}

/** A step of a transaction, and what it means when it fails. */
interface Step {
  readonly operation: object;
  readonly refused: (why: string) => Error;
}

/** How long Consul holds back an answer while nothing changes, in milliseconds. Platforms give up after 300,000. */
const WAIT_MS = 60_000;

/** Says that a key was not there to be deleted. */
const ABSENT = new Error('absent');

/** A store on Consul. */
export class ConsulEngine implements StoreEngine {
  readonly name = 'Consul';
  readonly caps: StoreCapabilities = {
    ...USUAL_CAPS,
    maxValueBytes: 375_000, // a transaction has 512 KiB, in base64
  };
  readonly clock: Clock;
  readonly minTtlMs: number;
  readonly #client: ConsulClient;
  readonly #prefix: string;

  constructor(settings: ConsulSettings) {
    this.clock = settings.clock;
    this.minTtlMs = settings.minTtlMs;
    this.#client = new ConsulClient(settings);
    this.#prefix = settings.prefix;
  }

  async openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession> {
    const client = this.#client;
    const id = await client.ask({
      path: 'session/create',
      // Without checks: a rumour that the agent has failed would end it. Without delay: owners go by their own clocks.
      body: { TTL: `${Math.ceil(ttlMs)}ms`, LockDelay: '0s', Behavior: 'delete', Checks: [] },
      signal,
      decode: (answer) => encodeURIComponent((answer as { readonly ID: string }).ID),
    });
    const renew = (until: AbortSignal): Promise<boolean> => {
      const decode = (_: unknown, { status }: Response): boolean => status === 200;
      return client.ask({ path: `session/renew/${id}`, body: {}, signal: until, accept: 404, decode });
    };
    const end = (): Promise<void> => client.ask({ path: `session/destroy/${id}`, body: {}, decode: () => {} });
    return { id, ttlMs, renew, end };
  }

  async get(key: string, signal?: AbortSignal): Promise<Entry | null> {
    return (await this.#read(key, '', signal)).entries[0] ?? null;
  }

  async list(prefix: string, signal?: AbortSignal): Promise<Listing> {
    return this.#read(prefix, '&recurse', signal);
  }

  async changed(prefix: string, { revision }: Listing, signal: AbortSignal): Promise<void> {
    await this.#read(prefix, '&recurse', signal, revision);
  }

  async untilGone(key: string, signal: AbortSignal): Promise<void> {
    let found = await this.#read(key, '', signal);
    while (found.entries.length > 0) found = await this.#read(key, '', signal, found.revision);
  }

  /** @param after - waits until the index is higher, or for a minute */
  #read(key: string, options: string, signal: AbortSignal | undefined, after?: bigint): Promise<Listing> {
    const wait = after === undefined ? '' : `&index=${after}&wait=${WAIT_MS}ms`;
    return this.#client.ask({
      path: `kv/${this.#encode(key)}?consistent${options}${wait}`,
      signal,
      accept: 404,
      ...(after !== undefined && { waitMs: WAIT_MS }),
      decode: (answer, { headers }) => {
        const entries = ((answer ?? []) as readonly Pair[]).map((pair) => this.#entry(pair));
        entries.sort((a, b) => (a.key < b.key ? -1 : 1));
        const index = BigInt(headers.get('x-consul-index')!);
        return { entries, revision: index > 0n ? index : 1n }; // 0 would not wait
      },
    });
  }

  #entry({ Key, Value, ModifyIndex }: Pair): Entry {
    return new StoredEntry(decodeKey(Key).slice(this.#prefix.length), fromBase64(Value ?? ''), BigInt(ModifyIndex));
  }

  #encode(key: string): string {
    return encodeKey(this.#prefix + key);
  }

  async put(key: string, value: string | Uint8Array, conditions: PutConditions, signal?: AbortSignal): Promise<bigint> {
    const { session } = conditions;
    const write = {
      Value: toBase64(value),
      ...(session === undefined ? { Verb: 'set' } : { Verb: 'lock', Session: session }),
    };
    const refused = (why: string): Error =>
      /invalid session/i.test(why)
        ? new SessionLostError('Consul has ended it')
        : unavailableError('Consul', `it holds back the key: ${why}`, { outcome: 'failed' });
    return this.#commit(signal, [
      ...this.#conditions(key, conditions),
      this.#step(key, { Verb: 'delete' }, refused), // else the key would stay with the session that it has
      this.#step(key, write, refused),
    ]);
  }

  async delete(key: string, conditions: WriteConditions, signal?: AbortSignal): Promise<boolean> {
    const isThere = this.#step(key, { Verb: 'get' }, () => ABSENT);
    const deletion = this.#step(key, { Verb: 'delete' }, (why) => unavailableError('Consul', why));
    try {
      await this.#commit(signal, [isThere, ...this.#conditions(key, conditions), deletion]);
      return true;
    } catch (error) {
      if (error === ABSENT) return false;
      throw error;
    }
  }

  #conditions(key: string, { ifRevision, guard }: WriteConditions): Step[] {
    const steps: Step[] = [];
    const require = ({ key: of, token }: Guard, refused: () => Error): void => {
      const check = token === 0n ? { Verb: 'check-not-exists' } : { Verb: 'check-index', Index: Number(token) };
      steps.push(this.#step(of, check, refused));
    };
    if (guard !== undefined) require(guard, () => notHeldError(guard));
    if (ifRevision !== undefined) require({ key, token: ifRevision }, () => conflictError(key, ifRevision));
    return steps;
  }

  #step(key: string, operation: object, refused: Step['refused']): Step {
    return { operation: { KV: { Key: this.#encode(key), ...operation } }, refused };
  }

  /** All steps happen, or none does: then the first one that failed says why. @returns the revision of the last step */
  async #commit(signal: AbortSignal | undefined, steps: readonly Step[]): Promise<bigint> {
    const { revision, failure } = await this.#client.ask({
      path: 'txn',
      body: steps.map(({ operation }) => operation),
      signal,
      accept: 409,
      decode(answer) {
        const { Results, Errors } = answer as Committed;
        return { revision: BigInt(Results?.at(-1)?.KV.ModifyIndex ?? 0), failure: Errors?.[0] };
      },
    });
    if (failure !== undefined) throw steps[failure.OpIndex]!.refused(failure.What);
    return revision;
  }

  async close(): Promise<void> {
    this.#client.close();
  }
}

const SLASH = 0x2f;
const PLAIN = /[\w-]/;

/**
 * A key as Consul takes it: it refuses some characters, and its HTTP server some slashes and dots. Bytes other than letters, digits, `-`, `_`
 * and single slashes become a dot and two digits. Keys that begin with a text still do so.
 */
function encodeKey(key: string): string {
  let encoded = '';
  let before = SLASH;
  for (const byte of encoder.encode(key)) {
    const character = String.fromCharCode(byte);
    const isPlain = byte === SLASH ? before !== SLASH : PLAIN.test(character);
    encoded += isPlain ? character : `.${byte.toString(16).padStart(2, '0')}`;
    before = byte;
  }
  return encoded;
}

/** The key that {@link encodeKey} was given. */
function decodeKey(encoded: string): string {
  const binary = encoded.replace(/\.([0-9a-f]{2})/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  return decoder.decode(Uint8Array.from(binary, (character) => character.charCodeAt(0)));
}
