/** Opens a node as an initial member, or lets it join or rejoin a running cluster. */
import { InvalidOptionError, isQuorateError, QuorateError } from '../../core/errors.ts';
import type { Journal } from '../../core/journal.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Transport } from '../../core/transport.ts';
import { Lifetime, sleep } from '../../core/waiting/index.ts';
import { MemberAddresses } from '../driver/member-addresses.ts';
import { idsOf } from '../driver/members.ts';
import type { ClusterLink, HostedMembers } from '../log/cluster-link.ts';
import { rejoinRemedy, seeRecoveryGuide } from '../log/log-errors.ts';
import type { ResolvedLogNodeOptions } from '../log/log-options.ts';
import { onDiskOf } from '../log/on-disk.ts';
import { READY_TIMEOUT_MS, type ReadyOptions } from '../log/ready.ts';
import type { ChangeMembersOptions, MembershipRequest } from '../log/replicated-log.ts';
import type { CallOptions } from '../requests/call-options.ts';
import {
  hasHistory,
  joinAsVoter,
  readyAsVoter,
  removeFormerMember,
  rosterOf,
  type JoiningMember,
  type Roster,
} from './joining.ts';
import { MemberChannel } from './member-channel.ts';

/** The options by which a node of Raft, Multi-Paxos or Zab enters a running cluster. */
export interface JoinOptions {
  /**
   * Whether this server is new to a running cluster. List it in `members` with at least one member, whom it asks to add
   * it. It gets the log as a learner, and votes once it has caught up; `ready()` waits for that. If `members` lists only
   * this server, it waits for `changeMembers`. Once the journal has the log, the option only completes an unfinished
   * join, so you can leave it set. Do not set it on a member that should stay a learner.
   *
   * With an empty journal, `open` waits for the leader. It rejects with `timeout` after `callTimeoutMs`, and with
   * `journal-lost` if the cluster already has a voter with this id.
   * @defaultValue `false`
   */
  readonly join?: boolean | undefined;
  /**
   * Like `join`, but also lets a member that lost its journal return under its old id. The others remove it before its
   * node runs, so they must form a majority without it. If all other servers in `members` are new too, and have the
   * same list, they bootstrap a cluster instead. So you can set it on every server, at every start.
   *
   * With an empty journal, `open` rejects with `timeout` if it finds neither a cluster nor all new servers within 30
   * seconds. It also rejects while another process runs under this id.
   * @defaultValue `false`
   */
  readonly rejoin?: boolean | undefined;
}

/** The names of the {@link JoinOptions}. */
export const JOIN_KEYS = 'join rejoin';

/** How long a server with an empty journal waits for each other server's answer, and between two attempts. */
const SURVEY_TIMEOUT_MS = 1000;
const SURVEY_INTERVAL_MS = 100;

/**
 * Prepares the cluster for this server, and calls `openNode`. The options that it gets have the initial members only if
 * the node may bootstrap a cluster.
 *
 * @throws InvalidOptionError; QuorateError with code `timeout`, `journal-lost` or `member-running`
 */
export function openInCluster<Options extends ResolvedLogNodeOptions<unknown>, Node>(
  options: Options,
  { join = false, rejoin = false }: JoinOptions,
  openNode: (options: Options) => Promise<Node>,
): Promise<Node> {
  const { transport, members } = options;
  if (rejoin && members.length < 2)
    throw new InvalidOptionError(
      'members',
      idsOf(members).join(),
      `${transport.id} and other members if rejoin is set`,
    );
  const link = new Link(options, rejoin);
  return Lifetime.closeOnFailure(link, async () => {
    const bootstraps = (!join && !rejoin) || (members.length > 1 && (await link.prepare()) === 'bootstrap');
    return openNode({ ...options, members: bootstraps ? members : [], clusterLink: link });
  });
}

class Link implements ClusterLink {
  readonly #options: ResolvedLogNodeOptions<unknown>;
  readonly #mayRejoin: boolean;
  readonly #channel: MemberChannel;
  readonly #member: JoiningMember;
  readonly #lifetime = new Lifetime('the node');
  /** Set if the node must ask to become a voter. `isNew` says that it has no log yet. */
  #joining: { readonly isNew: boolean } | undefined;
  /** Keeps the transport dialing the servers in `members` until the node's log names its members. */
  #seedAddresses: MemberAddresses | undefined;
  #ready: ClusterLink['ready'] | undefined;

