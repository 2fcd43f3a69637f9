import { JetStreamApiError, type StreamConfig } from '@nats-io/jetstream';
import { headers, type MsgHdrs } from '@nats-io/transport-node';
import { ClosedError, type Clock } from '../../../../src/entries/core.ts';
import { toMap, type Server } from '../../../../src/services/stream/nats/server.ts';

interface StoredMessage {
  readonly subject: string;
  readonly seq: number;
  readonly time: Date;
  readonly header: MsgHdrs;
  readonly data: Uint8Array;
}

const apiError = (code: number) => new JetStreamApiError({ code: 400, err_code: code, description: `error ${code}` });

const matches = (filter: string, subject: string): boolean =>
  filter.endsWith('*') ? subject.startsWith(filter.slice(0, -1)) : filter === subject;

class FakeStream {
  public config: StreamConfig;
  messages: StoredMessage[] = [];
  #last = 0;
  #lastId = '';
  readonly #ids = new Map<string, number>();

  constructor(config: StreamConfig) {
    this.config = config;
  }

  get state() {
    const { messages } = this;
    const bytes = messages.reduce(
      (sum, { subject, header, data }) =>
        sum + 34 + subject.length + (header as { toString(): string }).toString().length + data.length,
      0,
    );
    return { messages: messages.length, bytes, first_seq: messages[0]?.seq ?? this.#last + 1, last_seq: this.#last };
  }

  from(first: number, filter = '*'): StoredMessage[] {
    return this.messages.filter(({ seq, subject }) => seq >= first && matches(filter, subject));
  }

  publish(message: Omit<StoredMessage, 'seq'>) {
    const { header, subject } = message;
    const differs = (name: string, actual: () => unknown) =>
      header.has(`Nats-Expected-${name}`) && header.get(`Nats-Expected-${name}`) !== String(actual());
    if (differs('Stream', () => this.config.name)) throw apiError(10_060);
    const id = header.get('Nats-Msg-Id');
    if (id !== '' && this.#ids.has(id)) return { seq: this.#ids.get(id), duplicate: true };
    if (differs('Last-Subject-Sequence', () => this.from(0, subject).at(-1)?.seq ?? 0)) throw apiError(10_071);
    if (differs('Last-Msg-Id', () => this.#lastId)) throw apiError(10_070);
    const seq = ++this.#last;
    this.#lastId = id;
    this.#ids.set(id, seq);
    this.messages.push({ ...message, seq });
    return { seq, duplicate: false };
  }
}

/**
 * An in-memory fake of the JetStream calls that the engine uses. It has no consumers, expires nothing, and never fails
 * by itself.
 */
export class FakeJetStream {
  readonly clock: Clock;
  readonly streams = new Map<string, FakeStream>();
  /** Called before each message is stored. If it throws, the message is lost. */
  beforePublish: (id: string) => void = () => {};
  readonly #listeners = new Set<(hint: string) => void>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Opens a connection for one engine. */
  connect(): Server {
    let isClosed = false;
    const connection = { flush: async () => {}, isClosed: () => isClosed };
    const jetStream = { connection, manager: { streams: this.#manager }, client: { publish: this.#publish } };
    const link = {
      subscribeToHints: (listener: (hint: string) => void) => this.#listeners.add(listener),
      publishHint: (hint: string) => this.#listeners.forEach((listener) => listener(hint)),
    };
    const server: Pick<Server, keyof Server> = {
      open: { headers, connection, link } as never,
      clock: this.clock,
      maxPayloadBytes: 2 ** 20,
      run: (_signal, _outcome, action) =>
        isClosed ? Promise.reject(new ClosedError('NATS')) : action(jetStream as never),
      pull: async (_, name, { from, subject, count }) =>
        this.#getStream(name)
          .from(from, subject)
          .slice(0, count)
          .map(({ subject, seq, time, header, data }) => ({
            subject,
            sequence: seq,
            time: time.getTime(),
            headers: toMap(header),
            payload: data,
          })),
      close: async () => void (isClosed = true),
    };
    return server as Server;
  }

  readonly #publish = async (subject: string, data: Uint8Array, options: { readonly headers: MsgHdrs }) => {
    this.beforePublish(options.headers.get('Nats-Msg-Id'));
    const stream = [...this.streams.values()].find(({ config }) => matches(config.subjects[0]!, subject));
    if (stream === undefined) throw apiError(10_059);
    return stream.publish({ subject, data, header: options.headers, time: new Date(this.clock.wall()) });
  };

  readonly #manager = {
    add: async (config: StreamConfig) =>
      this.streams.has(config.name) || this.streams.set(config.name, new FakeStream(config)),
    update: async (name: string, changes: Partial<StreamConfig>) =>
      Object.assign(this.#getStream(name).config, changes),
    delete: async (name: string) => this.streams.delete(this.#getStream(name).config.name),
    names: () => ({ next: async () => [...this.streams.keys()] }),
    info: async (name: string) => ({
      config: this.#getStream(name).config,
      state: this.#getStream(name).state,
      cluster: { leader: 'a' },
    }),
    purge: async (name: string, { seq }: { seq: number }) => this.#keep(name, (other) => other >= seq),
    deleteMessage: async (name: string, seq: number) => this.#keep(name, (other) => other !== seq),
    getMessage: async (name: string, query: { seq?: number; next_by_subj?: string; last_by_subj?: string }) => {
      const found = this.#getStream(name).from(query.seq ?? 0, query.next_by_subj ?? query.last_by_subj);
      if (query.last_by_subj !== undefined) return found.at(-1) ?? null;
      return found.find(({ seq }) => query.next_by_subj !== undefined || seq === query.seq) ?? null;
    },
  };

  #keep(name: string, isKept: (seq: number) => boolean): void {
    const stream = this.#getStream(name);
    stream.messages = stream.messages.filter(({ seq }) => isKept(seq));
  }

  #getStream(name: string): FakeStream {
    const stream = this.streams.get(name);
    if (stream === undefined) throw apiError(10_059);
    return stream;
  }
}
