import type { MsgHdrs } from '@nats-io/transport-node';
import type { Clock } from '../../../base/core/clock.js';
import { linkAbort } from '../../../base/waiting/index.js';
import { EngineCalls } from '../../../io/client/engine-calls.js';
import { unavailableError } from '../../../io/client/errors.js';
import type { ServerSettings } from '../../../io/client/settings.js';
import { unlessAway } from '../background.js';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.js';
import type { Entry } from '../entry.js';
import { conflictError, SessionLostError } from '../errors.js';
import { Lookout } from '../lookout.js';
import { USUAL_CAPS, type Listing, type StoreCapabilities } from '../store.js';
import { risksOf } from './bucket.js';
import type { NatsLink } from './connection.js';
import { Entries, sessionsOf, type OwnedEntry } from './entries.js';
import type { OpenSession } from './sessions.js';

/** Options of {@link NatsEngine}. */
export interface NatsEngineOptions extends ServerSettings {
  readonly link: NatsLink;
  /** Creates an empty set of message headers. */
  readonly headers: () => MsgHdrs;
  readonly bucket: string;
  readonly replicas: number;
  readonly pollMs: number;
  /** The server's maximum message size. */
  readonly maxPayloadBytes: number;
  /** Whether the servers may accept both of two racing writes to a replicated key. */
  readonly missesRaces?: boolean;
  /** Receives warnings about bucket settings that put data at risk. */
  readonly warn: (message: string) => void;
}

/** The bytes of each message that are reserved for headers. */
const HEADER_BYTES = 4096;

/** The maximum value size, even if the server allows more. */
const MAX_VALUE_BYTES = 512 * 1024;

/** A pending watch, with the sessions that own its entries. It is woken if one of them ends. */
interface Waiter {
  readonly sessions: ReadonlySet<string>;
  readonly wake: () => void;
}

/** A store in a bucket of NATS. Revisions are the sequences of its stream. */
export class NatsEngine implements StoreEngine {
  readonly name = 'NATS';
  caps: StoreCapabilities = {
    ...USUAL_CAPS,
    linearizable: false, // a leader that has just been replaced may still answer
    guards: false,
  };
  readonly clock: Clock;
  readonly #options: NatsEngineOptions;
  readonly #calls: EngineCalls;
  readonly #lookout: Lookout;
  readonly #entries: Entries;
  /** The keys and revisions that this process has written, by live session. */
  readonly #owned = new Map<string, Map<string, bigint>>();
  readonly #waiters = new Set<Waiter>();
  readonly #warnings = new Set<string>();

