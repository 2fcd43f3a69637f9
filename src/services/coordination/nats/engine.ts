import type { MsgHdrs } from '@nats-io/transport-node';
import type { Clock } from '../../../core/clock.ts';
import { linkAbort } from '../../../core/waiting/index.ts';
import { EngineCalls } from '../../../engines/client/engine-calls.ts';
import { unavailableError } from '../../../engines/client/errors.ts';
import type { ServerSettings } from '../../../engines/client/settings.ts';
import { reportUnlessOutage } from '../background.ts';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.ts';
import type { Entry } from '../entry.ts';
import { conflictError, SessionLostError } from '../errors.ts';
import { RevisionPoller } from '../revision-poller.ts';
import { DEFAULT_CAPS, type Listing, type StoreCapabilities } from '../store.ts';
import { risksOf } from './bucket.ts';
import type { NatsLink } from './connection.ts';
import { NatsEntries, sessionsOf, type OwnedEntry } from './entries.ts';
import type { OpenSession } from './sessions.ts';

/** Options of {@link NatsEngine}. */
export interface NatsEngineOptions extends ServerSettings {
  /** The connection to NATS. */
  readonly link: NatsLink;
  /** Creates an empty set of message headers. */
  readonly headers: () => MsgHdrs;
  readonly bucket: string;
  readonly replicas: number;
  readonly pollMs: number;
  /** The server's maximum message size. */
  readonly maxPayloadBytes: number;
  /** Whether the servers may accept both of two racing writes to a replicated key. */
  readonly hasWriteRace?: boolean;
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

export const CAPS: StoreCapabilities = {
  ...DEFAULT_CAPS,
  linearizable: false, // a leader that has just been replaced may still answer
  guards: false,
};

/**
 * Implements the coordination store on a NATS key-value bucket. Revisions are the sequence numbers of the bucket's
 * stream. Watches poll the last sequence number, and are woken sooner by hints, which clients publish after each write.
 */
export class NatsEngine implements StoreEngine {
  readonly name = 'NATS';
  caps = CAPS;
  readonly clock: Clock;
  readonly #options: NatsEngineOptions;
  readonly #calls: EngineCalls;
  readonly #poller: RevisionPoller;
  readonly #entries: NatsEntries;
  /** The keys and revisions that this process has written, by live session. */
  readonly #keysBySession = new Map<string, Map<string, bigint>>();
  readonly #waiters = new Set<Waiter>();

