import type { Cancel, Clock } from '../../../core/clock.ts';
import { isTemporary } from '../../../core/error-meaning.ts';
import { ClosedError, isQuorateError, QuorateError } from '../../../core/errors.ts';
import { withUnknownOutcome } from '../../../core/outcome.ts';
import { systemRandom, systemClock } from '../../../core/system.ts';
import { backOffUntilWoken, retryTemporary, writeObserved, Lifetime } from '../../../core/waiting/index.ts';
import { nullOnError } from '../../../engines/client/errors.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { CALL, withAttempts, type AttemptOptions, type RetriedCall } from '../../../host/sessions/attempts.ts';
import type { AskOptions } from '../../../host/sessions/leader-route.ts';
import { isWorthRepeating } from '../../../host/sessions/retrying-call.ts';
import type { ClientSettings, WithPayloadLimit } from '../../../replication/state/client.ts';
import type { CoordinationStore } from '../../coordination/store.ts';
import { ATTEMPT_MS } from '../../engine-client/link.ts';
import type * as Engine from '../engine.ts';
import { refusalOf } from '../errors.ts';
import { customIdDigest } from '../given-ids.ts';
import { storeGroups } from '../groups/store-groups.ts';
import { decodeFrames, encodeDigests, encodeRecords } from './frames.ts';
import {
  WATCH_MS,
  type KeyPage,
  type StreamUpdate,
  type StreamRef,
  type AppendOutcome,
  type Page,
  type StreamsRequest,
} from './protocol.ts';

type EngineResult<Name extends 'open' | 'list' | 'append' | 'read' | 'bounds' | 'readKey'> = ReturnType<
  Engine.StreamEngine[Name]
>;

/** How an engine reaches the leader, as a member or as a client. */
export interface StreamsAccess extends WithPayloadLimit {
  /** The store for consumer groups. Closing it closes the member or the client. */
  readonly store: CoordinationStore;
  /** Sends one request to the leader. */
  ask(request: StreamsRequest, options: AskOptions & AttemptOptions): Promise<unknown>;
  /** Returns a signal that aborts when the leader changes. */
  readonly retrySignal: () => AbortSignal;
  /** Subscribes to a stream's changes. Only members provide this; clients poll instead. */
  follow?(stream: StreamRef, notify: (update: StreamUpdate) => void): Cancel;
  close(): Promise<void>;
}

const WRITE_REQUESTS: readonly StreamsRequest['$stream'][] = ['open', 'append', 'erase', 'trim', 'sweep', 'delete'];

/** The backoff between retries of a request to the leader. It matches the backoff of client sessions. */
const BACK_OFF = { backoffMs: 20, maxBackoffMs: 1000 };

/**
 * The stream engine of an embedded cluster. It sends each call to the leader as a request, whose `$stream` field names
 * the operation.
 */
export class EmbeddedEngine implements Engine.StreamEngine {
  readonly name = 'the embedded engine';
  readonly caps = {
    wakes: true,
    versions: true,
    transactions: false,
    deduplicates: true,
    administers: true,
    bytes: true,
  };
  readonly groups: Engine.GroupEngine;
  /** The largest payload that fits in one message, in bytes. */
  readonly roomBytes: number | undefined;
  readonly #access: StreamsAccess;
  readonly #retries: typeof BACK_OFF & { clock: Clock; random: () => number; retrySignal: () => AbortSignal };
  readonly #callTimeoutMs: number;
  readonly #watches = new Set<Cancel>();
  readonly #lifetime = new Lifetime('the engine');

  constructor(access: StreamsAccess, options: Omit<ClientSettings, 'state'>) {
    const { random = systemRandom, callTimeoutMs = 30_000 } = options;
    this.#access = access;
    this.roomBytes = access.roomBytes;
    this.#retries = { ...BACK_OFF, clock: options.clock ?? systemClock, random, retrySignal: access.retrySignal };
    this.#callTimeoutMs = callTimeoutMs;
    this.groups = storeGroups(access.store);
  }

