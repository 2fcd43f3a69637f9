/**
 * The catalog of streams on NATS. Each partition is a separate JetStream stream, and one key in the coordination store
 * records the stream's id, layout and lifecycle state.
 */
import type { StreamConfig } from '@nats-io/jetstream';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import type { Warner } from '../../../core/report.ts';
import type { Entry } from '../../coordination/entry.ts';
import { risksOf } from '../../coordination/nats/bucket.ts';
import { isJetStreamError } from '../../coordination/nats/errors.ts';
import type { CoordinationStore } from '../../coordination/store.ts';
import { DEDUPE_WINDOW_MS, type StreamDefinition, type StreamInfo } from '../engine.ts';
import { streamFull } from '../errors.ts';
import { MAX_LISTED } from '../stream-count.ts';
import { findDeleted } from './keys.ts';
import { describeLimits, hasLimits, parseLimits, type Partition } from './partition.ts';
import { damagedError, NANOS_PER_MS, type Server, type Signal } from './server.ts';

/** Options of {@link Catalog}. */
export interface CatalogOptions {
  readonly server: Server;
  readonly store: CoordinationStore;
  readonly replicas: number;
  readonly warner: Warner;
  readonly partitionsOf: (stream: StreamInfo) => readonly Partition[];
}

/** A stream's entry in the store. Any process can finish a creation or deletion that another process began. */
interface CatalogEntry {
  readonly info: StreamInfo;
  readonly state: 'creating' | 'ready' | 'deleting';
  readonly revision: bigint;
}

const PREFIX = 'streams/';

/** How many partitions are created or deleted at once. */
const CONCURRENCY = 16;

/** The longest `max_age` whose nanoseconds NATS can hold: about 250 years. */
const MAX_AGE_MS = 8e12;

/** The part of a partition's `max_bytes` that leaves room for the largest appends, however small the stream is. */
const SPARE_BYTES = 4 * 2 ** 20;

/** Stands in for `maxBytes` where the account requires a size, as for a stream of dead letters. */
const DEFAULT_BYTES = 16 * 2 ** 20;

/**
 * Creates, verifies and deletes streams. Partitions cannot be created atomically, so the catalog entry is
 * authoritative.
 */
export class Catalog {
  readonly #options: CatalogOptions;

  constructor(options: CatalogOptions) {
    this.#options = options;
  }