  constructor(options: NatsEngineOptions) {
    const { clock, callTimeoutMs, pollMs } = options;
    this.clock = clock;
    this.#options = options;
    this.#calls = new EngineCalls({ engine: this.name, clock, timeoutMs: callTimeoutMs });
    this.#poller = new RevisionPoller({
      clock,
      pollMs,
      readRevision: () => this.#calls.run(undefined, (callSignal) => this.#readRevision(callSignal)),
    });
    this.#entries = new NatsEntries({
      ...options,
      inBackground: (action) => this.#inBackground(action),
      onLoss: () => {
        this.#keysBySession.clear();
        for (const { wake } of this.#waiters) wake();
      },
    });
  }

  get isPolled(): boolean {
    return true;
  }

  get cluster(): string | undefined {
    return this.#entries.bucketId;
  }

  /** Creates the bucket if it does not exist. */
  async open(): Promise<void> {
    const state = await this.#calls.run(undefined, (callSignal) => this.#entries.open(callSignal));
    const { max_msg_size: bucketLimit } = state.config;
    const bytes = Math.min(this.#options.maxPayloadBytes, bucketLimit > 0 ? bucketLimit : Infinity);
    const maxValueBytes = Math.min(MAX_VALUE_BYTES, bytes - Math.min(HEADER_BYTES, Math.ceil(bytes / 2)));
    this.caps = { ...this.caps, maxValueBytes };
    const risks = [...risksOf(state.config, this.#options.replicas)];
    if (this.#options.hasWriteRace && state.config.num_replicas > 1)
      risks.push(
        'with replicas, NATS before 2.9.21 can let a write with ifRevision replace a simultaneous write without it; upgrade NATS',
      );
    for (const risk of risks) this.#options.reporter.warnOnce('unsafe-setting', risk);
  }

  #inBackground(action: (signal: AbortSignal) => Promise<unknown>): void {
    this.#calls.run(undefined, action).catch(reportUnlessOutage(this.#options.report));
  }

  async openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession> {
    const { sessions } = this.#entries;
    const session = await this.#calls.run(signal, async (callSignal) => {
      // Recreate the bucket if needed: its loss may be why a new session is being opened.
      const { config } = await this.#entries.open(callSignal);
      const opened = await sessions.open(callSignal, ttlMs);
      for (const risk of risksOf(opened.config, config.num_replicas))
        this.#options.reporter.warnOnce('unsafe-setting', risk);
      return opened;
    });
    const { id } = session;
    this.#keysBySession.set(id, new Map());
    return {
      id,
      ttlMs: session.ttlMs,
      renew: async (callSignal) => {
        const isAlive =
          this.#keysBySession.has(id) &&
          (await this.#calls.run(callSignal, (innerSignal) => sessions.renew(innerSignal, id)));
        if (!isAlive) this.#keysBySession.delete(id);
        // Sessions and their keys are stored in different buckets, so a successful renewal does not prove that the keys
        // still exist. Check the keys' bucket for data loss, in the background so that an outage of that bucket cannot
        // delay the renewal.
        if ((this.#keysBySession.get(id)?.size ?? 0) > 0)
          this.#inBackground((innerSignal) => this.#entries.state(innerSignal));
        return isAlive;
      },
      end: () => this.#endSession(session),
    };
  }

  /** Deletes a session's keys and ends it. Readers treat any leftover keys as deleted. */
  async #endSession(session: OpenSession): Promise<void> {
    const ownedKeys = this.#keysBySession.get(session.id) ?? [];
    this.#keysBySession.delete(session.id);
    await Promise.allSettled(Array.from(ownedKeys, ([key, ifRevision]) => this.delete(key, { ifRevision })));
    await this.#calls.run(undefined, (callSignal) => this.#entries.sessions.end(callSignal, session));
  }

  async get(key: string, signal?: AbortSignal): Promise<Entry | null> {
    return (await this.#calls.run(signal, (callSignal) => this.#entries.find(callSignal, key))).entry;
  }

  list(prefix: string, signal?: AbortSignal, limit = Infinity): Promise<Listing> {
    return this.#calls.run(signal, (callSignal) => this.#entries.list(callSignal, prefix, limit));
  }

  count(prefix: string, signal?: AbortSignal): Promise<number> {
    return this.#calls.run(signal, (callSignal) => this.#entries.count(callSignal, prefix));
  }

  previous(prefix: string, revision: bigint, signal?: AbortSignal): Promise<Entry | null> {
    return this.#calls.run(signal, (callSignal) => this.#entries.previous(callSignal, prefix, revision));
  }

  put(key: string, value: string | Uint8Array, conditions: PutConditions, signal?: AbortSignal): Promise<bigint> {
    const { ifRevision, session } = conditions;
    return this.#calls.run(signal, async (callSignal) => {
      if (session !== undefined && !(await this.#entries.sessions.isAlive(callSignal, session)))
        throw new SessionLostError('the engine has ended it');
      const write = (expected?: number) => this.#entries.put(callSignal, key, value, { expected, session });
      let sequence = await write(ifRevision === undefined ? undefined : Number(ifRevision));
      // A create-only write also fails if the key has a tombstone, so retry with the tombstone's sequence. Several
      // attempts may be needed, because the tombstone can be replaced by a spare, and then removed, meanwhile.
      for (let reads = 0; sequence === null && ifRevision === 0n && reads < 3; reads++) {
        const found = await this.#entries.find(callSignal, key);
        if (found.entry !== null) break;
        sequence = await write(found.sequence);
      }
      if (sequence === null) throw conflictError(key, ifRevision!);
      if (session !== undefined) this.#keysBySession.get(session)?.set(key, BigInt(sequence));
      return BigInt(sequence);
    });
  }

  delete(key: string, { ifRevision }: WriteConditions, signal?: AbortSignal): Promise<boolean> {
    return this.#calls.run(signal, async (callSignal) => {
      for (let triedRevision = 0n; ;) {
        const { entry } = await this.#entries.find(callSignal, key);
        if (entry === null) return false;
        if (ifRevision !== undefined && ifRevision !== entry.revision) throw conflictError(key, ifRevision);
        if (entry.revision === triedRevision)
          throw unavailableError(this.name, 'an outdated leader answered', { outcome: 'failed' });
        triedRevision = entry.revision;
        if ((await this.#entries.remove(callSignal, entry)) === null) continue;
        this.#keysBySession.get(entry.session)?.delete(key);
        return true;
      }
    });
  }

  async changed(
    prefix: string,
    { entries, revision }: Listing,
    signal: AbortSignal,
    isExactKey = false,
  ): Promise<void> {
    this.#subscribeToHints();
    const controller = new AbortController();
    const unlink = linkAbort(controller, [signal]);
    const waiter = { sessions: sessionsOf(entries as readonly OwnedEntry[]), wake: () => controller.abort() };
    this.#waiters.add(waiter);
    try {
      await this.#poller.changed(prefix, revision, controller.signal, isExactKey);
    } finally {
      this.#waiters.delete(waiter);
      unlink();
    }
  }

  /**
   * Reads the revision of the last change. Also wakes the waiters of expired sessions, since expiry does not change the
   * revision.
   */
  async #readRevision(signal: AbortSignal): Promise<bigint> {
    const waiters = [...this.#waiters];
    const watched = new Set(waiters.flatMap(({ sessions }) => [...sessions]));
    const [{ last }, ended] = await Promise.all([
      this.#entries.state(signal),
      this.#entries.sessions.findEnded(signal, watched),
    ]);
    for (const { sessions, wake } of waiters) if (!sessions.isDisjointFrom(ended)) wake();
    return BigInt(last);
  }

  #subscribeToHints(): void {
    this.#options.link.subscribeToHints((message) => this.#poller.hint(message));
  }

  async untilGone(key: string, signal: AbortSignal): Promise<void> {
    // Subscribe before reading, or a deletion just after the read would go unnoticed until the next poll.
    this.#subscribeToHints();
    const isExactKey = true;
    for (let entry = await this.get(key, signal); entry !== null; entry = await this.get(key, signal)) {
      await this.changed(key, { entries: [entry], revision: entry.revision }, signal, isExactKey);
    }
  }

  async close(): Promise<void> {
    this.#calls.close();
    await this.#options.link.close();
  }
}
