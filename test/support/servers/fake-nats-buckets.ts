import type { JetStreamPublishOptions, StreamConfig } from '@nats-io/jetstream';
import type { MsgHdrs } from '@nats-io/transport-node';
import type { Clock } from '../../../src/entries/core.ts';
import type { JetStream } from '../../../src/services/coordination/nats/connection.ts';

interface Message {
  readonly subject: string;
  readonly seq: number;
  readonly data: Uint8Array;
  readonly header: MsgHdrs | undefined;
  readonly storedAt: number;
}

interface Stream {
  readonly config: StreamConfig;
  readonly created: string;
  readonly consumers: string[];
  messages: Message[];
  /** The messages that `max_msgs_per_subject` has dropped, and that are still in the server's files. */
  replaced: Message[];
  last: number;
}

type Query = { readonly last_by_subj: string } | { readonly seq: number; readonly next_by_subj: string };
type Subscriber = (error: null, message: { string(): string }) => void;

const DEFAULTS = {
  retention: 'limits',
  storage: 'file',
  discard: 'old',
  max_bytes: -1,
  max_msgs: -1,
  max_msg_size: -1,
};

const refusal = (code: number, message: string): Error => Object.assign(new Error(message), { code, status: 400 });
const matches = (filter: string, subject: string): boolean =>
  filter.endsWith('>') ? subject.startsWith(filter.slice(0, -1)) : subject === filter;

/** An in-memory, single-server mock of the JetStream calls that a store makes. It enforces no size limits. */
export class FakeNatsBuckets {
  readonly version: string;
  readonly streams = new Map<string, Stream>();
  readonly clock: Clock;
  /** A queue of hooks. Each write awaits the next hook, and fails if the hook rejects. */
  readonly beforeWrite: (() => Promise<unknown>)[] = [];
  readonly #subscribers: Subscriber[] = [];
  #created = 0;

  constructor(clock: Clock, version = '2.9.21') {
    this.version = version;
    this.clock = clock;
  }

  /** Recovers as NATS 2.10 and newer do after a crash: replaced messages count again, and the newest ones stay. */
  crash(): void {
    for (const stream of this.streams.values()) {
      const all = [...stream.replaced, ...stream.messages].sort((a, b) => a.seq - b.seq);
      const newest = new Set(new Map(all.map((message) => [message.subject, message])).values());
      stream.messages = all.filter((message) => newest.has(message));
      stream.replaced = all.filter((message) => !newest.has(message));
    }
  }

  connect(): JetStream {
    const connection = {
      info: { version: this.version },
      status: () => [],
      publish: (_: string, text: string) => this.#subscribers.forEach((each) => each(null, { string: () => text })),
      subscribe: (_: string, { callback }: { callback: Subscriber }) => this.#subscribers.push(callback),
      request: async (subject: string) => ({ json: () => this.stream(subject.split('.').at(-1)) }),
      close: async () => {},
    };
    const streams = {
      add: async (config: StreamConfig) => this.#add(config),
      info: async (name: string, query?: { subjects_filter?: string }) => this.#info(name, query?.subjects_filter),
      getMessage: async (name: string, query: Query) => this.#find(name, query) ?? null,
      deleteMessage: async (name: string, seq: number) => this.#remove(name, (each) => each.seq === seq) > 0,
      purge: async (name: string, { filter = '>', seq = Infinity }) => ({
        purged: this.#remove(name, (each) => matches(filter, each.subject) && each.seq < seq),
      }),
    };
    const consumers = {
      add: async (name: string, config: { durable_name: string }) =>
        this.stream(name).consumers.push(config.durable_name),
    };
    const manager = { streams, consumers, getOptions: () => ({ apiPrefix: '$JS.API' }) };
    return { connection, manager, client: { publish: this.#publish.bind(this) } } as unknown as JetStream;
  }

  /** Returns a stream after dropping its expired messages. */
  stream(name = 'KV_quorate'): Stream {
    const stream = this.streams.get(name);
    if (stream === undefined) throw refusal(10_059, 'stream not found');
    const maxAgeMs = stream.config.max_age / 1e6;
    if (maxAgeMs > 0)
      stream.messages = stream.messages.filter(({ storedAt }) => this.clock.now() < storedAt + maxAgeMs);
    return stream;
  }

  #add(config: StreamConfig): object {
    if (this.streams.has(config.name)) throw refusal(10_058, 'stream name already in use');
    const created = String(++this.#created);
    this.streams.set(config.name, {
      config: { ...DEFAULTS, ...config },
      created,
      consumers: [],
      messages: [],
      replaced: [],
      last: 0,
    });
    return this.#info(config.name);
  }

  #info(name: string, filter = ''): object {
    const { config, created, messages, last } = this.stream(name);
    const found = messages.filter(({ subject }) => matches(filter, subject));
    const subjects = Object.fromEntries(found.map(({ subject }) => [subject, 1]));
    const bytes = messages.reduce((sum, { data }) => sum + data.length, 0);
    return { config, created, state: { subjects, bytes, last_seq: last } };
  }

  #find(name: string, query: Query): Message | undefined {
    const { messages } = this.stream(name);
    if ('last_by_subj' in query) return messages.findLast(({ subject }) => subject === query.last_by_subj);
    return messages.find(({ subject, seq }) => seq >= query.seq && matches(query.next_by_subj, subject));
  }

  #remove(name: string, predicate: (message: Message) => boolean): number {
    const stream = this.stream(name);
    const before = stream.messages.length;
    stream.messages = stream.messages.filter((message) => !predicate(message));
    return before - stream.messages.length;
  }

  async #publish(
    subject: string,
    data: string | Uint8Array,
    options: Partial<JetStreamPublishOptions>,
  ): Promise<object> {
    await this.beforeWrite.shift()?.();
    const name = `KV_${subject.split('.')[1]}`;
    const stream = this.stream(name);
    const earlier = stream.messages.filter((message) => message.subject === subject);
    const current = earlier.at(-1)?.seq ?? 0;
    if ((options.expect?.lastSubjectSequence ?? current) !== current) throw refusal(10_071, 'wrong last sequence');
    if (earlier.length === stream.config.max_msgs_per_subject) {
      this.#remove(name, (each) => each === earlier[0]);
      stream.replaced.push(earlier[0]!);
    }
    const seq = ++stream.last;
    stream.messages.push({
      subject,
      seq,
      data: Buffer.from(data),
      header: options.headers,
      storedAt: this.clock.now(),
    });
    return { seq, duplicate: false };
  }
}