  async open(definition: StreamDefinition, signal: Signal): Promise<StreamInfo> {
    const { name, id, partitions, hash, versioned } = definition;
    for (;;) {
      const entry = await this.#get(name, signal);
      if (entry?.state === 'deleting') {
        await this.#remove(entry, signal);
        continue;
      }
      const stored = entry?.info ?? { name, id, partitions, hash, versioned, maxBytes: null, maxAgeMs: null };
      const { maxBytes = stored.maxBytes, maxAgeMs = stored.maxAgeMs } = definition;
      const info = { ...stored, maxBytes, maxAgeMs: stored.versioned ? null : maxAgeMs };
      if (entry === null || describeLimits(info) !== describeLimits(stored))
        await this.#put({ state: 'creating', revision: 0n, ...entry, info }, signal);
      else if (entry.state === 'creating') await this.#create(entry, signal);
      else if (await this.#verify(entry, signal)) return info;
    }
  }

  async list(signal: Signal): Promise<readonly StreamInfo[]> {
    const { entries } = await this.#options.store.list(PREFIX, { signal, limit: MAX_LISTED });
    return entries.map(parse).flatMap(({ info, state }) => (state === 'ready' ? [info] : []));
  }

  /**
   * Looks up a stream by name. A partly created or deleted stream is returned too, so that the caller opens it, which
   * completes the operation.
   */
  async find(name: string, signal: Signal): Promise<StreamInfo | undefined> {
    return (await this.#get(name, signal))?.info;
  }

  async delete({ name, id }: StreamInfo, signal: Signal): Promise<void> {
    for (;;) {
      const entry = await this.#get(name, signal);
      if (entry?.info.id !== id) return;
      if (entry.state === 'deleting') await this.#remove(entry, signal);
      else await this.#put({ ...entry, state: 'deleting' }, signal);
    }
  }

  async #create(entry: CatalogEntry, signal: Signal): Promise<void> {
    const { server, replicas } = this.#options;
    const { info } = entry;
    await this.#forEachPartition(info, async ({ name, filter }) => {
      const config = { name, subjects: [filter], num_replicas: replicas, allow_direct: false, ...settingsOf(info) };
      const protections = { deny_purge: info.versioned, duplicate_window: DEDUPE_WINDOW_MS * NANOS_PER_MS };
      const add = (limit?: Partial<StreamConfig>): Promise<unknown> =>
        server.run(signal, 'failed', ({ manager }) => manager.streams.add({ ...config, ...protections, ...limit }));
      await add()
        .catch((error: unknown) => {
          if (!isJetStreamError(error, 'needs-max-bytes')) throw error;
          if (!info.versioned) return add(sizeOf(info));
          const problem = `the account requires max_bytes, which the versioned stream ${info.name} must not have`;
          throw new QuorateError('not-supported', `NATS: ${problem}; use another account`);
        })
        .catch((error: unknown) => {
          if (isJetStreamError(error, 'too-many-streams'))
            throw streamFull(info, 'each partition is a stream of JetStream; raise max_streams of the account');
          if (!isJetStreamError(error, 'stream-exists')) throw error;
        });
    });
    if (await this.#put({ ...entry, state: 'ready' }, signal)) return;
    // The stream may have been deleted meanwhile, and the partitions created here would keep its subjects occupied.
    if ((await this.#get(info.name, signal))?.info.id !== info.id) await this.#dropPartitions(info, signal);
  }

  /** Checks the settings of all partitions, and updates their limits. Returns true if nothing had to change. */
  async #verify(entry: CatalogEntry, signal: Signal): Promise<boolean> {
    const { info } = entry;
    const missing: string[] = [];
    let isChanged = false;
    await this.#forEachPartition(info, async (partition) => {
      const found = await partition.info(signal).catch((error: unknown) => {
        if (!isQuorateError(error, 'stream-deleted')) throw error;
      });
      if (found === undefined) return void missing.push(partition.name);
      requireSafe(partition, found.config);
      for (const risk of risksOf(found.config, this.#options.replicas))
        this.#options.warner.warn('unsafe-setting', risk);
      // NATS cannot unset `deny_purge`, so setting it on an existing partition is left to the user.
      if (info.versioned && !found.config.deny_purge)
        this.#options.warner.warn(
          'unsafe-setting',
          `a purge of the stream ${partition.name} would make its keys look new; set deny_purge in NATS`,
        );
      if (info.versioned && found.state.messages < found.state.last_seq) await this.#warnOfDeleted(partition, signal);
      if (found.config.description === describeLimits(info)) return;
      // An operator's `max_bytes` stays. One that was derived from the old `maxBytes` follows the new one.
      const oldSize = sizeOf({ ...info, ...parseLimits(found.config.description) });
      const isDerived = found.config.max_bytes === oldSize.max_bytes && found.config.discard === oldSize.discard;
      const settings = { ...settingsOf(info), ...(isDerived && sizeOf(info)) };
      await partition.run(signal, 'failed', ({ manager }) => manager.streams.update(partition.name, settings));
      isChanged = true;
    });
    if (missing.length === 0) return !isChanged;
    // Recreating the partitions under the old id would reuse old offsets for new records.
    if (missing.length === info.partitions) {
      const lost = `all partitions of the stream ${info.name} are gone from NATS, so it begins again without records`;
      if (await this.#deleteEntry(entry, signal))
        this.#options.warner.warn('stream-deleted', `${lost}; find out what removed them`);
    } else if ((await this.#get(info.name, signal))?.revision === entry.revision)
      throw damagedError(`${missing[0]} is missing; restore it, or delete the other partitions of ${info.name} too`);
    return false;
  }

  async #warnOfDeleted(partition: Partition, signal: Signal): Promise<void> {
    // Ignore errors, since this check only produces a warning.
    const sequence = await findDeleted(partition, signal).catch(() => undefined);
    if (sequence === undefined) return;
    const problem = `message ${sequence} of ${partition.name} was deleted, so its key may have gone back to an earlier version`;
    this.#options.warner.warn('state-damaged', `${problem}; restore the stream, and remove records only with erase`);
  }

  async #remove(entry: CatalogEntry, signal: Signal): Promise<void> {
    await this.#dropPartitions(entry.info, signal);
    await this.#deleteEntry(entry, signal);
  }

  #dropPartitions(info: StreamInfo, signal: Signal): Promise<void> {
    return this.#forEachPartition(info, async (partition) => {
      await partition
        .run(signal, 'unknown', ({ manager }) => manager.streams.delete(partition.name))
        .catch((error: unknown) => {
          if (!isQuorateError(error, 'stream-deleted')) throw error;
        });
    });
  }

  async #forEachPartition(info: StreamInfo, action: (partition: Partition) => Promise<void>): Promise<void> {
    const all = this.#options.partitionsOf(info);
    for (let at = 0; at < all.length; at += CONCURRENCY) await Promise.all(all.slice(at, at + CONCURRENCY).map(action));
  }

  async #get(name: string, signal: Signal): Promise<CatalogEntry | null> {
    const entry = await this.#options.store.get(PREFIX + name, { signal });
    return entry === null ? null : parse(entry);
  }

  #put({ info, state, revision: ifRevision }: CatalogEntry, signal: Signal): Promise<boolean> {
    return succeeded(
      this.#options.store.put(PREFIX + info.name, JSON.stringify({ info, state }), { signal, ifRevision }),
    );
  }

  #deleteEntry({ info, revision: ifRevision }: CatalogEntry, signal: Signal): Promise<boolean> {
    return succeeded(this.#options.store.delete(PREFIX + info.name, { signal, ifRevision }));
  }
}

