/** The server list of an RPC client, whether static or from service discovery. */
import { NoNodeError } from '../../balancer/balancer.ts';
import { applyingTo, checkPriorities } from '../../balancer/endpoints/follow-endpoints.ts';
import { ByPriority } from '../../balancer/layers/by-priority.ts';
import { rankingLayerOf } from '../../balancer/layers/layer.ts';
import { DOWN, setReasons } from '../../balancer/reasons.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { listMembers, type ListedMember } from '../../core/members.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { ReportOptions } from '../../core/report.ts';
import type { Endpoint } from '../../host/members/endpoint.ts';
import { noServersReason, skipsInvalid, type ApplyList } from '../../host/members/follow-source.ts';
import { isMemberSource, type Members, type MemberSource } from '../../host/members/member-source.ts';
import { SourceFollower } from '../../host/members/source-follower.ts';
import type { ReadyOptions } from '../../host/requests/ready-options.ts';
import type { AnyBalancer } from './attempts.ts';
import type { RpcClientStatus } from './client.ts';
import { markCallError } from './errors.ts';
import type { ServerProbe } from './server-probe.ts';
import type { ClientSettings } from './service-client.ts';

/**
 * The servers of a client: a list of node ids, a record of addresses by id, or a source of changing lists, such as
 * `registry.endpoints('stock')`. An entry of a source is the id of a server, and also its address unless the transport
 * has another.
 *
 * If a source fails, the client keeps the last good list.
 */
export type RpcServers =
  | Iterable<NodeId>
  | Readonly<Record<NodeId, string>>
  | AsyncIterable<readonly Endpoint[] | readonly string[]>;

/** Validates and tracks the addresses of a client's servers. */
export interface ServerAddresses {
  /** Validates a server name and returns it. @throws InvalidOptionError */
  check(option: string, name: unknown): NodeId;
  /** Sets the addresses of fixed servers. */
  set?(servers: readonly ListedMember[]): void;
  /** Replaces all servers with a list from discovery. If this throws, the list is ignored. */
  replace(ids: readonly NodeId[]): void;
}

/**
 * How long a server is avoided after its shutdown notice, if there are other servers. Longer than its shutdown takes.
 */
const AVOID_MS = 15_000;

/** How many failures in a row eject a server, as in Envoy. */
const MAX_FAILURES = 5;

/**
 * Keeps a client's balancer and {@link ServerAddresses} in sync with its server list, and avoids servers that are
 * stopping or failing.
 */
export class RpcServerList {
  readonly #balancer: AnyBalancer;
  readonly #addresses: ServerAddresses;
  readonly #clock: Clock;
  readonly #source: SourceFollower;
  readonly #avoidedServers = new Map<NodeId, Cancel>();
  /**
   * The consecutive failures of each server. `undefined` if the user supplied the balancer, in which case failing
   * servers are not ejected.
   */
  readonly #failures: Map<NodeId, number> | undefined;
  /**
   * Whether discovery may currently have no usable server: no list has arrived, or no server in it has a positive
   * weight. Always `false` for a static list.
   */
  #mayHaveNoServers = false;
  /** Whether all servers in the last list have weight 0, as draining servers in a registry do. */
  #areDraining = false;

  /** @throws InvalidOptionError */
  constructor(
    options: ReportOptions & {
      readonly servers: Members;
      readonly balancer?: AnyBalancer;
      readonly allowEmpty?: boolean;
    },
    addresses: ServerAddresses,
    balancer: AnyBalancer,
    clock: Clock,
  ) {
    const { servers } = options;
    this.#balancer = balancer;
    this.#addresses = addresses;
    this.#clock = clock;
    this.#failures = options.balancer === undefined ? new Map() : undefined;
    if (typeof servers !== 'object' || (servers as object | null) === null) {
      throw new InvalidOptionError('servers', servers, "a list of node ids, such as ['a'], or a source of servers");
    }
    this.#source = new SourceFollower('the RPC client', clock, options);
    const { allowEmpty } = options;
    if (isMemberSource(servers)) {
      this.#follow(servers, allowEmpty);
      return;
    }
    const listed = listMembers('servers', servers);
    for (const { id } of listed) balancer.add(addresses.check('servers', id));
    addresses.set?.(listed);
  }

