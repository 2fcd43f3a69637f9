import { MalformedError } from '../../../core/errors.ts';
import { listOf, parseFields, text } from '../../../core/fields.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { isCount } from '../../../core/parsing.ts';
import type { Report } from '../../../core/report.ts';
import { nullOnError } from '../../../engines/client/errors.ts';
import { isExpectedError } from '../../../host/driver/node-events.ts';
import { NotLeaderError } from '../../../host/log/log-errors.ts';
import { onNodeFailure } from '../../../host/log/node-failure.ts';
import type { Usage } from '../../../replication/state/capacity.ts';
import { toClusterStatus, type MemberStatus } from '../../../replication/state/cluster/status.ts';
import type { LogReplica } from '../../../replication/state/log-replica.ts';
import type { Replica, ReplicaNode } from '../../../replication/state/replica.ts';
import { CLIENT_URLS, ClientUrls } from './client-urls.ts';
import { LeaseKeeper, type LeaseKeeperOptions } from './lease-keeper.ts';
import { maintenanceCalls, type MaintenanceCalls } from './maintenance.ts';
import { pageOfChanges } from './pages.ts';
import { StoreQuota } from './quota.ts';
import { minBytesOf } from './result-size.ts';
import type { SizeLimit } from './size-limit.ts';
import type { storeState } from './state.ts';
import { createTurnQueue } from './turns.ts';
import { WatchHub, type WatchAnswer, type WatchRequest } from './watch-hub.ts';
import { MAX_HISTORY_BYTES } from './write.ts';

/**
 * The requests that clients send to the leader, other than commands and queries. In a watch request, `skip` counts the
 * changes that the client already has, and `roomBytes` is its payload limit.
 */
export type StoreRequest =
  | { readonly watch: WatchRequest; readonly skip: number; readonly roomBytes?: number }
  /** Renews these leases. */
  | { readonly renew: readonly string[] }
  /** Asks for the remaining time of these leases. */
  | { readonly left: readonly string[] }
  | 'status';

/** The status of a store, as its leader sees it. */
export interface StoreStatus {
  readonly leader: NodeId;
  /** The revision of the last write. */
  readonly revision: number;
  readonly keys: number;
  readonly leases: number;
  /** The size of all keys and values, in bytes. */
  readonly bytes: number;
  /** The limit of `bytes`: the option `maxBytes` of the member that answers. */
  readonly maxBytes: number;
  readonly members: readonly MemberStatus[];
  /** Descriptions of the problems that keep members from working. */
  readonly problems: readonly string[];
}

/** Statistics of one member's local copy of a store. */
export interface StoreContents extends Pick<StoreStatus, 'revision' | 'keys' | 'leases' | 'bytes' | 'maxBytes'> {
  /**
   * The number of keys that are deleted when their lease ends: held or awaited locks, leaders and registered services.
   */
  readonly leasedKeys: number;
  /** The number of watches that wait for a change on this member. */
  readonly watches: number;
}

/** Options of {@link StoreService}. */
export interface StoreServiceOptions extends Pick<LeaseKeeperOptions, 'clock' | 'random' | 'report'> {
  readonly limit: SizeLimit;
}

/** The name under which a store appears in capacity reports. */
export type StoreResource = 'store' | 'consumer-groups';

/** Watch responses above this size are encoded one per event loop turn. */
const LARGE_RESPONSE_BYTES = 64 * 1024;

/** The non-replicated work of a store member: serving watches, expiring leases and enforcing the size limit. */
export class StoreService {
  readonly clientUrls: ClientUrls;
  readonly #replica: Replica<typeof storeState, ReplicaNode>;
  readonly #watchHub: WatchHub;
  readonly #leaseKeeper: LeaseKeeper;
  readonly #limit: SizeLimit;
  readonly #maintenance: MaintenanceCalls;
  readonly #report: Report;
  readonly #unsubscribe: () => void;
  readonly #nextTurn: () => Promise<void>;
  #hasFailed = false;
  #isCompacting = false;

