import { PassThrough } from 'node:stream';
import type { Cancel } from '../../../src/core/clock.ts';
import { onAbort, unlessAborted } from '../../../src/core/waiting/index.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import {
  KubernetesClient,
  type ApiResponse,
  type ApiRequest,
  type ClientSettings,
} from '../../../src/traffic/kubernetes/client.ts';
import { nextTurn } from '../../support/next-turn.ts';

/** A request as received by the mock. */
export interface RecordedApiRequest extends ApiRequest {
  readonly at: number;
  readonly isWatch: boolean;
  readonly query: Readonly<Record<string, string>>;
}

/** A response, a network error, or no reply at all. */
export type Reply =
  | { readonly status?: number; readonly retryAfter?: string; readonly body?: unknown }
  | Error
  | 'silence';

/** An EndpointSlice of the Service `stock`. A string stands for an endpoint with that address. */
export function slice(name: string, endpoints: readonly (string | object)[] | null, more: object = {}) {
  return {
    metadata: { name, labels: { 'kubernetes.io/service-name': 'stock' } },
    addressType: 'IPv4',
    ports: [{ name: 'http', port: 80 }],
    endpoints: endpoints?.map((one) => (typeof one === 'string' ? { addresses: [one] } : one)) ?? null,
    ...more,
  };
}

export const refused = (): Error => Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
export const reset = (): Error => Object.assign(new Error('aborted'), { code: 'ECONNRESET' });

/** A virtual clock that lets streams settle between timers. */
class SettlingClock extends VirtualClock {
  readonly #due = new Set<{ readonly at: number }>();

  override after(ms: number, callback: () => void): Cancel {
    const timer = { at: this.now() + ms };
    this.#due.add(timer);
    const cancel = super.after(ms, () => (this.#due.delete(timer), callback()));
    return () => (this.#due.delete(timer), cancel());
  }

  override async run(ms: number): Promise<void> {
    for (const end = this.now() + ms; ;) {
      await nextTurn();
      if (this.now() >= end) return;
      this.advance(Math.min(end, ...Array.from(this.#due, ({ at }) => at)) - this.now());
    }
  }

  get timers(): number {
    return this.#due.size;
  }
}

/** An in-memory API server. It lists `items`; the test writes the watch events. */
export class MockApi {
  readonly clock = new SettlingClock();
  readonly requests: RecordedApiRequest[] = [];
  /** The bodies of all watches that were accepted. */
  readonly watches: PassThrough[] = [];
  items: readonly object[] = [];
  version = 10;
  /** Overrides the mock's reply, unless it returns `undefined`. */
  answer: (request: RecordedApiRequest) => Reply | undefined = () => undefined;
  token: (wasRefused: boolean) => string = () => 'the-first-token';

  client(settings: Partial<ClientSettings> = {}): KubernetesClient {
    const connection = {
      credentials: async (wereRefused: boolean) => ({ token: this.token(wereRefused), ca: undefined }),
      send: (request: ApiRequest) => this.#receive(request),
      close() {},
    };
    const usual = { url: 'https://api.test', namespace: 'shop', timeoutMs: 10_000, maxAnswerBytes: 100_000 };
    return new KubernetesClient({ ...usual, connection, clock: this.clock, ...settings });
  }

  /** The body of the newest watch. */
  get watch(): PassThrough {
    return this.watches.at(-1)!;
  }

  /** Each request as `list`, or as `watch` with its version. */
  get calls(): string[] {
    return this.requests.map(({ isWatch, query }) => (isWatch ? `watch ${query['resourceVersion']}` : 'list'));
  }

  /** Serializes a watch event with the next resourceVersion. */
  line(type: string, object: { readonly metadata?: object } = {}): string {
    const metadata = { ...object.metadata, resourceVersion: String(++this.version) };
    return `${JSON.stringify({ type, object: { ...object, metadata } })}\n`;
  }

  /** Sends an event to the newest watch. */
  emit(type: string, object?: object): Promise<void> {
    this.watch.write(this.line(type, object));
    return nextTurn();
  }

  async #receive(request: ApiRequest): Promise<ApiResponse> {
    const query = Object.fromEntries(new URLSearchParams(request.path.split('?')[1]));
    const seen = { ...request, at: this.clock.now(), isWatch: 'watch' in query, query };
    this.requests.push(seen);
    const list = { body: { metadata: { resourceVersion: String(this.version) }, items: this.items } };
    const reply: Reply | undefined = this.answer(seen) ?? (seen.isWatch ? undefined : list);
    if (reply === 'silence') return unlessAborted(new Promise<never>(() => {}), request.signal);
    if (reply instanceof Error) throw reply;
    const body = new PassThrough();
    onAbort(request.signal, () => body.destroy());
    if (reply === undefined) this.watches.push(body);
    else body.end(typeof reply.body === 'string' ? reply.body : JSON.stringify(reply.body ?? {}));
    return { status: reply?.status ?? 200, retryAfter: reply?.retryAfter, body };
  }
}