  constructor(options: ResolvedLogNodeOptions<unknown>, mayRejoin: boolean) {
    const { transport, members, clock } = (this.#options = options);
    const channel = (this.#channel = new MemberChannel(options, mayRejoin));
    this.#mayRejoin = mayRejoin;
    this.#member = {
      id: transport.id,
      address: members.find(({ id }) => id === transport.id)?.address ?? null,
      clock,
      cluster: {
        clusterStatus: (callOptions) => channel.clusterStatus(callOptions),
        changeMembers: (change, callOptions) => channel.changeMembers(change, callOptions),
        close: async () => {}, // the channel stays open with the node
      },
    };
  }

  /** Decides how a server with `join` or `rejoin` starts, and removes its previous incarnation. */
  async prepare(): Promise<'bootstrap' | 'join'> {
    const { transport, journal, group, members, newCluster, stateMachine } = this.#options;
    const isNew = !(await hasHistory(journal, group));
    this.#seedAddresses = this.#lifetime.own(new MemberAddresses(transport));
    this.#seedAddresses.add(members);
    if (isNew && (await isEmpty(journal, group))) {
      if (this.#mayRejoin && (newCluster || (await this.#areAllNew()))) return 'bootstrap';
      await this.#removeFormerSelf().catch(explainMissingLeader);
      // The cluster sends its state. This server's own may be from another cluster, so it is not reused.
      await onDiskOf(stateMachine)?.clear();
    }
    this.#joining = { isNew };
    return 'join';
  }

  async #removeFormerSelf(): Promise<void> {
    if (!this.#mayRejoin) await this.#requireNewId();
    await removeFormerMember(this.#member);
  }

  async #requireNewId(): Promise<void> {
    const { id } = this.#member;
    const { members } = await this.#channel.clusterStatus();
    if (!members.some((member) => member.id === id && member.voter)) return;
    const remedy = `choose another id. If ${id} has lost its journal, ${rejoinRemedy('lost-disk')}`;
    throw new QuorateError('journal-lost', `${id} has an empty journal, but is already a voter; ${remedy}`);
  }

  /**
   * Waits until a server of a running cluster answers, or all other initial members say that they are new. A wrong
   * "new" is harmless: the members that remember this server's old journal then refuse its new one.
   */
  async #areAllNew(): Promise<boolean> {
    const { transport, members, clock } = this.#options;
    const listed = idsOf(members).filter((id) => id !== transport.id);
    const deadline = clock.now() + READY_TIMEOUT_MS;
    for (;;) {
      // A running cluster dials its members, so a connected peer may know one that `members` does not list.
      const connected = transport.status().peers.flatMap((peer) => (peer.connected ? [peer.id] : []));
      const answers = await this.#survey(new Set([...listed, ...connected]));
      const [running] = [...answers].find(([, answer]) => answer === null) ?? [];
      if (running !== undefined) {
        this.#channel.addSeed(running);
        return false;
      }
      const missing = listed.filter((id) => answers.get(id) !== this.#channel.initialMembers);
      if (missing.length === 0) return true;
      if (clock.now() >= deadline) throw noClusterError(transport, missing);
      await sleep(clock, SURVEY_INTERVAL_MS);
    }
  }

  /** The answers to `askInitialMembers`; `undefined` for a server that does not answer. */
  async #survey(ids: ReadonlySet<NodeId>): Promise<Map<NodeId, unknown>> {
    const ask = async (id: NodeId): Promise<[NodeId, unknown]> => [
      id,
      await this.#channel.askInitialMembers(id, SURVEY_TIMEOUT_MS).catch(() => undefined),
    ];
    return new Map(await Promise.all(Array.from(ids, ask)));
  }

  attach(host: HostedMembers): void {
    this.#channel.serve(host);
    this.#ready = (options) => host.ready(options);
    if (this.#joining === undefined) return;
    const { isNew } = this.#joining;
    const { reporter, clock } = this.#options;
    const report = reporter.failures(`${this.#member.id} cannot join yet`);
    // A member with a log asks the leader only if it turns out to be a learner, so an ordinary restart reports nothing.
    const ownRoster = async ({ signal }: CallOptions = {}): Promise<Roster> => {
      await host.ready({ signal, timeoutMs: Infinity });
      return rosterOf(host.node.status());
    };
    const cluster = { ...this.#member.cluster, ...(!isNew && { clusterStatus: ownRoster }) };
    const { ended } = this.#lifetime.own(joinAsVoter({ ...this.#member, cluster }, isNew, report));
    void ended.then(() => this.#lifetime.isClosed || this.#seedAddresses!.keep([]));
    this.#ready = readyAsVoter(host, { reporter, clock, isNew, regained: ended });
  }

  leaderChanged(leader: NodeId | null): void {
    this.#channel.leaderChanged(leader);
  }

  ready(options?: ReadyOptions): Promise<void> {
    return this.#ready!(options);
  }

  changeMembers(change: MembershipRequest, options?: ChangeMembersOptions): Promise<void> {
    return this.#channel.changeMembers(change, options);
  }

  /** Releases the channel at once, so that a node can be opened again on the same transport. */
  async close(): Promise<void> {
    await Promise.all([this.#lifetime.close(), this.#channel.close()]);
  }
}

async function isEmpty(journal: Journal, group: string): Promise<boolean> {
  for await (const _ of journal.replay({ group })) return false;
  return true;
}

function explainMissingLeader(cause: unknown): never {
  if (!isQuorateError(cause, 'timeout')) throw cause;
  const need = `a server with an empty journal joins only a cluster that has a majority without it ${seeRecoveryGuide('lost-majority')}`;
  throw new QuorateError('timeout', `${need}: ${cause.message}`, { cause, outcome: cause.outcome });
}

function noClusterError(transport: Transport, missing: readonly NodeId[]): QuorateError {
  const problem = `${transport.id} has an empty journal, and has found no running cluster within ${READY_TIMEOUT_MS} ms`;
  const causes = transport
    .status()
    .peers.flatMap(({ id, problem: cause }) =>
      cause === undefined ? [] : [`${id}: ${cause.message}; ${cause.remedy}`],
    );
  const remedy = 'Check that a listed member is running, with quorate 2.0 or later';
  const bootstrap = `If the cluster is new, start ${missing.join(', ')} with the same members`;
  return new QuorateError('timeout', [problem, ...causes, remedy, bootstrap].join('. '));
}
