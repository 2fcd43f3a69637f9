/**
 * The channel on which the nodes of a log ask their leader for its status and for membership changes. Every node
 * answers on it, so that any member can take in a new server.
 */
import { MalformedError, QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { groupChannelName } from '../driver/group.ts';
import { idsOf } from '../driver/members.ts';
import { serveOwnCluster } from '../log/cluster-requests.ts';
import type { HostedMembers } from '../log/cluster-link.ts';
import { NotLeaderError } from '../log/log-errors.ts';
import type { ResolvedLogNodeOptions } from '../log/log-options.ts';
import type { ChangeMembersOptions, MembershipRequest } from '../log/replicated-log.ts';
import type { CallOptions } from '../requests/call-options.ts';
import { ChannelRequests } from '../requests/request.ts';
import { isLeaderPoll, LeaderNotifier } from '../sessions/leader-notifier.ts';
import { LeaderRoute } from '../sessions/leader-route.ts';
import { askLeader, type OperatorRequest } from './ask-leader.ts';
import { rosterOf, type Roster } from './joining.ts';

type MemberRequest =
  | { readonly $cluster: 'status' }
  | { readonly $cluster: 'change'; readonly change: MembershipRequest; readonly force: boolean }
  /** Any member answers this: see {@link MemberChannel.askInitialMembers}. */
  | { readonly $cluster: 'initialMembers' };

/** The limit on waiting leader polls. Only members and joining servers send them. */
const MAX_LEADER_POLLS = 256;

/** Both ends of the channel. It exists before the node, because a rejoining server must be removed before it runs. */
export class MemberChannel {
  readonly #options: ResolvedLogNodeOptions<unknown>;
  readonly #requests: ChannelRequests;
  /** The servers to ask, besides the members in the node's log. */
  readonly #seeds: NodeId[];
  /** Whether this server would bootstrap a cluster with its `members`, before its node runs. */
  readonly #mayBootstrap: boolean;
  #served: { readonly host: HostedMembers; readonly notifier: LeaderNotifier } | undefined;
  /** Created at the first request, since most nodes never send one. */
  #route: LeaderRoute | undefined;

  constructor(options: ResolvedLogNodeOptions<unknown>, mayBootstrap: boolean) {
    const { transport, group, clock, callTimeoutMs, onError, log } = (this.#options = options);
    this.#seeds = idsOf(options.members).filter((id) => id !== transport.id);
    this.#mayBootstrap = mayBootstrap;
    this.#requests = new ChannelRequests(transport.channel(groupChannelName(group, 'members')), {
      clock,
      onError,
      log,
      timeoutMs: callTimeoutMs / 2,
      handler: (body, context) => this.#answer(body, context.signal),
    });
  }

  /** Answers requests with this node from now on. */
  serve(host: HostedMembers): void {
    const notifier = new LeaderNotifier(host.node, this.#options.clock, MAX_LEADER_POLLS);
    this.#served = { host, notifier };
    serveOwnCluster(this.#requests, host.node);
  }

  /** Call this when the node's leader changes. */
  leaderChanged(leader: NodeId | null): void {
    this.#served?.notifier.leaderChanged();
    if (this.#route !== undefined && leader !== null) this.#follow(this.#route, leader);
  }

  /** Adds a server to ask for the leader. */
  addSeed(id: NodeId): void {
    this.#seeds.unshift(id);
  }

  /**
   * Resolves with the ids of the initial members, joined by spaces, if the server is bootstrapping a cluster; with
   * `null` if it belongs to a running cluster.
   */
  askInitialMembers(id: NodeId, timeoutMs: number): Promise<unknown> {
    return this.#requests.request(id, { $cluster: 'initialMembers' } satisfies MemberRequest, { timeoutMs });
  }

  /** The `members` option, in the form of {@link askInitialMembers}. */
  get initialMembers(): string {
    return idsOf(this.#options.members).sort().join(' ');
  }

  async clusterStatus({ signal }: CallOptions = {}): Promise<Roster> {
    return (await this.#askLeader({ $cluster: 'status' }, signal)) as Roster;
  }

  async changeMembers(change: MembershipRequest, { force = false, signal }: ChangeMembersOptions = {}): Promise<void> {
    await this.#askLeader({ $cluster: 'change', change, force }, signal);
  }

  #askLeader(request: MemberRequest & OperatorRequest, signal: AbortSignal | undefined): Promise<unknown> {
    const { transport, clock, callTimeoutMs } = this.#options;
    const status = this.#served?.host.node.status();
    const members = [...this.#seeds, ...Object.keys(status?.addresses ?? {})];
    const route = (this.#route ??= new LeaderRoute({
      transport,
      requests: this.#requests,
      members: members.length > 0 ? [...new Set(members)] : [transport.id],
      self: async (body, ownSignal) => await this.#answer(body, ownSignal),
    }));
    route.addMembers(members);
    if (status !== undefined && status.leader !== null) this.#follow(route, status.leader);
    return askLeader({ route, clock, random: () => 1, callTimeoutMs }, request, signal);
  }

  #follow(route: LeaderRoute, leader: NodeId): void {
    route.addMembers([leader]);
    route.follow(leader);
  }

  #answer(body: unknown, signal: AbortSignal | undefined): unknown {
    const request = Object(body) as MemberRequest;
    if (this.#served === undefined) {
      if (request.$cluster === 'initialMembers' && this.#mayBootstrap) return this.initialMembers;
      throw new QuorateError('not-served', `the node of ${this.#options.transport.id} is not running yet`);
    }
    const { host, notifier } = this.#served;
    if (isLeaderPoll(body)) return notifier.answer(body, signal);
    if (body === 'members') return host.node.status().addresses;
    if (request.$cluster === 'initialMembers') return host.isBootstrapping() ? this.initialMembers : null;
    return answerAsLeader(host, request, signal);
  }

  /** Rejects the pending requests, and stops answering. */
  close(): Promise<void> {
    return this.#requests.close();
  }
}

async function answerAsLeader(
  host: HostedMembers,
  request: Exclude<MemberRequest, { $cluster: 'initialMembers' }>,
  signal: AbortSignal | undefined,
): Promise<Roster | null> {
  const { node } = host;
  const requireLeader = (): void => {
    const { id, leader } = node.status();
    if (leader !== id) throw new NotLeaderError(leader);
  };
  requireLeader();
  // A deposed leader has an outdated list of members, and would confirm a removal that has not happened.
  await host.confirmLeadership(signal);
  requireLeader();
  switch (request.$cluster) {
    case 'status':
      return rosterOf(node.status());
    case 'change':
      await host.change(request.change, { force: request.force, signal });
      return null;
    default:
      throw new MalformedError('unknown request; the caller may have a newer version: upgrade the members');
  }
}
