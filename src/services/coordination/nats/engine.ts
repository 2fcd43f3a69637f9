import type { MsgHdrs } from '@nats-io/transport-node';
import type { Clock } from '../../../base/core/clock.js';
import { deferred, linkAbort, pauseInBackground } from '../../../base/waiting/index.js';
import { unlessAway } from '../background.js';
import { EngineCalls } from '../engine-calls.js';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.js';
import { StoredEntry, type Entry } from '../entry.js';
import { conflictError, SessionLostError, unavailableError } from '../errors.js';
import { Lookout } from '../lookout.js';
import type { ServerSettings } from '../server.js';
import { USUAL_CAPS, type Listing, type StoreCapabilities } from '../store.js';
import { Bucket } from './bucket.js';
import type { NatsLink } from './connection.js';
import { decodeKey, encodeKey, filterOf } from './keys.js';
import { Sessions } from './sessions.js';

/** What a {@link NatsEngine} is made with. */
export interface NatsEngineOptions extends ServerSettings {
  readonly link: NatsLink;
  /** Makes headers of a message. */
  readonly headers: () => MsgHdrs;
  readonly bucket: string;
  readonly replicas: number;
  readonly pollMs: number;
  readonly maxValueBytes: number;
}

/** The header that names the session of an entry. */
const SESSION = 'Quorate-Session';

/** The header by which buckets mark deleted keys. */
const OPERATION = 'KV-Operation';

/** How many entries of a listing are asked for at once: renewals wait behind them. */
const READS_AT_ONCE = 256;

/** An entry that may live with a session. */
class OwnedEntry extends StoredEntry {
  readonly session: string;

  constructor(key: string, value: Uint8Array, revision: bigint, session: string) {
    super(key, value, revision);
    this.session = session;
  }
}

/**
 * A store in a bucket of NATS. Revisions are the sequences of its stream. Entries name the session that they live with, and those whose session
 * has ended count as gone: the server does not report when that happens.
 */
export class NatsEngine implements StoreEngine {
  readonly name = 'NATS';
  readonly caps: StoreCapabilities;
  readonly clock: Clock;
  readonly #options: NatsEngineOptions;
  readonly #calls: EngineCalls;
  readonly #lookout: Lookout;
  readonly #entries: Bucket;
  readonly #sessions: Sessions;
  /** What was written here with each session. */
  readonly #owned = new Map<string, Map<string, bigint>>();
  /** The subject on which clients tell each other what they have written. */
  readonly #hints: string;
  /** The sequence of the last write from here: who does not know it is behind. */
  #latest = 0;
  #isHearing = false;

  constructor(options: NatsEngineOptions) {
    const { link, bucket, replicas, clock, callTimeoutMs, pollMs, maxValueBytes } = options;
    this.caps = {
      ...USUAL_CAPS,
      linearizable: false, // a leader that has just been replaced may still answer
      guards: false,
      maxValueBytes,
    };
    this.clock = clock;
    this.#options = options;
    this.#calls = new EngineCalls({ engine: this.name, clock, timeoutMs: callTimeoutMs });
    this.#lookout = new Lookout({
      clock,
      pollMs,
      look: async () => BigInt((await this.#calls.run(undefined, (until) => this.#entries.keys(until, null))).last),
    });
    this.#hints = `quorate.${bucket}`;
    this.#entries = new Bucket(link, bucket);
    this.#sessions = new Sessions(link, bucket, replicas);
  }

  /** Creates the bucket unless it is there. */
  create(): Promise<void> {
    return this.#calls.run(undefined, (until) => this.#entries.create(until, this.#options.replicas));
  }

  async openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession> {
    const { id, ttlMs: grantedMs } = await this.#calls.run(signal, (until) => this.#sessions.open(until, ttlMs));
    this.#owned.set(id, new Map());
    return {
      id,
      ttlMs: grantedMs,
      renew: (until) => this.#calls.run(until, (either) => this.#sessions.renew(either, id)),
      end: () => this.#end(id),
    };
  }

  /** Deletes what lives with a session, and ends it. What is left over counts as gone. */
  async #end(id: string): Promise<void> {
    const deletions = Array.from(this.#owned.get(id) ?? [], ([key, ifRevision]) => this.delete(key, { ifRevision }));
    this.#owned.delete(id);
    await Promise.allSettled(deletions);
    await this.#calls.run(undefined, (until) => this.#sessions.end(until, id));
  }

  async get(key: string, signal?: AbortSignal): Promise<Entry | null> {
    return (await this.#calls.run(signal, (until) => this.#find(until, key))).entry;
  }

  /** What is stored under a key, and the sequence of its last message, which may say that it was deleted; 0 for none. */
  async #find(
    until: AbortSignal,
    key: string,
    isAlive = (session: string) => this.#sessions.isAlive(until, session),
  ): Promise<{ readonly entry: OwnedEntry | null; readonly sequence: number }> {
    const message = await this.#entries.last(until, encodeKey(key));
    if (message === null) return { entry: null, sequence: 0 };
    const { sequence, data, headers } = message;
    if (headers?.has(OPERATION)) return { entry: null, sequence };
    const entry = new OwnedEntry(key, data, BigInt(sequence), headers?.get(SESSION) ?? '');
    if (entry.session === '' || (await isAlive(entry.session))) return { entry, sequence };
    this.#inBackground((later) => this.#remove(later, entry));
    return { entry: null, sequence };
  }

