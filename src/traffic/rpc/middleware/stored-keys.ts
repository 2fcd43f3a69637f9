/*
 * Idempotency keys in a coordination store. A call claims its key with a conditional write before its handler runs, and
 * adds the response afterwards. No server ever takes over a claim, so clocks decide only how long a retry waits, and
 * when a key expires.
 */
import type { Clock } from '../../../core/clock.ts';
import { messagePackCodec } from '../../../core/codec/messagepack.ts';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { systemRandom, systemRandomId } from '../../../core/system.ts';
import { backOffMs, sleep, sleepInBackground, waitAtMost } from '../../../core/waiting/index.ts';
import { hashKey128 } from '../../../hashing/key.ts';
import { RequestError } from '../../../host/requests/request.ts';
import { abortErrorOf, type ServedCall } from '../call-context.ts';
import { streamsOutput } from '../contract.ts';
import { errorForCaller } from '../errors.ts';
import { replay, storedError, storedOutput, type StoredResponse } from './stored-response.ts';

/** The subset of a `CoordinationStore`, such as `app.store`, that `idempotencyKeys` uses. */
export interface IdempotencyStore {
  readonly clock: Clock;
  /** The limits of its engine. */
  readonly caps: { readonly maxValueBytes: number };
  /** Reads a key. */
  get(key: string): Promise<{ readonly revision: bigint; readonly bytes: Uint8Array } | null>;
  /**
   * Writes a key. Rejects with the code `conflict` unless the key's revision is `ifRevision`, which is `0n` for a new
   * key.
   */
  put(key: string, value: string | Uint8Array, options?: { readonly ifRevision?: bigint }): Promise<bigint>;
  /** Deletes a key. `ifRevision` works as in `put`. */
  delete(key: string, options?: { readonly ifRevision?: bigint }): Promise<boolean>;
  /** Lists the first keys under a prefix, in sorted order. */
  list(
    prefix: string,
    options: { readonly limit: number },
  ): Promise<{ readonly entries: readonly { readonly key: string }[] }>;
}

/** A call with an idempotency key. */
interface KeyedCall {
  /** The call's service, method, owner and idempotency key, as JSON. */
  readonly name: string;
  /** A checksum of the input, to detect a key that is reused with different input. */
  readonly inputSum: number;
  readonly context: ServedCall;
  /** Calls the handler. */
  readonly run: () => unknown;
}

/** The stored record of an idempotency key. Times are milliseconds since the Unix epoch. */
interface KeyRecord extends Pick<KeyedCall, 'name' | 'inputSum'> {
  readonly format: 1;
  /** A random id, by which a server recognises its own claim if a write's response was lost. */
  readonly claim: string;
  readonly expiresAt: number;
  /** A heartbeat deadline, which the claiming server extends while the handler runs. */
  readonly aliveUntil: number;
  /**
   * When a retry of the call noticed that the heartbeat was overdue. Writing this field proves that the store was
   * available at that time. The claiming server's next heartbeat clears it.
   */
  readonly suspectedAt?: number;
  readonly response?: StoredResponse;
}

const KEY_PREFIX = 'idempotency/keys/';
/** An index of the keys by the time at which they expire. */
const EXPIRY_PREFIX = 'idempotency/expiry/';

const CLAIM_HEARTBEAT_TTL_MS = 15_000;
const HEARTBEAT_MS = CLAIM_HEARTBEAT_TTL_MS / 3;
const HEARTBEAT_RETRY_MS = 500;
/**
 * How long after `suspectedAt` the claiming server is considered dead, unless it sends a heartbeat. This is below the
 * default call timeout, so that the waiting retry gets a definite answer.
 */
const SUSPICION_MS = 4000;
/** The times of a tombstone: an expired record whose revision stops a delayed claim from being written. */
const TOMBSTONE = { expiresAt: 0, aliveUntil: 0 };
const BACK_OFF = { backoffMs: 20, maxBackoffMs: 1000 };

/** How long a caller waits for its response to be stored. */
const SAVE_MS = 5000;
/** How long the server keeps trying to store a response. */
const MAX_SAVE_MS = 600_000;

const SWEEP_BATCH_SIZE = 100;
const SWEEP_MS = 10_000;