/** Whether a conditional write succeeded; false if another process changed the key first. */
function succeeded(write: Promise<unknown>): Promise<boolean> {
  return write.then(
    () => true,
    (error: unknown) => {
      if (isQuorateError(error, 'conflict')) return false;
      throw error;
    },
  );
}

function parse({ key, text, revision }: Entry): CatalogEntry {
  try {
    return { ...(JSON.parse(text) as CatalogEntry), revision };
  } catch {
    throw damagedError(`the key ${key} of the bucket for streams is not JSON; restore it`);
  }
}

/**
 * Converts retention limits to JetStream settings. `max_age` is raised to at least the deduplication window, because
 * NATS rejects a lower value.
 */
function settingsOf(info: StreamInfo): Pick<StreamConfig, 'description' | 'max_age'> {
  const maxAgeMs = info.maxAgeMs === null || info.maxAgeMs > MAX_AGE_MS ? 0 : Math.max(info.maxAgeMs, DEDUPE_WINDOW_MS);
  return { description: describeLimits(info), max_age: maxAgeMs * NANOS_PER_MS };
}

/**
 * A partition's size, for accounts that require one: twice its share, since NATS also counts its own overhead. Without
 * `maxBytes` no record may be dropped, so a full partition refuses appends.
 */
function sizeOf({ maxBytes, partitions }: StreamInfo): Pick<StreamConfig, 'max_bytes' | 'discard'> {
  const share = Math.ceil((maxBytes ?? DEFAULT_BYTES) / partitions);
  return { max_bytes: 2 * share + SPARE_BYTES, discard: maxBytes === null ? 'new' : 'old' };
}

/**
 * Validates the configuration of a partition's JetStream stream.
 * @throws QuorateError with code `not-supported` for settings that would lose or duplicate records
 */
function requireSafe({ name, filter, stream }: Partition, config: StreamConfig): void {
  const requirements: readonly (readonly [boolean, string])[] = [
    [config.subjects.join() === filter, `only the subject ${filter}`],
    [config.no_ack !== true, 'no_ack turned off, or appends get no answer'],
    [
      config.duplicate_window >= DEDUPE_WINDOW_MS * NANOS_PER_MS,
      'a duplicate_window of 2 minutes, or retries duplicate records',
    ],
    [!(stream.versioned && hasLimits(config)), 'no limit on age, bytes or messages, since it is versioned'],
  ];
  const unmet = requirements.find(([isMet]) => !isMet)?.[1];
  if (unmet !== undefined)
    throw new QuorateError('not-supported', `NATS: the stream ${name} must have ${unmet}; edit it in NATS`);
}