  /** Applies each list from a discovery source. If the source fails, the last good list stays in use. */
  #follow(source: MemberSource, allowEmpty: boolean | undefined): void {
    const update = applyingTo(
      skipsInvalid(source) ? validatingBalancer(this.#balancer, this.#addresses) : this.#balancer,
    );
    const apply: ApplyList = (endpoints, skipped) => {
      checkPriorities(this.#balancer, endpoints);
      const ids = endpoints.map(({ node }) => node);
      this.#addresses.replace(ids);
      if (this.#balancer instanceof ByPriority)
        this.#balancer.priorities = new Map(endpoints.map(({ node, priority = 0 }) => [node, priority]));
      for (const id of this.#failures?.keys() ?? []) if (!ids.includes(id)) this.#failures!.delete(id);
      this.#mayHaveNoServers = this.#areDraining = endpoints.every(({ weight }) => weight === 0);
      update(endpoints, skipped);
    };
    const handles = (): boolean => {
      this.#mayHaveNoServers ||= this.#balancer.nodes.length === 0;
      return false;
    };
    this.#mayHaveNoServers = true;
    void this.#source.follow(source, { allowEmpty, apply, handles });
  }

  /**
   * Resolves when the list is known, and `isUp` holds for a server that may get calls.
   *
   * @param contact - called for such servers until then. It must not start a second attempt while one is running
   */
  ready(
    options: ReadyOptions | undefined,
    isUp: (id: NodeId) => boolean,
    contact: (id: NodeId) => void,
  ): Promise<void> {
    const usable = (): NodeId[] => this.#balancer.nodes.filter((id) => this.#balancer.stateOf?.(id)?.weight !== 0);
    const missing = (): string | undefined => {
      const ids = usable();
      if (ids.some(isUp)) return undefined;
      if (ids.length === 0) return noServersReason(this.#source.error) ?? 'it has no servers that take calls';
      return `none of its ${ids.length} servers has answered; start one, or check their addresses`;
    };
    return this.#source.ready(options, { missing, prepare: () => usable().forEach(contact) });
  }

  /** Checks the condition of `ready` again. */
  wake(): void {
    this.#source.wake();
  }

  status(): RpcClientStatus {
    const { isKnown, error = null } = this.#source;
    const servers = this.#balancer.nodes.map((id) => ({ id, isAvoided: this.#avoidedServers.has(id) }));
    return { isKnown, sourceError: error, servers };
  }

  /**
   * Wraps `send` so that a "no servers" error explains why the source has none. Adds no promise while servers are
   * available.
   */
  withDiagnostics(send: ClientSettings['send']): ClientSettings['send'] {
    if (!this.#mayHaveNoServers) return send; // there is no source
    return (input, call) => {
      const output = send(input, call);
      return this.#mayHaveNoServers
        ? output.catch((error) => Promise.reject(this.#explain(error, call.service)))
        : output;
    };
  }

  #explain(error: unknown, service: string): unknown {
    if (!(error instanceof NoNodeError)) return error;
    const nodes = this.#balancer.nodes.length;
    const reason = noServersReason(this.#source.error);
    if (nodes === 0 ? reason === undefined : !this.#areDraining) return error;
    const message =
      nodes === 0
        ? `the service ${service} has no servers: ${reason}`
        : `all ${nodes} servers of the service ${service} are draining or have weight 0; start another one`;
    const explained = Object.assign(new NoNodeError(0, message), { nodes });
    markCallError(explained);
    return explained;
  }

  succeeded(id: NodeId): void {
    this.#failures?.delete(id);
  }

  /**
   * Counts a failure, and ejects the server after `MAX_FAILURES` in a row, unless fewer than half of the servers would
   * remain; with a standby, unless it is the last. A server that fails fast looks idle, and would otherwise attract most
   * calls. Once it is restored, one more failure ejects it again.
   */
  failed(id: NodeId): void {
    if (this.#failures === undefined || this.#source.isClosed || this.#avoidedServers.has(id)) return;
    const failures = (this.#failures.get(id) ?? 0) + 1;
    this.#failures.set(id, failures);
    if (failures < MAX_FAILURES) return;
    const { nodes } = this.#balancer;
    const usableCount = nodes.filter((node) => !this.#avoidedServers.has(node)).length;
    const minUsable = rankingLayerOf(this.#balancer)?.ranksGroups ? 1 : nodes.length / 2;
    if (usableCount - 1 >= minUsable) this.avoid(id);
  }

  /** Stops sending calls to a server for {@link AVOID_MS}. */
  avoid(id: NodeId): void {
    if (!this.#balancer.nodes.includes(id)) return;
    this.#avoidedServers.get(id)?.();
    setReasons(this.#balancer, id, DOWN);
    const cancel = this.#clock.after(AVOID_MS, () => this.#restore(id));
    this.#avoidedServers.set(id, cancel);
  }

  /** Restores all avoided servers when no other is available, since they may have restarted. */
  readonly restoreAll = (): void => {
    for (const id of this.#avoidedServers.keys()) this.#restore(id);
  };

  /** Restores an avoided server that has connected again, as soon as it answers. It may connect before it listens. */
  async restoreOnceServing(id: NodeId, probe: ServerProbe): Promise<void> {
    if (await probe.repeat(id, () => this.#avoidedServers.has(id))) this.#restore(id);
  }

  #restore(id: NodeId): void {
    this.#avoidedServers.get(id)?.();
    this.#avoidedServers.delete(id);
    setReasons(this.#balancer, id, 0);
  }

  close(): void {
    this.#source.close();
    for (const cancel of this.#avoidedServers.values()) cancel();
  }
}

/** Wraps a balancer so that `add` rejects invalid server names. */
function validatingBalancer(balancer: AnyBalancer, addresses: ServerAddresses): Omit<AnyBalancer, 'pick' | 'pickNode'> {
  return {
    get nodes() {
      return balancer.nodes;
    },
    add: (node, weight) => balancer.add(addresses.check('node', node), weight),
    remove: (node) => balancer.remove(node),
    setAvailable: (node, available) => balancer.setAvailable(node, available),
    stateOf: (node) => balancer.stateOf?.(node),
  };
}