export const keyReused = (): RequestError =>
  new RequestError('key-reused', 'this idempotency key was already used with another input; use a new key');

export const resultNotKept = (detail: string): RequestError =>
  new RequestError('result-not-kept', `this idempotency key was already used ${detail}`, { outcome: 'unknown' });

const STREAM_REPLAY_HINT = 'for a stream, which cannot be replayed; use a new key';
const CHECK_EFFECT_HINT = 'check its effect before you use a new key';

const ignoreConflict = (error: unknown): null => {
  if (isQuorateError(error, 'conflict')) return null;
  throw error;
};

/** Idempotency keys that all servers share through a store. */
export class StoredKeys {
  readonly #store: IdempotencyStore;
  readonly #clock: Clock;
  readonly #ttlMs: number;
  readonly #codec = messagePackCodec({ maxDepth: 256 });
  #isSweeping = false;
  /** When the store last failed or was slow. */
  #lastStoreProblemAt = -Infinity;

  constructor(store: IdempotencyStore, clock: Clock, ttlMs: number) {
    this.#store = store;
    this.#clock = clock;
    this.#ttlMs = ttlMs;
  }

  /** Runs a call if it is the first with its key. Otherwise it waits for the response of the first. */
  async once(call: KeyedCall): Promise<unknown> {
    const { name, inputSum, context } = call;
    const [hash, claim] = [hashKey128(name), systemRandomId()];
    for (let polls = 1; ; polls++) {
      const record = await this.#trackStoreHealth(this.#claim(hash, claim, call)).catch((cause: unknown) => {
        context.report(cause);
        throw new RequestError('unavailable', 'the store of idempotency keys has failed; retry with the same key', {
          cause,
        });
      });
      if (!this.#isSweeping) void this.#sweep(context);
      if (record.claim === claim) return this.#run(hash, record, call);
      if (record.name !== name || record.inputSum !== inputSum) throw keyReused();
      if (record.response !== undefined) {
        context.hasBegun = true;
        return context.asParsed(await replay(record.response, context.parseOutput));
      }
      if (this.#isClaimantDead(record))
        throw resultNotKept(`by a call whose server stopped before it ended; ${CHECK_EFFECT_HINT}`);
      await sleep(this.#clock, backOffMs(BACK_OFF, polls), context.signal).catch(() => {
        throw abortErrorOf(context);
      });
    }
  }

  /** Awaits requests to the store, and records whether they failed or were slow. */
  async #trackStoreHealth<T>(requests: Promise<T>): Promise<T> {
    const start = this.#clock.now();
    try {
      return await requests;
    } catch (error) {
      if (!isQuorateError(error, 'conflict')) this.#lastStoreProblemAt = this.#clock.now();
      throw error;
    } finally {
      if (this.#clock.now() - start > SUSPICION_MS / 2) this.#lastStoreProblemAt = this.#clock.now();
    }
  }

  /**
   * Whether the claiming server is considered dead. It gets much longer if the store has recently failed or been slow,
   * because that may have blocked its heartbeats.
   */
  #isClaimantDead({ suspectedAt = Infinity }: KeyRecord): boolean {
    const isStoreHealthy = this.#clock.now() - this.#lastStoreProblemAt >= CLAIM_HEARTBEAT_TTL_MS;
    return this.#clock.wall() - suspectedAt >= (isStoreHealthy ? SUSPICION_MS : MAX_SAVE_MS);
  }

  /** Sets `suspectedAt` on a claim whose heartbeat is overdue, unless the record has changed since it was read. */
  async #suspectIfOverdue(hash: string, record: KeyRecord, ifRevision: bigint): Promise<void> {
    if (record.response !== undefined || record.suspectedAt !== undefined || this.#isRunning(record)) return;
    const bytes = this.#codec.encode({ ...record, suspectedAt: this.#clock.wall() });
    await this.#store.put(KEY_PREFIX + hash, bytes, { ifRevision }).catch(ignoreConflict);
  }

  /** Returns a key's record. If there is none or it has expired, writes a new claim first. */
  async #claim(hash: string, claim: string, { name, inputSum, context }: KeyedCall): Promise<KeyRecord> {
    for (;;) {
      const existing = await this.#read(hash);
      if (existing !== null && !this.#hasExpired(existing.record)) {
        await this.#suspectIfOverdue(hash, existing.record, existing.revision);
        return existing.record;
      }
      const now = this.#clock.wall();
      const times = { expiresAt: Math.ceil(now + this.#ttlMs), aliveUntil: now + CLAIM_HEARTBEAT_TTL_MS };
      const record: KeyRecord = { format: 1, name, inputSum, claim, ...times };
      await this.#store.put(`${EXPIRY_PREFIX}${String(record.expiresAt).padStart(16, '0')}-${hash}`, '');
      try {
        await this.#store.put(KEY_PREFIX + hash, this.#codec.encode(record), { ifRevision: existing?.revision ?? 0n });
        return record;
      } catch (error) {
        if (isQuorateError(error, 'conflict')) continue;
        void this.#finish(context, () => this.#withdraw(hash, record, existing?.revision ?? 0n));
        throw error;
      }
    }
  }

  /**
   * Undoes a claim whose write may or may not have succeeded. That write could still commit later, so it is blocked
   * with a tombstone. If the tombstone conflicts, the claim may have been written, and is deleted instead.
   */
  async #withdraw(hash: string, record: KeyRecord, ifRevision: bigint): Promise<void> {
    const tombstone = this.#codec.encode({ ...record, ...TOMBSTONE, claim: '' });
    const written = await this.#store.put(KEY_PREFIX + hash, tombstone, { ifRevision }).catch(ignoreConflict);
    if (written === null) await this.#replace(hash, record.claim, null);
  }

  async #run(hash: string, record: KeyRecord, { context, run }: KeyedCall): Promise<unknown> {
    const ended = new AbortController();
    void this.#keepAlive(hash, record, ended.signal);
    let bytes: Uint8Array | null = null;
    try {
      const output = await run();
      bytes = this.#encode(record, () =>
        streamsOutput(context.stream)
          ? storedError(resultNotKept(STREAM_REPLAY_HINT))
          : storedOutput(context.asSent(output), context.parseOutput !== undefined),
      );
      return output;
    } catch (error) {
      const callerError = errorForCaller(context.causeOf(error), context.hasBegun);
      if (context.hasBegun && callerError.outcome !== 'failed')
        bytes = this.#encode(record, () => storedError(callerError));
      throw error;
    } finally {
      ended.abort();
      const saved = this.#finish(context, () => this.#replace(hash, record.claim, bytes));
      await waitAtMost({ clock: this.#clock, timeoutMs: SAVE_MS }, saved);
    }
  }

  #encode(record: KeyRecord, responseOf: () => StoredResponse): Uint8Array {
    try {
      const bytes = this.#codec.encode({ ...record, response: responseOf() });
      if (bytes.length <= this.#store.caps.maxValueBytes) return bytes;
    } catch {
      // Store a `result-not-kept` error instead.
    }
    const response = storedError(
      resultNotKept(`by a call whose response does not fit into the store; ${CHECK_EFFECT_HINT}`),
    );
    return this.#codec.encode({ ...record, response });
  }

  async #keepAlive(hash: string, record: KeyRecord, ended: AbortSignal): Promise<void> {
    for (let renewedAt = record.aliveUntil - CLAIM_HEARTBEAT_TTL_MS; ;) {
      const dueInMs = Math.min(renewedAt + HEARTBEAT_MS - this.#clock.wall(), HEARTBEAT_MS);
      await sleepInBackground(this.#clock, Math.max(dueInMs, HEARTBEAT_RETRY_MS), ended);
      if (ended.aborted) return;
      const now = this.#clock.wall();
      const bytes = this.#codec.encode({ ...record, aliveUntil: now + CLAIM_HEARTBEAT_TTL_MS });
      const [{ status }] = await Promise.allSettled([this.#trackStoreHealth(this.#replace(hash, record.claim, bytes))]);
      if (status === 'fulfilled') renewedAt = now; // otherwise the heartbeat is still due
    }
  }

  /** Makes the write that ends a claim. Retries during a store outage, and never rejects. */
  async #finish(context: ServedCall, write: () => Promise<void>): Promise<void> {
    const deadline = this.#clock.now() + MAX_SAVE_MS;
    for (let failures = 1; ; failures++) {
      try {
        return await this.#trackStoreHealth(write());
      } catch (error) {
        if (isQuorateError(error, 'closed') || this.#clock.now() > deadline) return context.report(error);
        await sleepInBackground(this.#clock, backOffMs(BACK_OFF, failures));
      }
    }
  }

  /** Updates or deletes a record, but only if it still belongs to this claim and has no response. */
  async #replace(hash: string, claim: string, bytes: Uint8Array | null): Promise<void> {
    const existing = await this.#read(hash);
    if (existing?.record.claim !== claim || existing.record.response !== undefined) return;
    const condition = { ifRevision: existing.revision };
    await (bytes === null
      ? this.#store.delete(KEY_PREFIX + hash, condition)
      : this.#store.put(KEY_PREFIX + hash, bytes, condition));
  }

  /**
   * Deletes keys as they expire, until the expiry index is empty. After a failure, the next RPC call restarts the
   * sweep.
   */
  async #sweep(context: ServedCall): Promise<void> {
    this.#isSweeping = true;
    try {
      for (let offsetMs = 0; ;) {
        const { entries } = await this.#store.list(EXPIRY_PREFIX, { limit: SWEEP_BATCH_SIZE });
        if (entries.length === 0) return;
        const results = await Promise.all(entries.map(({ key }) => this.#deleteIfExpired(key)));
        // Servers that sweep at the same time duplicate each other's deletes. After losing a race, add a random delay.
        const jitterMs = results.includes('lost-race') ? systemRandom() * SWEEP_MS : 0;
        // The next entry to expire follows the last one that is gone.
        const next = entries[results.map((result) => result === 'not-due').lastIndexOf(false) + 1];
        const dueInMs = next && parseInt(next.key.slice(EXPIRY_PREFIX.length)) - this.#clock.wall();
        const pauseMs = dueInMs === undefined ? 0 : Math.min(Math.max(dueInMs, SWEEP_MS), this.#ttlMs);
        if (jitterMs > 0) offsetMs = jitterMs; // later pauses keep this delay, so that the servers stay apart
        if (pauseMs + jitterMs > 0) await sleepInBackground(this.#clock, pauseMs + offsetMs);
      }
    } catch (error) {
      if (!isQuorateError(error, 'closed')) context.report(error);
    } finally {
      this.#isSweeping = false;
    }
  }

  /**
   * Deletes an index entry and its record if they are due. Returns `lost-race` if another server changed them first.
   */
  async #deleteIfExpired(index: string): Promise<'deleted' | 'not-due' | 'lost-race'> {
    const [time, hash = ''] = index.slice(EXPIRY_PREFIX.length).split('-');
    if (Number(time) > this.#clock.wall()) return 'not-due';
    const existing = await this.#read(hash);
    // Delete the record only if it belongs to this index entry. If the key was claimed again, the new record has
    // another expiry time and its own entry.
    if (existing !== null && [Number(time), TOMBSTONE.expiresAt].includes(existing.record.expiresAt)) {
      if (this.#isRunning(existing.record)) return 'not-due';
      if (
        (await this.#store.delete(KEY_PREFIX + hash, { ifRevision: existing.revision }).catch(ignoreConflict)) === null
      )
        return 'lost-race';
    }
    return (await this.#store.delete(index)) ? 'deleted' : 'lost-race';
  }

  async #read(hash: string): Promise<{ readonly record: KeyRecord; readonly revision: bigint } | null> {
    const entry = await this.#store.get(KEY_PREFIX + hash);
    if (entry === null) return null;
    const record = Object(this.#codec.decode(entry.bytes)) as Partial<KeyRecord>;
    if (record.format === 1) return { record: record as KeyRecord, revision: entry.revision };
    throw new QuorateError('unknown-format', `${KEY_PREFIX}${hash} has an unknown format; upgrade this server`);
  }

  #isRunning({ response, aliveUntil }: KeyRecord): boolean {
    return response === undefined && this.#clock.wall() < aliveUntil;
  }

  #hasExpired(record: KeyRecord): boolean {
    return record.expiresAt <= this.#clock.wall() && !this.#isRunning(record);
  }
}