  constructor(options: NatsEngineOptions) {
    const { clock, callTimeoutMs, pollMs } = options;
    this.clock = clock;
    this.#options = options;
    this.#calls = new EngineCalls({ engine: this.name, clock, timeoutMs: callTimeoutMs });
    this.#lookout = new Lookout({
      clock,
      pollMs,
      look: () => this.#calls.run(undefined, (until) => this.#look(until)),
    });
    this.#entries = new Entries({
      ...options,
      inBackground: (action) => this.#inBackground(action),
      onLoss: () => {
        this.#owned.clear();
        for (const { wake } of this.#waiters) wake();
      },
    });
  }

  get cluster(): string | undefined {
    return this.#entries.origin;
  }

  /** Creates the bucket if it does not exist. */
  async open(): Promise<void> {
    const state = await this.#calls.run(undefined, (until) => this.#entries.open(until));
    const { max_msg_size: ofBucket } = state.config;
    const bytes = Math.min(this.#options.maxPayloadBytes, ofBucket > 0 ? ofBucket : Infinity);
    const maxValueBytes = Math.min(MAX_VALUE_BYTES, bytes - Math.min(HEADER_BYTES, Math.ceil(bytes / 2)));
    this.caps = { ...this.caps, maxValueBytes };
    const risks = [...risksOf(state.config, this.#options.replicas)];
    if (this.#options.missesRaces && state.config.num_replicas > 1)
      risks.push(
        'with replicas, NATS before 2.9.21 can let a write with ifRevision replace a simultaneous write without it; upgrade NATS',
      );
    this.#warnOfRisks(risks);
  }

  #warnOfRisks(risks: readonly string[]): void {
    for (const risk of risks) {
      if (!this.#warnings.has(risk)) this.#options.warn(risk);
      this.#warnings.add(risk);
    }
  }

  #inBackground(action: (signal: AbortSignal) => Promise<unknown>): void {
    this.#calls.run(undefined, action).catch(unlessAway(this.#options.report));
  }

  async openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession> {
    const { sessions } = this.#entries;
    const session = await this.#calls.run(signal, async (until) => {
      const { config } = await this.#entries.open(until); // the last session may have been lost with the bucket
      const opened = await sessions.open(until, ttlMs);
      this.#warnOfRisks(risksOf(opened.config, config.num_replicas));
      return opened;
    });
    const { id } = session;
    this.#owned.set(id, new Map());
    return {
      id,
      ttlMs: session.ttlMs,
      renew: async (until) => {
        const isAlive = this.#owned.has(id) && (await this.#calls.run(until, (either) => sessions.renew(either, id)));
        if (!isAlive) this.#owned.delete(id);
        // The session's keys are in another bucket, which can be lost separately. Check it in the background, since it
        // may have no leader.
        if ((this.#owned.get(id)?.size ?? 0) > 0) this.#inBackground((either) => this.#entries.state(either));
        return isAlive;
      },
      end: () => this.#end(session),
    };
  }

  /** Deletes a session's keys and ends it. Readers treat any leftover keys as deleted. */
  async #end(session: OpenSession): Promise<void> {
    const owned = this.#owned.get(session.id) ?? [];
    this.#owned.delete(session.id);
    await Promise.allSettled(Array.from(owned, ([key, ifRevision]) => this.delete(key, { ifRevision })));
    await this.#calls.run(undefined, (until) => this.#entries.sessions.end(until, session));
  }

  async get(key: string, signal?: AbortSignal): Promise<Entry | null> {
    return (await this.#calls.run(signal, (until) => this.#entries.find(until, key))).entry;
  }

  list(prefix: string, signal?: AbortSignal, limit = Infinity): Promise<Listing> {
    return this.#calls.run(signal, (until) => this.#entries.list(until, prefix, limit));
  }

  count(prefix: string, signal?: AbortSignal): Promise<number> {
    return this.#calls.run(signal, (until) => this.#entries.count(until, prefix));
  }

  previous(prefix: string, revision: bigint, signal?: AbortSignal): Promise<Entry | null> {
    return this.#calls.run(signal, (until) => this.#entries.previous(until, prefix, revision));
  }

  put(key: string, value: string | Uint8Array, conditions: PutConditions, signal?: AbortSignal): Promise<bigint> {
    const { ifRevision, session } = conditions;
    return this.#calls.run(signal, async (until) => {
      if (session !== undefined && !(await this.#entries.sessions.isAlive(until, session)))
        throw new SessionLostError('the engine has ended it');
      const write = (expected?: number) => this.#entries.put(until, key, value, { expected, session });
      let sequence = await write(ifRevision === undefined ? undefined : Number(ifRevision));
      // A deleted key may have left a tombstone, which may itself be removed between the read and the write.
      for (let reads = 0; sequence === null && ifRevision === 0n && reads < 3; reads++) {
        const found = await this.#entries.find(until, key);
        if (found.entry !== null) break;
        sequence = await write(found.sequence);
      }
      if (sequence === null) throw conflictError(key, ifRevision!);
      if (session !== undefined) this.#owned.get(session)?.set(key, BigInt(sequence));
      return BigInt(sequence);
    });
  }

  delete(key: string, { ifRevision }: WriteConditions, signal?: AbortSignal): Promise<boolean> {
    return this.#calls.run(signal, async (until) => {
      for (let tried = 0n; ;) {
        const { entry } = await this.#entries.find(until, key);
        if (entry === null) return false;
        if (ifRevision !== undefined && ifRevision !== entry.revision) throw conflictError(key, ifRevision);
        if (entry.revision === tried)
          throw unavailableError(this.name, 'an outdated leader answered', { outcome: 'failed' });
        tried = entry.revision;
        if (!(await this.#entries.remove(until, entry))) continue;
        this.#owned.get(entry.session)?.delete(key);
        return true;
      }
    });
  }

  async changed(prefix: string, { entries, revision }: Listing, signal: AbortSignal, isWhole = false): Promise<void> {
    this.#listen();
    const over = new AbortController();
    const unlink = linkAbort(over, [signal]);
    const waiter = { sessions: sessionsOf(entries as readonly OwnedEntry[]), wake: () => over.abort() };
    this.#waiters.add(waiter);
    try {
      await this.#lookout.changed(prefix, revision, over.signal, isWhole);
    } finally {
      this.#waiters.delete(waiter);
      unlink();
    }
  }

  /**
   * Reads the revision of the last change. Also wakes the waiters of expired sessions, since expiry does not change the
   * revision.
   */
  async #look(signal: AbortSignal): Promise<bigint> {
    const waiters = [...this.#waiters];
    const watched = new Set(waiters.flatMap(({ sessions }) => [...sessions]));
    const [{ last }, ended] = await Promise.all([
      this.#entries.state(signal),
      this.#entries.sessions.ended(signal, watched),
    ]);
    for (const { sessions, wake } of waiters) if ([...ended].some((id) => sessions.has(id))) wake();
    return BigInt(last);
  }

  #listen(): void {
    this.#options.link.hear((message) => this.#lookout.hint(message));
  }

  async untilGone(key: string, signal: AbortSignal): Promise<void> {
    this.#listen(); // before the read, or a release right after it is found only by the next poll
    for (let entry = await this.get(key, signal); entry !== null; entry = await this.get(key, signal)) {
      await this.changed(key, { entries: [entry], revision: entry.revision }, signal, true);
    }
  }

  async close(): Promise<void> {
    this.#calls.close();
    await this.#options.link.close();
  }
}
