/** Service discovery on Kubernetes: watches the EndpointSlices of a Service, and yields the addresses of its pods. */
import { QuorateError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { type Report, type ReportOptions, Reporter } from '../../core/report.ts';
import { systemRandom } from '../../core/system.ts';
import type { Follower } from '../../core/waiting/feed.ts';
import { Feed, onAbort } from '../../core/waiting/index.ts';
import type { Endpoint } from '../../host/members/endpoint.ts';
import type { EndpointSource } from '../../host/members/member-source.ts';
import { viewFor } from '../../host/members/sources.ts';
import { checkLabel } from './calls.ts';
import type { KubernetesClient } from './client.ts';
import { ListWatch } from './list-watch.ts';
import { EndpointSlices, type ResolvedService, type ServiceSelector } from './slices.ts';

/** Options of {@link kubernetesEndpoints}. */
export interface KubernetesEndpointsOptions extends ReportOptions {
  /** The name of the Service. */
  readonly service: string;
  /**
   * The name of a port of the Service. The listed addresses have the matching port number of each pod, not the port
   * number of the Service. For a headless Service without ports, give the number that its pods listen on.
   *
   * @defaultValue the Service's only TCP port, which stays in use when others are added
   */
  readonly port?: string | number | undefined;
  /** The namespace of the Service. @defaultValue the client's namespace */
  readonly namespace?: string | undefined;
  /**
   * The address family to use, so that a dual-stack pod counts once.
   *
   * @defaultValue `IPv4` if the Service has IPv4 endpoints, otherwise `IPv6`
   */
  readonly family?: 'IPv4' | 'IPv6' | undefined;
  /**
   * The maximum number of endpoints in all EndpointSlices of the Service together. If there are more, an error is
   * reported and the previous list stays in use.
   *
   * @defaultValue 16384
   */
  readonly maxNodes?: number | undefined;
  /**
   * Each watch is restarted after one to two times this interval, in milliseconds. A stalled watch can go unnoticed for
   * that long.
   *
   * @defaultValue 300000, as in client-go
   */
  readonly watchMs?: number | undefined;
  /**
   * The first retry after a failure waits between half and all of this time, in milliseconds. The time doubles with
   * each further failure, up to `maxBackoffMs`.
   *
   * @defaultValue 800, as in client-go
   */
  readonly backoffMs?: number | undefined;
  /**
   * The maximum backoff between attempts, in milliseconds. If the API server sends `Retry-After`, that time is added to
   * the backoff.
   *
   * @defaultValue 30000, or `backoffMs` if that is more
   */
  readonly maxBackoffMs?: number | undefined;
  /**
   * A signal that stops the watch when it aborts. A pending `next` then rejects with the signal's reason.
   *
   * @defaultValue none
   */
  readonly signal?: AbortSignal | undefined;
  /** Returns a uniform random number in [0, 1), for jitter. @defaultValue `Math.random` */
  readonly random?: (() => number) | undefined;
}

const OPTION_KEYS = 'service port namespace family maxNodes watchMs backoffMs maxBackoffMs signal random onError log';

const ENDPOINT_SLICES = { group: 'discovery.k8s.io', version: 'v1', plural: 'endpointslices' };

/**
 * The changing list of the servers of a Service, made by {@link kubernetesEndpoints}. Any number of consumers can
 * share it.
 */
export class KubernetesEndpoints implements EndpointSource {
  readonly #selector: ServiceSelector;
  readonly #report: Report;
  readonly #feed: Feed<readonly Endpoint[]>;
  /** The watch, until the first `next` starts it. */
  #unstartedWatch: ListWatch<EndpointSlices> | undefined;
  #resolved: ResolvedService = { servers: undefined, faults: [] };

  /** @internal */
  constructor(client: KubernetesClient, options: KubernetesEndpointsOptions) {
    checkOptionKeys('kubernetesEndpoints', options, OPTION_KEYS);
    const selector = (this.#selector = checkSelector(options, client));
    const query = { labelSelector: `kubernetes.io/service-name=${selector.service}` };
    const stop = new AbortController();
    this.#report = new Reporter({ ...options, clock: client.clock }).failures(
      'the server list from Kubernetes could not be fully updated',
    );
    this.#unstartedWatch = new ListWatch({
      ...checkTiming(options),
      client,
      selection: { resource: ENDPOINT_SLICES, namespace: selector.namespace, query },
      createCache: () => new EndpointSlices(selector),
      onChange: (slices) => this.#update(slices.resolve(this.#resolved.port)),
      report: this.#report,
      signal: stop.signal,
    });
    const { signal } = options;
    const isAborted = signal?.aborted === true; // in that case `next` rejects, but the constructor does not throw
    this.#feed = new Feed({
      newest: () => {
        void this.#unstartedWatch?.run();
        this.#unstartedWatch = undefined;
        return this.#resolved.servers;
      },
      sharesPendingRead: true,
      isKnown: () => this.#resolved.servers !== undefined,
      stop: () => stop.abort(),
      signal: isAborted ? undefined : signal,
    });
    // End the feed when the client closes, and remove that listener when the watch stops.
    onAbort(
      stop.signal,
      onAbort(client.closed, () => this.#feed.end()),
    );
    if (isAborted) this.#feed.fail(signal.reason);
    if (client.closed.aborted) this.#feed.end();
  }

  /**
   * Waits until the list changes, and returns the newest list. No request is sent to the API server before the first
   * call.
   *
   * @throws the signal's reason if the option `signal` aborts
   */
  next(): Promise<IteratorResult<readonly Endpoint[], undefined>> {
    return this.#feed.next();
  }

  /** Ends the watch, like `close`. So does a `break` from the last `for await` loop. */
  return(): Promise<IteratorResult<readonly Endpoint[], undefined>> {
    return this.#feed.return();
  }

  /** Returns an iterator for one `for await` loop. Each loop gets every list. */
  [Symbol.asyncIterator](): this;
  /** @internal */
  [Symbol.asyncIterator](follower: Follower | undefined): this;
  [Symbol.asyncIterator](follower?: Follower): this {
    return viewFor(this, this.#feed[Symbol.asyncIterator](follower));
  }

  /** A Service without pods has no servers, since the address of a former pod may belong to another Service by now. */
  get allowEmpty(): boolean {
    return true;
  }

  /** Whether a list has arrived. */
  get isKnown(): boolean {
    return this.#feed.isKnown;
  }

  /** @internal */
  get isAbandoned(): boolean {
    return this.#feed.isAbandoned;
  }

  /** Ends the watch, and leaves the client open. Closing twice is harmless. */
  async close(): Promise<void> {
    this.#feed.end();
  }

  /** The same as {@link KubernetesEndpoints.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Publishes a new server list. Each problem in `faults`, such as a missing port, is reported only when it first
   * appears.
   */
  #update({ servers = this.#resolved.servers, port = this.#resolved.port, faults }: ResolvedService): void {
    const { service, namespace } = this.#selector;
    const knownFaults = new Set(this.#resolved.faults);
    this.#resolved = { servers, port, faults };
    this.#feed.changed();
    for (const fault of faults.filter((candidate) => !knownFaults.has(candidate)))
      this.#report(
        new QuorateError('endpoints-refused', `the Service ${service} in the namespace ${namespace} ${fault}`),
      );
  }
}

