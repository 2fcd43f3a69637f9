/**
 * Opens a member of an embedded app. Three replicas share one Raft node and log: a host replica, which owns the node,
 * and two guest replicas.
 */
import { pickOptions } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import { capacityOf } from '../../../replication/state/capacity.ts';
import { CLIENT_KEYS } from '../../../replication/state/client.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import { LOG_REPLICA_KEYS, openLogReplica, tuningOf } from '../../../replication/state/replica.ts';
import type { NodeParts, Replica, ReplicaNode, ReplicaOptions } from '../../../replication/state/replica.ts';
import { guestNode, SharedMachine } from '../../../replication/state/shared-log.ts';
import { GatedTransport } from '../../../replication/state/stateful-set/gated-transport.ts';
import { createEmbeddedStore } from '../../coordination/embedded/access.ts';
import {
  logLimits,
  serveStore,
  type ServedStore,
  type StoreMember,
  type StoreSettings,
} from '../../coordination/embedded/replica.ts';
import type { CoordinationStore } from '../../coordination/store.ts';
import { createOperatorView } from '../../engine-client/member.ts';
import type { MemberJobs } from '../../jobs/embedded/replica.ts';
import {
  StreamsHost,
  type MemberStreams,
  type StreamsPlatform,
  type StreamsLimits,
} from '../../stream/embedded/replica.ts';
import { createEngineCloser } from '../closer.ts';
import { createEmbeddedParts, type AppLimits, type EmbeddedParts, type AppOptionsOf } from './parts.ts';
import { appState, GROUP, splitMaxBytes, STORE_GROUP, STREAMS_GROUP } from './state.ts';

/** The options of a member beyond those of a replica. */
export type MemberSettings = AppLimits &
  StreamsLimits &
  Pick<ReplicaOptions, 'onWarning' | 'revertTo' | 'maxSessions' | 'sessionTimeoutMs'>;

/** Options of {@link openAppReplica}. */
export type AppReplicaOptions<State extends AnyState = AnyState> = AppOptionsOf<ReplicaOptions, State> &
  MemberSettings &
  StreamsPlatform;

/** The parts of an application on one of its members. */
export interface AppMember<State extends AnyState = AnyState> extends EmbeddedParts<State> {
  readonly store: StoreMember;
  readonly jobs: MemberJobs;
  readonly streams: MemberStreams;
  /** The replica of the user's state, which owns the node. Close the application instead of it. */
  readonly member: Replica<State>;
}

type Node = Replica['node'];
/** A replica that shares the Raft node of the main (host) replica, with the store that it serves. */
type Guest = ServedStore<ReplicaNode>;
type Options<State extends AnyState> = Omit<AppReplicaOptions<State>, 'transport' | 'journal' | 'members'>;

/** Opens the replica of the user's state. */
type OpenHost<State extends AnyState> = (
  settings: Pick<
    ReplicaOptions<State>,
    'state' | 'group' | 'onWarning' | 'revertTo' | 'maxSessions' | 'sessionTimeoutMs'
  >,
  openNode: (parts: NodeParts) => Promise<Node>,
) => Promise<Replica<State>>;

/**
 * How many log bytes trigger a snapshot. Higher than the default for streams alone, because an app's snapshot also
 * rewrites all jobs and keys.
 */
const SNAPSHOT_EVERY_BYTES = 256 * 1024 ** 2;

/**
 * Opens a member with all parts in one log, on your own transport, journal and files.
 *
 * @throws whatever `openStreamsReplica` throws
 */
export function openAppReplica<State extends AnyState>(options: AppReplicaOptions<State>): Promise<AppMember<State>> {
  const tuning = tuningOf(options);
  return openAppMemberWithHost<State>(options, (settings, openNode) =>
    openLogReplica({ ...pickOptions(options, LOG_REPLICA_KEYS), ...settings }, (parts) =>
      openNode({ ...tuning, ...parts }),
    ),
  );
}

/** Like {@link openAppReplica}, but `openHost` opens the main replica. */
export async function openAppMemberWithHost<State extends AnyState>(
  options: Options<State>,
  openHost: OpenHost<State>,
): Promise<AppMember<State>> {
  const replicas = new Replicas<State>(options);
  return Lifetime.closeOnFailure({ close: () => replicas.abandon() }, () => replicas.open(openHost));
}

/**
 * The three replicas that share a member's log. The host has the user's state, jobs, sagas and rate limits. One guest
 * has the store, and the other the consumer groups. Stream records are stored separately.
 */
class Replicas<State extends AnyState> {
  readonly #options: Options<State>;
  readonly #streamsHost: StreamsHost;
  /** The guest replicas, by the group name under which clients reach them. */
  readonly #guests = new Map<string, Guest>();
  #host: Replica<State> | undefined;
  readonly #lifetime = new Lifetime('the member');

