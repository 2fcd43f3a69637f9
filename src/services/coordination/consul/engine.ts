/**
 * Implements the coordination store on Consul's key-value API. Each write is one Consul transaction, which checks the
 * write's conditions and then changes the key.
 */
import { toBase64 } from '../../../core/binary-text.ts';
import type { Clock } from '../../../core/clock.ts';
import { unavailableError } from '../../../engines/client/errors.ts';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.ts';
import type { Entry } from '../entry.ts';
import { conflictError, notHeldError } from '../errors.ts';
import { RollbackDetector } from '../rollback-detector.ts';
import { DEFAULT_CAPS, type Guard, type Listing, type StoreCapabilities } from '../store.ts';
import { ConsulClient, type ConsulSettings } from './client.ts';
import { KeyCodec } from './keys.ts';
import { ConsulReader } from './reader.ts';
import { ConsulSessions } from './sessions.ts';
import { ChangeWaiter } from './waits.ts';

/** One operation of a transaction. For a condition, `conditionError` creates the error to throw if it fails. */
interface Step {
  readonly operation: object;
  readonly conditionError?: (() => Error) | undefined;
}

/** Matches Consul's error messages for a failed condition. */
const CONDITION_FAILED = /doesn't exist|" exists|current modify index/;

export const CAPS: StoreCapabilities = {
  ...DEFAULT_CAPS,
  maxValueBytes: 375_000, // a transaction is limited to 512 KiB, with values in base64
};

/**
 * The capabilities when sessions are attached to a Consul agent's node. Such a session ends when the agent stops, even
 * before its TTL is over.
 */
const CAPS_ON_AGENT: StoreCapabilities = { ...CAPS, keepsTtl: false };

/** A sentinel error that tells `delete` that the key did not exist. It never reaches the user. */
const ABSENT = new Error('absent');

/** A store on Consul. */
export class ConsulEngine implements StoreEngine {
  readonly name = 'Consul';
  readonly clock: Clock;
  readonly minTtlMs: number;
  readonly #client: ConsulClient;
  readonly #keys: KeyCodec;
  readonly #reader: ConsulReader;
  readonly #changeWaiter: ChangeWaiter;
  readonly #sessions: ConsulSessions;
  readonly #rollbackDetector: RollbackDetector;

  constructor(settings: ConsulSettings) {
    const client = new ConsulClient(settings);
    const keys = new KeyCodec(settings.prefix, settings.encodePrefix);
    this.clock = settings.clock;
    this.minTtlMs = settings.minTtlMs;
    this.#client = client;
    this.#keys = keys;
    this.#reader = new ConsulReader(client, keys);
    this.#changeWaiter = new ChangeWaiter(this.#reader, settings.clock);
    this.#sessions = new ConsulSessions(client, settings);
    this.#rollbackDetector = new RollbackDetector(this.name, settings.report);
  }

  get caps(): StoreCapabilities {
    return this.#sessions.keepsTtl ? CAPS : CAPS_ON_AGENT;
  }

  get cluster(): string | undefined {
    return this.#sessions.cluster;
  }

  openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession> {
    return this.#sessions.open(ttlMs, signal);
  }

  async get(key: string, signal?: AbortSignal): Promise<Entry | null> {
    return (await this.#reader.readKey(key, signal)).entries[0] ?? null;
  }

  list(prefix: string, signal?: AbortSignal, limit?: number): Promise<Listing> {
    return limit === undefined
      ? this.#reader.readPrefix(prefix, signal)
      : this.#reader.readFirst(prefix, limit, signal);
  }

  async count(prefix: string, signal?: AbortSignal): Promise<number> {
    return (await this.#reader.names(prefix, signal)).names.length;
  }

  changed(prefix: string, lastListing: Listing, signal: AbortSignal): Promise<void> {
    return this.#changeWaiter.changed(prefix, lastListing, signal);
  }

  untilGone(key: string, signal: AbortSignal): Promise<void> {
    return this.#changeWaiter.untilGone(key, signal);
  }

  async put(key: string, value: string | Uint8Array, conditions: PutConditions, signal?: AbortSignal): Promise<bigint> {
    const { session } = conditions;
    const write = {
      Value: toBase64(value),
      ...(session === undefined ? { Verb: 'set' } : { Verb: 'lock', Session: session }),
    };
    return this.#commit('write', signal, [
      ...this.#conditions(key, conditions),
      this.#step(key, { Verb: 'delete' }), // otherwise the key would stay attached to its current session
      this.#step(key, write),
    ]).then(this.#rollbackDetector.beginCheck());
  }

  async delete(key: string, conditions: WriteConditions, signal?: AbortSignal): Promise<boolean> {
    const existenceCheck = this.#step(key, { Verb: 'get' }, () => ABSENT);
    const deletion = this.#step(key, { Verb: 'delete' });
    try {
      await this.#commit('deletion', signal, [existenceCheck, ...this.#conditions(key, conditions), deletion]);
      return true;
    } catch (error) {
      if (error === ABSENT) return false;
      throw error;
    }
  }

  #conditions(key: string, { ifRevision, guard }: WriteConditions): Step[] {
    const steps: Step[] = [];
    const addCheck = ({ key: checkedKey, token }: Guard, conditionError: () => Error): void => {
      const check = token === 0n ? { Verb: 'check-not-exists' } : { Verb: 'check-index', Index: Number(token) };
      steps.push(this.#step(checkedKey, check, conditionError));
    };
    if (guard !== undefined) addCheck(guard, () => notHeldError(guard));
    if (ifRevision !== undefined) addCheck({ key, token: ifRevision }, () => conflictError(key, ifRevision));
    return steps;
  }

  #step(key: string, operation: object, conditionError?: Step['conditionError']): Step {
    return { operation: { KV: { Key: this.#keys.encode(key), ...operation } }, conditionError };
  }

  /**
   * Runs the steps atomically, and throws the error of the first step that fails.
   *
   * @returns the revision of the last step
   */
  async #commit(kind: 'write' | 'deletion', signal: AbortSignal | undefined, steps: readonly Step[]): Promise<bigint> {
    const operations = steps.map(({ operation }) => operation);
    const { pairs, failure } = await this.#client.transact(operations, { kind, signal });
    if (failure === undefined) return BigInt(pairs.at(-1)?.ModifyIndex ?? 0);
    const conditionError = CONDITION_FAILED.test(failure.What) ? steps[failure.OpIndex]?.conditionError : undefined;
    throw (
      conditionError?.() ??
      unavailableError('Consul', `the key cannot be written yet: ${failure.What}`, { outcome: 'failed' })
    );
  }

  async close(): Promise<void> {
    this.#client.close();
  }
}