  async list(prefix: string, signal?: AbortSignal, limit = Infinity): Promise<Listing> {
    return this.#calls.run(signal, async (until) => {
      const { keys, last } = await this.#entries.keys(until, filterOf(prefix));
      if (last < this.#latest) throw unavailableError(this.name, 'an old leader answers', { outcome: 'failed' });
      const sessions = new Map<string, Promise<boolean>>();
      const isAlive = (session: string): Promise<boolean> => {
        const asked = sessions.get(session) ?? this.#sessions.isAlive(until, session);
        sessions.set(session, asked);
        return asked;
      };
      const wanted = keys.map(decodeKey).filter((key) => key.startsWith(prefix));
      const entries: Entry[] = [];
      for (wanted.sort(); wanted.length > 0 && entries.length < limit;) {
        const next = wanted.splice(0, Math.min(limit - entries.length, READS_AT_ONCE));
        const found = await Promise.all(next.map((key) => this.#find(until, key, isAlive)));
        entries.push(...found.flatMap(({ entry }) => entry ?? []));
      }
      return { entries, revision: BigInt(last) };
    });
  }

  async put(
    key: string,
    value: string | Uint8Array,
    { ifRevision, session }: PutConditions,
    signal?: AbortSignal,
  ): Promise<bigint> {
    return this.#calls.run(signal, async (until) => {
      const headers = this.#options.headers();
      if (session !== undefined) {
        if (!(await this.#sessions.isAlive(until, session))) throw new SessionLostError('the engine has ended it');
        headers.set(SESSION, session);
      }
      const write = (expected?: number) => this.#entries.write(until, encodeKey(key), value, { expected, headers });
      let sequence = await write(ifRevision === undefined ? undefined : Number(ifRevision));
      if (sequence === null && ifRevision === 0n) {
        const found = await this.#find(until, key); // what is gone may have left a message
        if (found.entry === null) sequence = await write(found.sequence);
      }
      if (sequence === null) throw conflictError(key, ifRevision!);
      const revision = this.#written(key, sequence);
      if (session !== undefined) this.#owned.get(session)?.set(key, revision);
      return revision;
    });
  }

  async delete(key: string, { ifRevision }: WriteConditions, signal?: AbortSignal): Promise<boolean> {
    return this.#calls.run(signal, async (until) => {
      for (;;) {
        const { entry } = await this.#find(until, key);
        if (entry === null) return false;
        if (ifRevision !== undefined && ifRevision !== entry.revision) throw conflictError(key, ifRevision);
        if (await this.#remove(until, entry)) return true;
      }
    });
  }

  /** Deletes an entry unless it was written again. The message that says so is removed, too: names of places in queues never return. */
  async #remove(until: AbortSignal, { key, revision, session }: OwnedEntry): Promise<boolean> {
    const headers = this.#options.headers();
    headers.set(OPERATION, 'DEL');
    const sequence = await this.#entries.write(until, encodeKey(key), '', { expected: Number(revision), headers });
    if (sequence === null) return false;
    this.#owned.get(session)?.delete(key);
    this.#written(key, sequence);
    this.#inBackground((later) => this.#entries.remove(later, sequence));
    return true;
  }

  /** Tells others of a write, and returns its revision. */
  #written(key: string, sequence: number): bigint {
    this.#latest = Math.max(this.#latest, sequence);
    this.#options.link.tell(this.#hints, `${sequence} ${key}`);
    return BigInt(sequence);
  }

  /** Does something in the background that does no harm if it fails. */
  #inBackground(action: (until: AbortSignal) => Promise<unknown>): void {
    this.#calls.run(undefined, action).catch(unlessAway(this.#options.report));
  }

  async changed(prefix: string, { entries, revision }: Listing, signal: AbortSignal, isWhole = false): Promise<void> {
    if (!this.#isHearing) this.#options.link.hear(this.#hints, (message) => this.#lookout.hint(message));
    this.#isHearing = true;
    const over = new AbortController();
    const until = over.signal;
    const unlink = linkAbort(over, [signal]);
    const sessions = new Set(entries.map((entry) => (entry as OwnedEntry).session));
    sessions.delete('');
    const { promise, resolve, reject } = deferred();
    this.#lookout.changed(prefix, revision, until, isWhole).then(resolve, reject);
    this.#untilOneEnds(sessions, until).then(resolve, reject);
    try {
      await promise;
    } finally {
      unlink();
      over.abort();
    }
  }

  /** Looks regularly, since the server does not report when a session ends. */
  async #untilOneEnds(sessions: ReadonlySet<string>, signal: AbortSignal): Promise<void> {
    for (;;) {
      await pauseInBackground(this.clock, this.#options.pollMs, signal);
      if (signal.aborted) return;
      const areAlive = await this.#calls.run(signal, (until) =>
        Promise.all(Array.from(sessions, (session) => this.#sessions.isAlive(until, session))),
      );
      if (areAlive.includes(false)) return;
    }
  }

  async untilGone(key: string, signal: AbortSignal): Promise<void> {
    for (let entry = await this.get(key, signal); entry !== null; entry = await this.get(key, signal)) {
      await this.changed(key, { entries: [entry], revision: entry.revision }, signal, true);
    }
  }

  async close(): Promise<void> {
    this.#calls.close();
    await this.#options.link.close();
  }
}