  constructor(options: Options<State>) {
    this.#options = options;
    this.#streamsHost = new StreamsHost(options, options);
  }

  async open(openHost: OpenHost<State>): Promise<AppMember<State>> {
    const options = this.#options;
    const clock = options.clock ?? systemClock;
    let leaderSince = clock.now();
    const state = appState<State>(options, () => clock.now() - leaderSince);
    const settings = {
      ...pickOptions(options, 'onWarning revertTo maxSessions sessionTimeoutMs'),
      state,
      group: GROUP,
    };
    const host = (this.#host = await openHost(settings, (parts) => this.#openNode(parts)));
    leaderSince = clock.now();
    host.node.on('leader', () => (leaderSince = clock.now()));
    this.#streamsHost.watchCapacity(host);
    return this.#createParts(host);
  }

  /**
   * Opens both guest replicas and the shared Raft node. The node needs every replica's state machine, and a replica
   * hands over its machine only in the callback that must return the node. So the opens are nested, with the node
   * innermost.
   */
  #openNode(parts: NodeParts): Promise<Node> {
    const shares = splitMaxBytes(this.#options);
    const stateMachine = new SharedMachine(parts.stateMachine);
    const shared = { snapshotEveryBytes: SNAPSHOT_EVERY_BYTES, ...logLimits(this.#options), ...parts, stateMachine };
    return this.#openGuest(STORE_GROUP, shares.store, shared, () =>
      this.#openGuest(STREAMS_GROUP, shares.groups, shared, () =>
        this.#streamsHost.openNode(shared, parts.stateMachine),
      ),
    );
  }

  async #openGuest(
    group: string,
    maxBytes: number,
    { transport, journal, stateMachine: shared }: NodeParts & { readonly stateMachine: SharedMachine },
    openNode: () => Promise<Node>,
  ): Promise<Node> {
    const options = {
      ...pickOptions(this.#options, `${CLIENT_KEYS} maxSessions sessionTimeoutMs`),
      group,
      maxBytes,
      journal,
      transport: GatedTransport.unwrap(transport),
    };
    let node: Node | undefined;
    const join = async ({ stateMachine }: NodeParts): Promise<ReplicaNode> => {
      const guestNumber = shared.addGuest(stateMachine);
      node = await openNode();
      return guestNode(node, guestNumber, () => this.#stopHost());
    };
    const open = (settings: StoreSettings): Promise<Guest['replica']> => {
      const state = { ...settings.state, part: 'app' } as const;
      const onRequest = this.#streamsHost.wrapHandler(settings.onRequest);
      return openLogReplica({ ...options, state, onRequest }, join, {
        sharesNode: true,
        closeResources: async () => {},
      });
    };
    this.#guests.set(group, await serveStore(options, open));
    return node!;
  }

  #createParts(host: Replica<State>): AppMember<State> {
    const member = createOperatorView(host);
    const parts = createEmbeddedParts<State>(host, this.#options);
    const jobs = Object.assign(parts.jobs, { member });
    const storeGuest = this.#guests.get(STORE_GROUP)!;
    const store = Object.assign(this.#createStore(storeGuest), member, {
      contents: () => storeGuest.service.contents(),
    });
    const streamsGuest = this.#guests.get(STREAMS_GROUP)!;
    capacityOf(host).add(() => storeGuest.service.usage('store'));
    capacityOf(host).add(() => streamsGuest.service.usage('consumer-groups'));
    for (const { replica } of [storeGuest, streamsGuest]) replica.onApplied(() => capacityOf(host).checkSoon());
    const groups = this.#createStore(streamsGuest);
    const streams = Object.assign(
      this.#streamsHost.createStreams(streamsGuest.replica, groups, () => groups.close()),
      { member },
    );
    const close = createEngineCloser({ jobs, streams, store }, () =>
      this.#stop().finally(() => this.#streamsHost.close()),
    );
    return { ...parts, store, jobs, streams, member: host, close };
  }

  /** Closing this store ends only its own sessions: the member keeps serving the other processes. */
  #createStore({ access }: Guest): CoordinationStore {
    return createEmbeddedStore({ ...access, close: async () => {} }, this.#options);
  }

  /** Stops all replicas concurrently, since without a majority each would time out while closing its session. */
  async #stop(): Promise<void> {
    await Promise.all([...Array.from(this.#guests.values(), ({ access }) => access.close()), this.#stopHost()]);
  }

  #stopHost(): Promise<void> {
    return this.#lifetime.stop(() => this.#host!.stop());
  }

  /** Closes the resources that a failed start has opened. */
  async abandon(): Promise<void> {
    await this.#host?.close();
    await this.#streamsHost.close();
    for (const { service, replica } of this.#guests.values()) {
      service.close();
      await replica.close();
    }
  }
}