  open(definition: Engine.StreamDefinition, options?: CallOptions): EngineResult<'open'> {
    const definedFields = Object.entries(definition).filter(([, value]) => value !== undefined);
    return this.#request({ ...(Object.fromEntries(definedFields) as typeof definition), $stream: 'open' }, options);
  }

  list(options?: CallOptions): EngineResult<'list'> {
    return this.#request({ $stream: 'list' }, options);
  }

  async find(name: string, options?: CallOptions): Promise<Engine.StreamInfo | undefined> {
    const [info] = await this.#request<Engine.StreamInfo[]>({ $stream: 'list', only: name }, options);
    return info;
  }

  async append(
    stream: Engine.StreamInfo,
    all: readonly Engine.Append[],
    options?: CallOptions,
  ): EngineResult<'append'> {
    const { name, id, versioned } = stream;
    const [appends, records]: [number[], Engine.NewRecord[]] = [[], []];
    for (const append of all) {
      // Each append is sent as three numbers. An expected version of -1 matches any version.
      appends.push(append.partition, append.expected ?? -1, append.records.length);
      records.push(...append.records);
    }
    // `given` carries the digests of the records with user-supplied ids, which are deduplicated over a longer window.
    const digests = records.map((record) => customIdDigest(stream, record));
    const given = digests.some(Boolean) && { given: encodeDigests(digests) };
    const request = { $stream: 'append', name, id, appends, records: encodeRecords(records), ...given } as const;
    return (await this.#request<AppendOutcome[]>(request, options)).map((outcome) => {
      if ('code' in outcome) return { refused: refusalOf(outcome) };
      return { added: outcome[0], next: outcome[1], version: versioned ? outcome[2] : null };
    });
  }

  async read(stream: Engine.StreamInfo, partition: number, from: number, options?: CallOptions): EngineResult<'read'> {
    const { name, id, versioned } = stream;
    const request = { $stream: 'read', name, id, partition, from, roomBytes: this.roomBytes } as const;
    const { frames, next, end } = await this.#request<Page>(request, options);
    return { records: decodeFrames(frames, versioned), next, end };
  }

  bounds({ name, id }: Engine.StreamInfo, options?: CallOptions): EngineResult<'bounds'> {
    return this.#request({ $stream: 'bounds', name, id }, options);
  }

  offsetAt({ name, id }: Engine.StreamInfo, partition: number, time: number, options?: CallOptions): Promise<number> {
    return this.#request({ $stream: 'offsetAt', name, id, partition, time }, options);
  }

  async trimmedTime({ name, id }: Engine.StreamInfo, partition: number, options?: CallOptions): Promise<number | null> {
    const bounds = await this.#request<{ time?: number }[]>({ $stream: 'bounds', name, id, withTimes: true }, options);
    return bounds[partition]!.time ?? null;
  }

  async deduplicationWindowMs({ name, id }: Engine.StreamInfo, options?: CallOptions): Promise<number> {
    const request = { $stream: 'bounds', name, id, withDeduplicationWindow: true } as const;
    const [first] = await this.#request<{ deduplicationWindowMs: number }[]>(request, options);
    return first!.deduplicationWindowMs;
  }

  async readKey(
    { name, id }: Engine.StreamInfo,
    { partition, key, afterVersion }: Parameters<Engine.StreamEngine['readKey']>[1],
    options?: CallOptions,
  ): EngineResult<'readKey'> {
    const request = { $stream: 'readKey', name, id, partition, key, afterVersion, roomBytes: this.roomBytes } as const;
    const { frames, version } = await this.#request<KeyPage>(request, options);
    return { records: decodeFrames(frames, true), version };
  }

  async erase({ name, id }: Engine.StreamInfo, partition: number, key: string, options?: CallOptions): Promise<void> {
    await this.#request({ $stream: 'erase', name, id, partition, key }, options);
  }

  async trim({ name, id }: Engine.StreamInfo, partition: number, before: number, options?: CallOptions): Promise<void> {
    await this.#request({ $stream: 'trim', name, id, partition, before }, options);
  }

  async sweep({ name, id }: Engine.StreamInfo, options?: CallOptions): Promise<boolean> {
    await this.#request({ $stream: 'sweep', name, id }, options);
    return false;
  }

  async delete({ name, id }: Engine.StreamInfo, options?: CallOptions): Promise<void> {
    await nullOnError('stream-deleted', this.#request({ $stream: 'delete', name, id }, options));
  }

  watch({ name, id }: Engine.StreamInfo, wake: (partition: number | null) => void): Cancel {
    if (this.#lifetime.isClosed) return () => {};
    const notify = ({ partitions }: StreamUpdate): void => {
      for (const partition of partitions ?? [null]) wake(partition);
    };
    const stop = this.#access.follow?.({ name, id }, notify) ?? this.#poll({ name, id }, notify);
    this.#watches.add(stop);
    wake(null);
    return () => void (this.#watches.delete(stop), stop());
  }

  /**
   * Long-polls the leader. Each response covers all changes since the previous response, even across a leader change.
   */
  #poll(stream: StreamRef, notify: (update: StreamUpdate) => void): Cancel {
    const controller = new AbortController();
    const { signal } = controller;
    const limit = { signal, timeoutMs: WATCH_MS + ATTEMPT_MS, idempotent: true };
    const loop = async (): Promise<void> => {
      for (let after = 0, failures = 0; !signal.aborted;) {
        const leaderChanged = this.#access.retrySignal();
        // Errors are ignored here: watchers also read periodically, and see the error then.
        const answer = await this.#access.ask({ $stream: 'watch', ...stream, after }, limit).catch(() => null);
        if (signal.aborted) return;
        if (answer === null) {
          failures = await backOffUntilWoken({ ...this.#retries, signal }, failures + 1, leaderChanged);
        } else {
          [after, failures] = [(answer as StreamUpdate).index, 0];
          notify(answer as StreamUpdate);
        }
      }
    };
    void loop();
    return () => controller.abort();
  }

  close(): Promise<void> {
    for (const stop of this.#watches) stop();
    return this.#lifetime.close(() => this.#access.close());
  }

  #request<Result>(request: StreamsRequest, options?: CallOptions): Promise<Result> {
    const send = (): Promise<Result> => this.#send(request, options);
    const isWrite = WRITE_REQUESTS.includes(request.$stream);
    return isWrite ? writeObserved(this.#retries.clock, `streams.${request.$stream}`, send) : send();
  }

  /** Retries until a leader responds. Every request is idempotent; appends are deduplicated by record id. */
  async #send<Result>(request: StreamsRequest, { signal }: CallOptions = {}): Promise<Result> {
    const { clock } = this.#retries;
    const deadline = clock.now() + this.#callTimeoutMs;
    let mayHaveHappened = false;
    const attempt = (call: RetriedCall): Promise<unknown> => {
      if (this.#lifetime.isClosed) throw new ClosedError(this.name);
      signal?.throwIfAborted();
      return this.#access.ask(request, { signal, timeoutMs: ATTEMPT_MS, idempotent: true, [CALL]: call });
    };
    const mayRetry = (error: unknown): boolean => {
      const isRetryable = isWorthRepeating(error);
      // The failed attempt may have reached a former leader, so the write may have been applied.
      mayHaveHappened ||= isRetryable && WRITE_REQUESTS.includes(request.$stream);
      return isRetryable && clock.now() < deadline;
    };
    try {
      return (await withAttempts((call) =>
        retryTemporary({ ...this.#retries, signal }, () => attempt(call), mayRetry),
      )) as Result;
    } catch (error) {
      if (!isQuorateError(error) || error === signal?.reason) throw error;
      const { message, outcome } = error;
      const failure = isTemporary(error) ? new QuorateError('unavailable', message, { cause: error, outcome }) : error;
      throw mayHaveHappened ? withUnknownOutcome(failure) : failure;
    }
  }
}
