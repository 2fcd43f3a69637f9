/** The standard gRPC health checking service, `grpc.health.v1.Health`. */
import { Feed, Lifetime } from '../../../core/waiting/index.ts';
import { RequestError } from '../../../host/requests/request.ts';
import { PROTOBUF_TYPE } from '../codecs.ts';
import { defineService, method, type } from '../contract.ts';
import { messageCodec } from '../protobuf/messages.ts';
import { implement, type Implementation } from '../routes.ts';

interface HealthRequest {
  readonly service?: string;
}

interface HealthResponse {
  readonly status: number;
}

interface HealthListResponse {
  readonly statuses: readonly { readonly key: string; readonly value: HealthResponse }[];
}

const [SERVING, NOT_SERVING, SERVICE_UNKNOWN] = [1, 2, 3];

const [requestFields, responseFields] = [{ service: [1, 'string'] }, { status: [1, 'int32'] }] as const;
const listFields = { statuses: [1, { key: [1, 'string'], value: [2, responseFields] }, 'repeated'] } as const;

const health = {
  ...defineService('grpc.health.v1.Health', {
    Check: method({ input: type<HealthRequest>(), output: type<HealthResponse>() }),
    List: method({ output: type<HealthListResponse>() }),
    Watch: method({ input: type<HealthRequest>(), output: type<HealthResponse>(), stream: 'server' }),
  }),
  codec: {
    type: PROTOBUF_TYPE,
    of: (_: string, name: string) => ({
      input: messageCodec(requestFields),
      output: messageCodec(name === 'List' ? listFields : responseFields),
    }),
  },
};

/** Implements `grpc.health.v1` for a server's services. The empty name refers to the whole server. */
export class Health {
  readonly implementation: Implementation;
  readonly #isServingByName: Map<string, boolean>;
  readonly #feeds = new Set<Feed<HealthResponse>>();
  readonly #isOpen: () => boolean;
  readonly #lifetime = new Lifetime('the health service');

  /** @param isOpen - false once the server stops */
  constructor(services: Iterable<string>, isOpen: () => boolean) {
    this.#isServingByName = new Map(['', ...services].map((name) => [name, true]));
    this.#isOpen = isOpen;
    this.implementation = implement(health, {
      Check: ({ service = '' }) => {
        if (this.#isServingByName.has(service)) return this.#statusOf(service);
        throw new RequestError('not-found', `the server has no service ${service.slice(0, 128)}`);
      },
      List: () => ({ statuses: [...this.#isServingByName.keys()].map((key) => ({ key, value: this.#statusOf(key) })) }),
      Watch: ({ service = '' }) => this.#watch(service),
    });
  }

  set(service: string, isServing: boolean): void {
    this.#isServingByName.set(service, isServing);
    this.notify();
  }

  /** Notifies the open watches. */
  notify(): void {
    for (const feed of this.#feeds) feed.changed();
  }

  /** Ends all watches after their last answer: they would keep the server from closing. */
  close(): void {
    void this.#lifetime.close();
    for (const feed of this.#feeds) feed.end();
  }

  #statusOf(service: string): HealthResponse {
    const isServing = this.#isServingByName.get(service);
    if (isServing === undefined) return { status: SERVICE_UNKNOWN };
    return { status: isServing && this.#isServingByName.get('') === true && this.#isOpen() ? SERVING : NOT_SERVING };
  }

  #watch(service: string): AsyncIterable<HealthResponse> | HealthResponse[] {
    if (this.#lifetime.isClosed) return [this.#statusOf(service)];
    const feed = new Feed({ newest: () => this.#statusOf(service), stop: () => void this.#feeds.delete(feed) });
    this.#feeds.add(feed);
    return feed;
  }
}
