import { evictOldest } from '../../core/collections/evict.ts';
import { INTERNALS } from '../../core/copies.ts';
import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { checkSchema, type SchemaInput, type SchemaOutput, type StandardSchema } from '../../core/standard-schema.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import { signalOf } from '../coordination/waits.ts';
import { LINK_KEYS, type LinkOptions } from '../engine-client/link.ts';
import { checkName } from '../engine-client/strings.ts';
import { Appender } from './appender.ts';
import { BYTES_FORMAT } from './bytes-format.ts';
import { MAX_PARTITIONS, MAX_STREAMS, type StreamEngine, type StreamInfo } from './engine.ts';
import { deadLetterStreamName } from './groups/group.ts';
import { StreamLink } from './link.ts';
import { Log, type RequestedSettings } from './log.ts';
import { createJsonFormat, type Format } from './record.ts';
import { Stream } from './stream.ts';

/** Options of {@link Streams}. Consumers report to `onError` and `log` unless they have their own. */
export type StreamsOptions = LinkOptions;

/** Options of {@link Streams.stream}. Omitted options keep their stored values. */
export interface StreamOptions<Schema extends StandardSchema = StandardSchema> {
  /**
   * The number of partitions, up to 256: at most this many processes of a group can share the work. It cannot be
   * changed later.
   *
   * @defaultValue 1 for a new stream
   */
  readonly partitions?: number;
  /**
   * Whether the stream numbers the records of each key, as `expected`, `readKey`, `erase` and aggregates require. It
   * cannot be changed later.
   *
   * @defaultValue `false` for a new stream
   */
  readonly versioned?: boolean;
  /**
   * The size limit, in bytes. Beyond it the oldest records are removed, even if unread. A versioned stream refuses
   * appends instead.
   *
   * @defaultValue `Infinity` for a new stream
   */
  readonly maxBytes?: number;
  /**
   * The age limit, in milliseconds. Older records are removed, even if unread. Not for a versioned stream.
   *
   * @defaultValue `Infinity` for a new stream
   */
  readonly maxAgeMs?: number;
  /** Checks the data when it is appended and when it is read. @defaultValue none */
  readonly schema?: Schema;
  /**
   * How this handle reads and writes records; it is not stored. With `'bytes'`, `data` is a `Uint8Array`, or `null` for
   * no value. A key may be empty or long, and any header name except `quorate-id` is allowed. A key or header value
   * that is not plain text is `base64:...`. Use it for the records of other programs, and to copy records exactly. Not
   * for aggregates and projections.
   *
   * @defaultValue `'json'`
   */
  readonly format?: 'json' | 'bytes';
  /**
   * Whether this handle drops a record whose id, key and data were already appended within seven days; it is not stored.
   * Set it to `false` if you append equal records with the same id on purpose. A job that is retried later can then
   * append its record twice. A repeated id is still dropped for at least two minutes: on Redis for up to four, and on SQL
   * for as long as its record is stored.
   *
   * @defaultValue true
   */
  readonly dropLateDuplicates?: boolean;
}

/**
 * The streams on one engine. To get an instance, use a function from `quorate/stream/node`, `/sql`, `/nats`, `/redis`
 * or `/kafka`. Use the constructor for a custom engine.
 */
export class Streams implements AsyncDisposable {
  readonly engine: StreamEngine;
  readonly #link: StreamLink;
  /** The appenders by name and settings, so that two handles of a stream share one append order. */
  readonly #appenders = new Map<string, Appender>();
  readonly #pendingAppends = new Set<Promise<unknown>>();

  /** @throws InvalidOptionError */
  constructor(engine: StreamEngine, options: StreamsOptions = {}) {
    checkOptionKeys('Streams', options, LINK_KEYS);
    this.engine = engine;
    this.#link = new StreamLink(engine, options);
  }

  /** @internal */
  get [INTERNALS](): StreamLink {
    return this.#link;
  }

