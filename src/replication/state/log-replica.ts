/**
 * Assembles one member of a replicated state around an open consensus node: it serves clients, makes the member's own
 * calls and watches, and runs the background maintenance.
 */
import { isBytes } from '../../core/bytes.ts';
import { isPromise } from '../../core/callback-results.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import type { Journal } from '../../core/journal.ts';
import { markCallResult } from '../../core/outcome.ts';
import type { Transport } from '../../core/transport.ts';
import { WakeablePause, holdProcessUntil, withTimeout } from '../../core/waiting/index.ts';
import { Lifetime } from '../../core/waiting/lifetime.ts';
import { closeAfterDrain } from '../../core/waiting/work.ts';
import { restrictToOwnCluster } from '../../host/log/cluster-requests.ts';
import { NotReadyError, READY_TIMEOUT_MS, type ReadyOptions } from '../../host/log/ready.ts';
import type { ChannelRequests, Requests } from '../../host/requests/request.ts';
import { LeaderNotifier } from '../../host/sessions/leader-notifier.ts';
import { LeaderRoute, type AskOptions } from '../../host/sessions/leader-route.ts';
import { unwrapResult, type CallResult } from './call-result.ts';
import { Caller, type CallSettings } from './caller.ts';
import type { CapacityMonitor } from './capacity.ts';
import { createPartClients, type CheckedSettings, type WithParts } from './client.ts';
import { clusterCalls, type ClusterCalls } from './cluster/calls.ts';
import { announceGroup } from './cluster/groups.ts';
import type { ServeBackup } from './cluster/service.ts';
import type { Gate } from './command-service.ts';
import type { StateCall } from './command.ts';
import type { AnyState, Calls, LocalQueries } from './define.ts';
import type { StateSessionLimits } from './housekeeping.ts';
import type { CollectionMachine } from './machine.ts';
import { ReplicaMaintenance } from './maintenance.ts';
import type { Peers } from './peers.ts';
import type { LogReplicaOptions, Replica, ReplicaNode, StateStatus } from './replica.ts';
import { openStateRequests, payloadLimitOf, StateService } from './service.ts';
import { WatchHub } from './watches/hub.ts';
import { Watches, type WatchQuery } from './watches/watches.ts';

/** The components of a replica. */
export interface ReplicaParts<Node> extends Pick<Replica, 'transport' | 'journal'> {
  readonly node: Node;
  readonly machine: CollectionMachine;
  readonly capacity: CapacityMonitor;
  /** Called after commands are applied. */
  readonly listeners: Set<() => void>;
  /** Requests on the node's transport, for calling other members and serving clients. */
  readonly requests: ChannelRequests;
  /** Closes the resources that the replica owns, after the replica has closed. */
  readonly closeResources: () => Promise<void>;
  readonly serveBackup?: ServeBackup;
  /** Whether this replica shares a consensus node that another replica owns. See `SharedMachine`. */
  readonly sharesNode?: boolean;
  readonly revertTo: number | undefined;
  readonly sessionLimits: StateSessionLimits;
}

/** How often `ready` checks whether the member was closed, in milliseconds. */
const READY_POLL_MS = 100;

/** How long `stop` waits for the member's own commands: long enough for an election. */
const DRAIN_MS = 3000;

/** How many clients may long-poll for a leader change: a quarter of the requests that a member serves at a time. */
const MAX_LEADER_WAITERS = 32_768;

/** The implementation of {@link Replica}, which works with any replication protocol. */
export class LogReplica<State extends AnyState, Node extends ReplicaNode> implements Replica<State, Node> {
  readonly state: Calls<State>;
  readonly local: LocalQueries<State>;
  readonly watch: WatchQuery<State>;
  readonly clusterStatus: ClusterCalls['clusterStatus'];
  readonly changeMembers: ClusterCalls['changeMembers'];
  readonly transferLeadership: ClusterCalls['transferLeadership'];
  readonly node: Node;
  readonly transport: Transport;
  readonly journal: Journal;
  /** Returns a signal that aborts when the route to the leader changes, so that a retry can skip its backoff. */
  readonly retrySignal: () => AbortSignal;
  /** The maximum payload of a request or an answer, in bytes. */
  readonly roomBytes: number;
  /** Tracks this member's quotas, heap and disk. */
  readonly capacity: CapacityMonitor;
  readonly #settings: CheckedSettings;
  readonly #parts: ReplicaParts<Node>;
  readonly #maintenance: ReplicaMaintenance;
  readonly #watchHub: WatchHub;
  readonly #service: StateService;
  readonly #route: LeaderRoute<CallResult>;
  readonly #caller: Caller;
  readonly #watches: Watches;
  /** The request server of each transport on which clients are served. */
  readonly #servers: Requests[] = [];
  readonly #lifetime = new Lifetime('the replica');

