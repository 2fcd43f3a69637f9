import { seededRandom } from '../../../src/core/random.ts';
import type { Clock } from '../../../src/entries/core.ts';
import { LeaseElection, LeaseMutex, type LeaseOptions } from '../../../src/entries/kubernetes.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { KubernetesClient, type ApiResponse, type ApiRequest } from '../../../src/traffic/kubernetes/client.ts';
import { SimulatedProcess } from '../coordination/simulated-process.ts';
import { LeaseServer, errorResponse, type FakeApiResponse, type LeaseObject, type Method } from './api-server.ts';

/** How the network delivers a request. A delay of `Infinity` drops the message. */
export interface Delivery {
  readonly requestMs?: number;
  readonly answerMs?: number;
  /** If set, this response is returned and the request never reaches the server. */
  readonly answer?: FakeApiResponse;
}

export interface SentRequest {
  readonly method: Method;
  readonly body: LeaseObject | undefined;
  /** The send time, on the world's clock. */
  readonly at: number;
  readonly signal: AbortSignal | undefined;
}

/** The answer to a service account that lacks a verb. */
export const forbidden = (verb: string): FakeApiResponse =>
  errorResponse(403, 'Forbidden', `User "system:serviceaccount:default:app" cannot ${verb} resource "leases"`);

/** Creates the real client on top of a function that fakes the network. */
export function clientOn(clock: Clock, exchange: (request: ApiRequest) => Promise<FakeApiResponse>): KubernetesClient {
  async function send(request: ApiRequest): Promise<ApiResponse> {
    const { status, body } = await exchange(request);
    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield new TextEncoder().encode(JSON.stringify(body));
    }
    return { status, body: chunks() };
  }
  const connection = { credentials: async () => ({ token: 'secret', ca: undefined }), send, close() {} };
  const limits = { timeoutMs: 10_000, maxAnswerBytes: 65_536 };
  return new KubernetesClient({ url: 'https://api.invalid', namespace: 'default', connection, clock, ...limits });
}

/** A simulated process with its own clock and its own connection to the API server. */
export class Pod extends SimulatedProcess {
  readonly client = clientOn(this, ({ method, body, signal }) =>
    this.exchange(method as Method, body === undefined ? undefined : (JSON.parse(body) as LeaseObject), signal),
  );
  readonly sent: SentRequest[] = [];
  readonly errors: Error[] = [];
  fateOf: (request: SentRequest) => Delivery = () => ({});
  /** How far the pod's wall clock runs ahead. */
  wallOffsetMs = 0;
  readonly #name: string;
  readonly #world: World;

  constructor(world: World, name: string, speed: number) {
    super(world.clock, speed);
    this.#world = world;
    this.#name = name;
  }

  override wall(): number {
    return super.wall() + this.wallOffsetMs;
  }

  election(options: LeaseOptions = {}): LeaseElection {
    return new LeaseElection(this.client, 'jobs', this.#options(options));
  }

  mutex(options: LeaseOptions = {}): LeaseMutex {
    return new LeaseMutex(this.client, 'jobs', this.#options(options));
  }

  /** Overrides the delivery of the next request with this method. */
  once(method: Method, delivery: Delivery): void {
    const usual = this.fateOf;
    this.fateOf = (request) => (request.method === method ? ((this.fateOf = usual), delivery) : usual(request));
  }

  /** Sends a request. An aborted request may still reach the server. */
  exchange(method: Method, body?: LeaseObject, signal?: AbortSignal): Promise<FakeApiResponse> {
    const { clock, server } = this.#world;
    const request = { method, body, at: clock.now(), signal };
    this.sent.push(request);
    const { requestMs = 1, answerMs = 1, answer: given } = this.fateOf(request);
    return new Promise((resolve) => {
      if (this.isCutOff) return;
      clock.after(requestMs, () => {
        const answer = given ?? server.handle(method, body);
        clock.after(answerMs, () => void (this.isCutOff || this.receive(() => resolve(answer))));
      });
    });
  }

  #options(options: LeaseOptions): LeaseOptions {
    const onError = (error: unknown): void => void this.errors.push(error as Error);
    return { owner: this.#name, random: this.#world.random, onError, ...options };
  }
}

/** Short, since the clock waits only for short chains of promises before it moves on. */
const STEP_MS = 50;

/** An API server with one Lease, and pods, in virtual time. */
export class World {
  readonly clock = new VirtualClock(0, Date.UTC(2030, 0, 1));
  readonly server = new LeaseServer();
  readonly random: () => number;

  constructor(seed = 1) {
    this.random = seededRandom(seed);
  }

  get spec(): LeaseObject['spec'] {
    return this.server.lease!.spec;
  }

  pod(name: string, speed = 1): Pod {
    return new Pod(this, name, speed);
  }

  async run(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= STEP_MS) await this.clock.run(Math.min(left, STEP_MS));
  }

  async until(condition: () => boolean): Promise<void> {
    for (const end = this.clock.now() + 120_000; !condition(); await this.clock.run(STEP_MS)) {
      if (this.clock.now() > end) throw new Error('it never was so');
    }
  }

  /** Advances the clock until the promise settles. */
  async settled<Result>(promise: Promise<Result>): Promise<Result> {
    const { isSettled } = watch(promise);
    await this.until(isSettled);
    return promise;
  }
}

/** Tracks whether a promise has settled, and marks its rejection as handled. */
export function watch(promise: Promise<unknown>): { readonly isSettled: () => boolean } {
  let isSettled = false;
  const settle = (): void => void (isSettled = true);
  promise.then(settle, settle);
  return { isSettled: () => isSettled };
}