  /**
   * Returns a stream whose data is validated by a schema. This makes no request: the first call of one of the stream's
   * methods creates the stream if it is missing. If you set no layout or limits, methods that only read or delete do
   * not create it.
   *
   * `read` with `follow` and `status` always create the stream, so use `streams.streams()` in a health check.
   *
   * @param name - up to 64 letters, digits and `_.-`; on Kafka up to 249
   * @throws InvalidOptionError; QuorateError with code `not-supported` if the engine does not support `versioned`,
   * `maxBytes`, `maxAgeMs` or `format` and you set that option
   */
  stream<Schema extends StandardSchema>(
    name: string,
    options: StreamOptions<Schema> & { readonly schema: Schema },
  ): Stream<SchemaInput<Schema>, SchemaOutput<Schema>>;
  /** Returns a stream whose data is bytes, or `null` for a record without a value. */
  stream(name: string, options: StreamOptions & { readonly format: 'bytes' }): Stream<Uint8Array | null>;
  /** Returns a stream whose data is not validated at run time. */
  stream<Data = unknown>(name: string, options?: StreamOptions): Stream<Data>;
  stream(name: string, options: StreamOptions = {}): Stream {
    checkOptionKeys(
      'stream',
      options,
      'partitions versioned maxBytes maxAgeMs schema format dropLateDuplicates',
      this.#link.reporter,
    );
    const appender = this.#getAppender(checkStreamName(this.engine, name), checkSettings(this.engine, options));
    const schema = options.schema === undefined ? undefined : checkSchema('schema', options.schema);
    const format = resolveFormat(this.engine, !schema, options.format);
    return new Stream({
      appender,
      schema,
      format,
      dropsLateDuplicates: options.dropLateDuplicates ?? true,
      deadLetterAppender: (group) => this.#getAppender(deadLetterStreamName(name, group), {}, true),
    });
  }

  /** Lists the engine's streams, including dead-letter streams: up to 11,000, and on Kafka up to 1,000. */
  async streams(options?: CallOptions): Promise<readonly StreamInfo[]> {
    const infos = await this.#link.call(signalOf('streams', options, this.#link.reporter), (signal) =>
      this.engine.list({ signal }),
    );
    return infos.map((info) => ({ ...info }));
  }

  /**
   * Drains consumers, sends pending appends, ends readers, and closes the engine. Closing twice is harmless.
   */
  close(): Promise<void> {
    return this.#link.close(async () => void (await Promise.allSettled(this.#pendingAppends)));
  }

  /** The same as {@link Streams.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #getAppender(name: string, settings: RequestedSettings, isDeadLetters = false): Appender {
    const isNarrowed = isDeadLetters && !this.engine.caps.administers;
    const key = `${name} ${JSON.stringify(settings)} ${isNarrowed}`;
    const appender =
      this.#appenders.get(key) ?? new Appender(new Log(this.#link, name, settings, isNarrowed), this.#pendingAppends);
    this.#appenders.set(key, appender);
    evictOldest(this.#appenders, 2 * MAX_STREAMS);
    return appender;
  }
}

/**
 * Validates a stream name. The longer names of dead-letter streams are accepted too, so that operators can read them.
 */
function checkStreamName({ maxNameLength }: StreamEngine, name: string): string {
  const isDeadLetterName = typeof name === 'string' && /^[\w.-]{1,64}\.[\w-]{1,48}\.dead$/.test(name);
  return isDeadLetterName ? name : checkName('name', name, maxNameLength);
}

function resolveFormat({ name, caps }: StreamEngine, isTyped: boolean, format: unknown = 'json'): Format {
  if (format === 'json') return createJsonFormat(isTyped);
  if (format !== 'bytes') throw new InvalidOptionError('format', format, "'json' or 'bytes'");
  if (caps.bytes === true) return BYTES_FORMAT;
  throw new QuorateError(
    'not-supported',
    `${name} stores only JSON; leave out format, or use an engine with caps.bytes`,
  );
}

function checkSettings(
  { name, caps }: StreamEngine,
  { partitions, versioned, maxBytes, maxAgeMs }: StreamOptions,
): RequestedSettings {
  const limit = (option: string, value: number): number | null =>
    value === Infinity ? null : checkNumber(option, value, { min: 1 });
  if (versioned === true && !caps.versions)
    throw new QuorateError('not-supported', `${name} cannot keep versions; leave out versioned, or use another engine`);
  if ((maxBytes ?? maxAgeMs) !== undefined && !caps.administers)
    throw new QuorateError('not-supported', `set the retention with the tools of ${name}, not by maxBytes or maxAgeMs`);
  if (versioned === true && (maxAgeMs ?? Infinity) !== Infinity)
    throw new InvalidOptionError('maxAgeMs', maxAgeMs, 'left out for a versioned stream, which keeps all records');
  return {
    ...(partitions !== undefined && {
      partitions: checkNumber('partitions', partitions, { min: 1, max: MAX_PARTITIONS }),
    }),
    ...(versioned !== undefined && { versioned }),
    ...(maxBytes !== undefined && { maxBytes: limit('maxBytes', maxBytes) }),
    ...(maxAgeMs !== undefined && { maxAgeMs: limit('maxAgeMs', maxAgeMs) }),
  };
}