  constructor(settings: CheckedSettings, parts: ReplicaParts<Node>, { onRequest }: LogReplicaOptions) {
    const { clock, state: definition } = (this.#settings = settings);
    const { node, machine, requests, transport } = (this.#parts = parts);
    const { id } = transport;
    ({ node: this.node, transport: this.transport, journal: this.journal, capacity: this.capacity } = parts);
    const propose = (command: Uint8Array): Promise<unknown> => route.propose(command);
    // Once housekeeping is done, open this member's own session. Its entries advance the log's time, without which the
    // sessions of dead clients would never expire.
    const maintenance = (this.#maintenance = new ReplicaMaintenance(settings, parts, {
      propose,
      done: (): Promise<void> => this.#caller.open(),
    }));
    const { peers, versions, dispatcher, commands } = maintenance;
    const canServe = (call: Uint8Array): boolean => versions.refusalOfQuery(call) === null;
    const hub = (this.#watchHub = new WatchHub({ ...settings, id, machine, serves: canServe }));
    machine.observer = hub;
    const leaderNotifier = new LeaderNotifier(node, clock, MAX_LEADER_WAITERS);
    const service = (this.#service = new StateService({
      log: node,
      clock,
      transport,
      machine,
      commands,
      dispatcher,
      versions,
      peers,
      hub,
      cluster: { node, peers, status: () => this.status(), serveBackup: parts.serveBackup },
      leaderNotifier,
      onRequest,
    }));
    const answerLocally = async (body: unknown, signal?: AbortSignal, timeoutMs?: number): Promise<unknown> => {
      if (isBytes(body)) return service.proposeOwn(body, signal);
      const limit = { clock, signal, timeoutMs, what: 'onRequest' };
      return withTimeout(limit, (end) => service.answerOther(body, end)).catch(throwAsCallResult);
    };
    const route = (this.#route = new LeaderRoute<CallResult>({
      transport,
      requests,
      members: [id],
      self: answerLocally,
      leader: () => node.status().leader,
    }));
    this.retrySignal = route.news;
    this.roomBytes = payloadLimitOf(transport, settings.group);
    const caller = (this.#caller = new Caller({
      ...settings,
      definition,
      route,
      ask: (query, signal, call) => service.ask(query, signal, false, call),
      keepAlive: definition.part !== 'app', // no keep-alives, so that an idle app writes nothing
    }));
    this.#watches = new Watches({
      ...settings,
      definition,
      ask: (request, { signal }, call) => service.ask(request, signal, false, call),
      currentMember: () => id,
      routeChanged: route.news,
      withRetries: (name, ask, signal) => caller.withRetries(name, ask, signal),
    });
    this.state = caller.calls();
    this.local = this.#localQueries();
    this.watch = this.#watches.open.bind(this.#watches) as WatchQuery<State>;
    const adminCalls = clusterCalls({ ...settings, route });
    this.clusterStatus = adminCalls.clusterStatus;
    this.changeMembers = adminCalls.changeMembers;
    this.transferLeadership = adminCalls.transferLeadership;
    this.#start(leaderNotifier);
  }

  get peers(): Peers {
    return this.#maintenance.peers;
  }

  /** Starts serving clients, and subscribes to the node's events. */
  #start(leaderNotifier: LeaderNotifier): void {
    const { node, machine, requests, listeners, sharesNode = false } = this.#parts;
    const { group, state, clock } = this.#settings;
    this.#serve(requests, true);
    if (!sharesNode) requests.onClose.add(announceGroup(this.transport, { group, part: state.part ?? 'state' }, clock));
    listeners.add(() => this.#maintenance.applied()).add(() => this.capacity.checkSoon());
    node.on('members', () => this.#clusterChanged());
    node.on('leader', () => {
      machine.proposalsLost();
      this.#service.leaderChanged();
      this.#clusterChanged();
      leaderNotifier.leaderChanged();
    });
    this.#clusterChanged();
    this.#maintenance.applied();
  }

  #localQueries(): LocalQueries<State> {
    const query =
      (name: string) =>
      (...args: readonly unknown[]) => {
        const refusal = this.#maintenance.versions.refusal();
        if (refusal !== null) throw refusal;
        return unwrapResult(this.#parts.machine.query({ name, args }));
      };
    const names = Object.keys(this.#settings.state.queries as object);
    return Object.freeze(Object.fromEntries(names.map((name) => [name, query(name)]))) as LocalQueries<State>;
  }

  #clusterChanged(): void {
    const { addresses, leader } = this.node.status();
    // Take the members from the log, because the route of a joining member knows no peer that it could ask.
    this.#route.addMembers(Object.keys(addresses));
    if (leader !== null) this.#route.follow(leader);
    this.#maintenance.clusterChanged();
  }

  #serve(requests: Requests, isInternal: boolean): void {
    restrictToOwnCluster(requests, this.node);
    requests.serve((body, context) => this.#service.answer(body, isInternal, context));
    this.#servers.push(requests);
  }

  /** Installs a gate that checks every command that this member proposes for callers. Not public. */
  guard(gate: Gate): void {
    this.#maintenance.commands.gate = gate;
  }

  /**
   * Decodes the calls in a client's command or batch, except malformed calls and retries with cached answers. Used by
   * gates.
   */
  newCallsIn(command: Uint8Array): StateCall[] {
    return this.#parts.machine.newCallsIn(command);
  }

  get partOf(): WithParts['partOf'] {
    return createPartClients(this.#caller, this.#watches);
  }

  with(settings: CallSettings): Calls<State> {
    return this.#caller.calls(settings);
  }

  ask(body: unknown, options?: AskOptions): Promise<unknown> {
    return this.#caller.ask(body, options);
  }

  onApplied(listener: () => void): () => void {
    this.#parts.listeners.add(listener);
    return () => this.#parts.listeners.delete(listener);
  }

  async applied<Value>(call: () => Value | Promise<Value>): Promise<Value> {
    const countRemoteRequests = (): number => this.#route.sentToOthers + this.#maintenance.dispatcher.delegatedCount;
    const countBefore = countRemoteRequests();
    const result = call();
    if (!isPromise(result)) return result;
    const value = await result;
    // If another member handled the call, this member may not have applied its changes yet.
    if (countRemoteRequests() > countBefore) await this.#catchUp();
    return value;
  }

  async #catchUp(): Promise<void> {
    try {
      await this.#caller.withRetries('the read after the call', () => this.node.read());
    } catch (error) {
      const [code, reason] = isQuorateError(error) ? [error.code, error.message] : ['timeout', String(error)];
      const message = `the call was made, but this member cannot confirm that it has applied the changes: ${reason}`;
      throw new QuorateError(code, message, { cause: error, outcome: 'unknown' });
    }
  }

  status(): ReturnType<Replica<State, Node>['status']> {
    const status = this.node.status() as ReturnType<Node['status']>;
    const { machine } = this.#parts;
    const { problems, versions, replicates } = this.#maintenance;
    if (problems.length > 0 && 'problems' in status) {
      Object.defineProperty(status, 'problems', { value: [...(status.problems as unknown[]), ...problems] });
    }
    const state: StateStatus = {
      replicates,
      programVersion: versions.program,
      dataVersion: versions.data,
      watches: this.#watchHub.size,
    };
    return Object.assign(status, { sessions: machine.sessions(), state, capacity: this.capacity.read() });
  }

  async ready(options: ReadyOptions = {}): Promise<void> {
    const { clock } = this.#settings;
    const { versions } = this.#maintenance;
    const begunAt = clock.now();
    await this.node.ready(options);
    const { signal, timeoutMs = READY_TIMEOUT_MS } = options;
    const pause = new WakeablePause(clock);
    const stop = this.onApplied(() => pause.wake());
    try {
      while (versions.isMismatchTemporary) {
        const leftMs = begunAt + timeoutMs - clock.now();
        if (leftMs <= 0) throw new NotReadyError(`${this.transport.id} is not ready`, [versions.mismatchProblem]);
        await holdProcessUntil(clock, pause.wait(Math.min(leftMs, READY_POLL_MS), signal));
        await this.node.ready(options); // it throws when the member is closed, or the signal aborts
      }
    } finally {
      stop();
    }
    const refusal = versions.refusal();
    if (refusal !== null && (versions.isStuck || versions.data === versions.program)) throw refusal;
  }

  serve(transport: Transport): void {
    const { clock, group, reporting } = this.#settings;
    this.#serve(openStateRequests(transport, group, { clock, ...reporting }), false);
  }

  stop(): Promise<void> {
    return closeAfterDrain(null, () => this.#lifetime.stop(() => this.#stop()));
  }

  close(): Promise<void> {
    return closeAfterDrain(null, () => this.#lifetime.close(() => this.#close()));
  }

  async #stop(): Promise<void> {
    this.#maintenance.stop();
    this.#watches.close();
    await this.#caller.drain(DRAIN_MS);
    await this.#caller.close();
    await holdProcessUntil(this.#settings.clock, this.#maintenance.prepareRestart());
    await this.node.stop?.();
    await this.close();
  }

  async #close(): Promise<void> {
    this.#maintenance.close();
    this.#watches.close();
    await this.node.close();
    this.#maintenance.dispatcher.close();
    await this.#caller.close();
    await Promise.all(this.#servers.map((requests) => requests.close()));
    this.#watchHub.close();
    await this.#parts.closeResources();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#lifetime.dispose(this);
  }
}

/** Marks the error of the local `onRequest` as that of a call, as it would be on a follower. */
function throwAsCallResult(error: unknown): never {
  throw isQuorateError(error) ? markCallResult(error) : error;
}