/**
 * Watches the pods of a Service through its EndpointSlices. The result is a source of servers for `followEndpoints`,
 * `balancedFetch`, `reverseProxy` and `rpcClient`. The client needs RBAC permission for the verbs `list` and `watch` on
 * `endpointslices`.
 *
 * It yields the whole list after each change. Servers are named `address:port`, and have the zone of their pod. Pods
 * that are not ready are left out. A terminating pod that still serves has weight 0, or 1 if no pod is ready.
 *
 * When the API server fails, the source keeps the last list, reports to `onError`, and retries. The source ends when
 * you close it or its client. Only its first request keeps the process alive. Each change costs O(n log n) for n pods.
 *
 * - It retries with a backoff of up to 30 s, plus any `Retry-After`. An unusable address, port or zone is skipped and
 *   reported.
 * - TCP keep-alive finds a dead connection sooner than `watchMs` does.
 * - Sizes: 16,384 endpoints per Service (`maxNodes`), and 16 MiB per response or event (`maxAnswerBytes`). Lists come
 *   in pages of 100 slices.
 * - Topology hints, traffic policies, and slices of the type `FQDN` are not used.
 * - Set `family` for a dual-stack Service. Otherwise the list can briefly contain IPv6 addresses whenever the IPv4
 *   slices are empty.
 *
 * An IPv6 server is named like `[fd00::7]:80`. The port is that of the pod. You can grant a missing permission while
 * the program runs.
 *
 * @throws InvalidOptionError
 */
export function kubernetesEndpoints(
  client: KubernetesClient,
  options: KubernetesEndpointsOptions,
): KubernetesEndpoints {
  return new KubernetesEndpoints(client, options);
}

function checkSelector(options: KubernetesEndpointsOptions, client: KubernetesClient): ServiceSelector {
  const { service, namespace = client.namespace, port, family, maxNodes = 16_384 } = options;
  if (typeof port === 'number') checkNumber('port', port, { min: 1, max: 65_535 });
  else if (port !== undefined) checkLabel('port', port);
  return {
    service: checkLabel('service', service),
    namespace: checkLabel('namespace', namespace),
    port,
    family,
    maxNodes: checkNumber('maxNodes', maxNodes, { min: 1 }),
  };
}

function checkTiming(options: KubernetesEndpointsOptions) {
  const { watchMs = 300_000, backoffMs = 800, random = systemRandom } = options;
  const { maxBackoffMs = Math.max(30_000, backoffMs) } = options;
  return {
    watchMs: checkNumber('watchMs', watchMs, { min: 1000, max: 86_400_000 }),
    backoffMs: checkNumber('backoffMs', backoffMs, { min: 1 }),
    maxBackoffMs: checkNumber('maxBackoffMs', maxBackoffMs, { min: 1 }),
    random,
  };
}