  constructor(replica: Replica<typeof storeState, ReplicaNode>, options: StoreServiceOptions) {
    const { limit } = options;
    this.#replica = replica;
    this.#limit = limit;
    this.#nextTurn = createTurnQueue(options.clock);
    this.#report = options.report;
    this.#maintenance = maintenanceCalls(replica.node);
    this.#watchHub = new WatchHub(replica.local, options.clock);
    this.#leaseKeeper = new LeaseKeeper({ ...options, replica, maintenance: this.#maintenance });
    const logReplica = replica as LogReplica<typeof storeState, ReplicaNode>;
    this.clientUrls = new ClientUrls(logReplica.peers);
    const decodeNewCalls = logReplica.newCallsIn.bind(logReplica);
    const quota = new StoreQuota({
      local: replica.local,
      limit,
      isLeader: () => this.#isLeader,
      decodeNewCalls,
    });
    logReplica.guard((command, propose) => quota.admit(command, propose));
    this.#unsubscribe = replica.onApplied(() => {
      quota.onApplied();
      this.#compact();
      this.#watchHub.onApplied();
      this.#leaseKeeper.onApplied();
    });
    replica.node.on('leader', () => this.#watchHub.releaseAll());
    onNodeFailure(replica.node, () => {
      this.#hasFailed = true;
      this.#watchHub.releaseAll();
    });
  }

  /** Validates and answers a {@link StoreRequest}. */
  answer(body: unknown, signal?: AbortSignal): Promise<WatchAnswer | number[]> | StoreStatus | string[] {
    if (body === CLIENT_URLS) return [...this.clientUrls.localUrls].flatMap((urlOf) => urlOf() ?? []);
    const request = parseRequest(body);
    if (request === 'status') return this.#status();
    if ('renew' in request) return this.#leaseKeeper.renew(request.renew);
    if ('left' in request) return this.#leaseKeeper.remainingMs(request.left);
    // Only the leader serves remote watches, because a partitioned follower would silently miss changes.
    this.#requireLeader();
    return this.watch(request.watch, signal).then((answer) => {
      const page = pageOfChanges(answer, request.skip, request.roomBytes);
      return minBytesOf(page, LARGE_RESPONSE_BYTES) > LARGE_RESPONSE_BYTES ? this.#nextTurn().then(() => page) : page;
    });
  }

  get #isLeader(): boolean {
    const { id, leader } = this.#replica.node.status();
    return leader === id;
  }

  /**
   * Proposes a compaction if this member is the leader and the history exceeds its memory budget. Small stores need
   * this, because the state compacts itself only above 64 MiB. The `excess` query returns the revision to compact up
   * to.
   */
  #compact(): void {
    const { local } = this.#replica;
    const { budgetBytes } = this.#limit;
    if (budgetBytes >= MAX_HISTORY_BYTES) return;
    if (this.#isCompacting || local.historyBytes() <= budgetBytes || !this.#isLeader || this.#limit.allowsMoreHistory())
      return;
    const revision = local.excess(budgetBytes);
    if (revision === null) return;
    this.#isCompacting = true;
    const compacting = Promise.resolve().then(() => nullOnError('compacted', this.#maintenance.compact(revision)));
    compacting.then(
      () => ((this.#isCompacting = false), this.#compact()),
      (error: unknown) => {
        this.#isCompacting = false; // the next write tries again
        if (!isExpectedError(error)) this.#report(error);
      },
    );
  }

  #requireLeader(): void {
    const { id, leader } = this.#replica.node.status();
    if (leader !== id) throw new NotLeaderError(leader);
  }

  #status(): StoreStatus {
    this.#requireLeader();
    const { leader, members, problems } = toClusterStatus(this.#replica.status());
    const descriptions = problems.map(({ member, message, remedy }) => `${member}: ${message}; ${remedy}`);
    return { leader, ...this.#size(), members, problems: descriptions };
  }

  #size(): Omit<StoreContents, 'leasedKeys' | 'watches'> {
    const size = this.#replica.local.size();
    return { ...size, maxBytes: this.#limit.maxBytes(size.bytes) };
  }

  usage(resource: StoreResource): Usage {
    const { bytes } = this.#replica.local.size();
    const remedy = `delete ${resource === 'store' ? 'keys' : 'unused groups'}, or raise maxBytes and the heap on all members`;
    return { resource, used: bytes, limit: this.#limit.reachableBytes(bytes), remedy };
  }

  /** Returns statistics of this member's local copy. */
  contents(): StoreContents {
    const { local } = this.#replica;
    return { ...this.#size(), leasedKeys: local.leased(), watches: this.#watchHub.waiting };
  }

  /** Waits for changes that this member applies. */
  async watch(request: WatchRequest, signal?: AbortSignal): Promise<WatchAnswer> {
    // On a failed node this read throws, so the watch fails instead of waiting on a member that receives no more
    // changes.
    if (this.#hasFailed) await this.#replica.node.read();
    // If the watch is ahead of this member, catch up first. If it is still ahead afterwards, the store has lost data.
    if (request.after > this.#replica.local.head().revision) await this.#replica.node.read({ signal });
    return this.#watchHub.changes(request, signal);
  }

  close(): void {
    this.#unsubscribe();
    this.#watchHub.close();
    this.#leaseKeeper.close();
  }
}

/** Validates the body of a client's request. @throws MalformedError */
function parseRequest(body: unknown): StoreRequest {
  if (body === 'status') return body;
  const leases =
    parseFields<{ renew: string[] }>(body, { renew: listOf(text) }) ??
    parseFields<{ left: string[] }>(body, { left: listOf(text) });
  if (leases !== undefined) return leases;
  const { watch, skip, roomBytes } = Object(body) as Readonly<Record<string, unknown>>;
  const { from, to, after } = Object(watch) as Partial<Record<keyof WatchRequest, unknown>>;
  const isRange = typeof from === 'string' && (to === undefined || typeof to === 'string');
  const sizeOption = typeof roomBytes === 'number' && { roomBytes };
  if (isRange && typeof after === 'number' && after >= 0 && isCount(skip))
    return { watch: { from, after, ...(to !== undefined && { to }) }, skip, ...sizeOption };
  throw new MalformedError(
    'the member does not know this request; if the client has a newer version, upgrade the members first',
  );
}
