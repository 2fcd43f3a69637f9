/**
 * Runs a cluster on a Kubernetes StatefulSet without an operator. The pods exchange heartbeats ("hellos"), bootstrap
 * the cluster once, and then add and remove members as pods come and go.
 */
import type { Cancel, Clock } from '../../../core/clock.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { type Report, type ReportOptions, Reporter } from '../../../core/report.ts';
import type { Channel, Transport } from '../../../core/transport.ts';
import { sleepInBackground, WakeablePause, withTimeout, Lifetime } from '../../../core/waiting/index.ts';
import { setRedirect } from '../../../host/driver/member-addresses.ts';
import { inOrder } from '../../../host/driver/members.ts';
import type { MembershipManager } from '../../../host/log/membership-manager.ts';
import type { MemberProblem } from '../../../host/log/problems.ts';
import { isSameDomain } from '../../../transport/stream/hello.ts';
import { every } from '../../../host/requests/every.ts';
import {
  isFromOtherCluster,
  planBootstrap,
  nextMove,
  nextSteps,
  findOwnBootstrap,
  type PodView,
  type PodStep,
} from './decisions.ts';
import { GatedTransport } from './gated-transport.ts';
import { parsePodMessage, type Hello, type Welcome } from './messages.ts';
import { hasRole, podProblems, otherClusterProblem } from './problems.ts';
import { addressOf, firstPods, isInitialMember, ordinalOf, withinDomain, type PodSet } from './set.ts';
import { applyMembershipStep, isExpectedError, type PodNode } from './steps.ts';
import { clusterOf, reconcileVolume, type InitialVolumes, type Volume, type VolumeStore } from './volume.ts';

/** Options of {@link openPod}. */
export interface PodOptions extends ReportOptions {
  readonly set: PodSet;
  /** The pod's transport. It must know the addresses of the initial members. */
  readonly transport: Transport;
  readonly group: string;
  readonly store: VolumeStore;
  /** The id to use if the volume needs a new id. */
  readonly newVolumeId: string;
  readonly clock: Clock;
  readonly electionTimeoutMs: number;
}

/** The interval between hellos (the pods' heartbeats), in election timeouts. */
const HELLO_INTERVAL_FACTOR = 0.25;
/** How long a pod counts as up after its last hello, in election timeouts. */
const LIVENESS_FACTOR = 2;
/**
 * The delay before a new cluster is bootstrapped, in election timeouts. It gives a pod with data time to redial the
 * initial members.
 */
const BOOTSTRAP_DELAY_FACTOR = 2;
/** The timeout of one membership change, in election timeouts. */
const STEP_TIMEOUT_FACTOR = 3;

/**
 * Opens a node without members, then bootstraps, joins and changes its cluster as the pods of a StatefulSet come and
 * go.
 *
 * @param openNode - opens the node on the transport that it gets
 * @throws InvalidOptionError for a node that does not run Raft or Zab
 */
export async function openPod<Node extends { close(): Promise<void> }>(
  options: PodOptions,
  openNode: (transport: Transport) => Promise<Node>,
): Promise<{ readonly node: Node; close(): Promise<void> }> {
  const storedVolume = await options.store.read();
  const gate = new GatedTransport(options.transport);
  for (const transport of [options.transport, gate])
    setRedirect(transport, (stored) => withinDomain(options.set, stored));
  const node = await openNode(gate);
  return Lifetime.closeOnFailure(node, async () => {
    // The node must be able to bootstrap a cluster (`found`), and must not be a primary-backup node (`promote`).
    if (!('found' in node) || 'promote' in node)
      throw new InvalidOptionError('statefulSet', 'given', 'left out, unless the member runs Raft or Zab');
    const pod = new Pod(options, node as unknown as PodNode, gate, storedVolume);
    return { node, close: () => pod.close() };
  });
}

/**
 * Exchanges hellos with the other pods, and carries out the decisions from `decisions.ts`. It is the node's membership
 * manager (`steward`). A volume's `founding` identifies its cluster, and is `null` while the volume is blank. A welcome
 * is the leader's permission for a blank volume to join. The gate is a transport wrapper that blocks the node's
 * messages until the pod knows its cluster.
 */
class Pod implements MembershipManager {
  readonly #options: PodOptions;
  readonly #node: PodNode;
  readonly #gate: GatedTransport;
  readonly #channel: Channel;
  readonly #reporter: Reporter;
  readonly #report: Report;
  /** The last hello from each pod; at most 64 entries. */
  readonly #hellos = new Map<NodeId, Hello & { readonly at: number }>();
  readonly #lifetime = new Lifetime('the pod');
  readonly #pause: WakeablePause;
  readonly #cleanups: Cancel[];
  readonly #running: Promise<void>;
  #volume: Volume;
  /** Whether the volume metadata is durable. No hello is sent until it is. */
  #isStored: boolean;
  #volumeFromWelcome: Volume | null = null;
  /** Since when the conditions for a bootstrap have held. */
  #canBootstrapSince: number | null = null;

  constructor(options: PodOptions, node: PodNode, gate: GatedTransport, storedVolume: Volume | null) {
    const { transport, group, clock, electionTimeoutMs } = (this.#options = options);
    this.#node = node;
    this.#gate = gate;
    this.#reporter = new Reporter(options);
    this.#report = this.#reporter.failures(`the pod ${transport.id} needs attention`);
    this.#pause = new WakeablePause(clock);
    this.#volume = reconcileVolume(storedVolume, node.status().lastIndex, options.newVolumeId);
    this.#isStored = this.#volume === storedVolume;
    if (this.#volume.founding !== null) gate.open(clusterOf(this.#volume.founding));
    this.#channel = transport.channel(`${group}/pods`);
    this.#cleanups = [
      this.#channel.listen({ message: (from, message) => this.#receive(from, message) }),
      every(clock, HELLO_INTERVAL_FACTOR * electionTimeoutMs, async () => this.#sendHellos()),
    ];
    node.steward = this;
    this.#running = this.#run();
  }

  hasRole(): boolean {
    return hasRole(this.#view(), this.#node.status().membership);
  }

  explain(nodeProblems: readonly MemberProblem[]): MemberProblem[] {
    const { membership, leader, addresses } = this.#node.status();
    const { peers } = this.#options.transport.status();
    return podProblems(this.#view(), { membership, leader, members: Object.keys(addresses), peers }, nodeProblems);
  }

  close(): Promise<void> {
    void this.#lifetime.close();
    for (const stop of this.#cleanups) stop();
    return this.#running;
  }

  #view(): PodView {
    const { set, transport, clock, electionTimeoutMs } = this.#options;
    const others = Array.from(this.#hellos, ([id, { volume, leader, at }]) => {
      return { id, volume, leader, isUp: clock.now() - at < LIVENESS_FACTOR * electionTimeoutMs };
    });
    return { set, id: transport.id, volume: this.#volume, others };
  }

  #sendHellos(): void {
    const { set, transport } = this.#options;
    const { leader, failed } = this.#node.status();
    if (!this.#isStored || failed !== null) return;
    const hello: Hello = { type: 'hello', domain: set.domain, volume: this.#volume, leader };
    for (const { id, connected } of transport.status().peers)
      if (connected && ordinalOf(set, id) !== null) this.#channel.send(id, hello);
  }

  #receive(from: NodeId, value: unknown): void {
    const { set, clock, transport } = this.#options;
    const message = ordinalOf(set, from) === null ? null : parsePodMessage(value);
    if (message?.type === 'welcome' && message.volume.id === this.#volume.id) {
      this.#volumeFromWelcome = message.volume;
      this.#pause.wake();
    }
    if (message?.type !== 'hello' || !isSameDomain(message.domain, set.domain)) return;
    const before = this.#hellos.get(from)?.volume;
    this.#hellos.set(from, { ...message, at: clock.now() });
    if (before?.id === message.volume.id && (before.founding === null) === (message.volume.founding === null)) return;
    this.#pause.wake();
    const { founding: initialVolumes } = this.#volume;
    if (initialVolumes === null || !isFromOtherCluster(initialVolumes, message)) return;
    const problem = otherClusterProblem(transport.id, from);
    this.#report(new QuorateError('journal-mismatch', `${problem.message}; ${problem.remedy}`));
  }

  async #run(): Promise<void> {
    const { signal } = this.#lifetime;
    while (!signal.aborted && this.#node.status().failed === null) {
      await this.#reconcile().catch(this.#report);
      await this.#pause.wait(HELLO_INTERVAL_FACTOR * this.#options.electionTimeoutMs, signal);
    }
  }

  async #reconcile(): Promise<void> {
    if (!this.#isStored) await this.#options.store.write(this.#volume);
    this.#isStored = true;
    this.#dial();
    if (this.#volume.founding === null) return this.#enterCluster();
    const { term, peers, addresses } = this.#node.status();
    const followers = peers.filter(({ id }) => Object.hasOwn(addresses, id));
    for (const step of nextSteps(this.#view(), followers))
      if (this.#isLeaderInTerm(term)) await this.#applyStep(step, term);
    const move = nextMove(this.#options.set, this.#node.status());
    if (move !== null && this.#isLeaderInTerm(term)) await this.#applyStep(move, term);
  }

  /**
   * Updates the extra pods that this pod dials, beyond the initial and the current members, which are always dialed. A
   * pod without a leader dials any leader that other pods report. While its volume is blank, pod 0 also dials the pods
   * with higher ordinals, to check that none has data before it bootstraps a cluster.
   */
  #dial(): void {
    const { set, transport } = this.#options;
    const view = this.#view();
    const { addresses, leader } = this.#node.status();
    const isBlankFirstPod = view.volume.founding === null && ordinalOf(set, view.id) === 0;
    const leaders = leader === null ? view.others.flatMap((pod) => (pod.isUp ? (pod.leader ?? []) : [])) : [];
    const podsToDial = [...leaders, ...(isBlankFirstPod ? firstPods(set, 2 * set.initialMemberCount) : [])];
    for (const id of new Set([...podsToDial, ...transport.status().peers.map((peer) => peer.id)])) {
      if (ordinalOf(set, id) === null || isInitialMember(set, id) || Object.hasOwn(addresses, id)) continue;
      transport.setAddress(id, podsToDial.includes(id) ? addressOf(set, id) : null);
    }
  }

  /**
   * Admits a blank volume, as an initial member or after a welcome. The order matters: bootstrap, store the metadata,
   * then open the gate.
   */
  async #enterCluster(): Promise<void> {
    const initialVolumes = findOwnBootstrap(this.#view()) ?? this.#volumeFromWelcome?.founding ?? this.#dueBootstrap();
    if (initialVolumes === null) return;
    const volume = { id: this.#volume.id, founding: initialVolumes };
    if (initialVolumes.includes(volume.id) && !(await this.#bootstrap(initialVolumes))) return;
    await this.#options.store.write(volume);
    if (this.#lifetime.isClosed) return;
    this.#volume = volume;
    this.#gate.open(clusterOf(initialVolumes));
    this.#sendHellos();
  }

  /**
   * The initial volumes of a new cluster, once the conditions for a bootstrap have held for long enough; else `null`.
   */
  #dueBootstrap(): InitialVolumes | null {
    const { clock, electionTimeoutMs } = this.#options;
    const initialVolumes = planBootstrap(this.#view());
    this.#canBootstrapSince = initialVolumes === null ? null : (this.#canBootstrapSince ?? clock.now());
    return clock.now() - (this.#canBootstrapSince ?? Infinity) >= BOOTSTRAP_DELAY_FACTOR * electionTimeoutMs
      ? initialVolumes
      : null;
  }

  /**
   * Bootstraps the log with `node.found`, and waits until its first entry is durable. Returns `false` if the pod closes
   * or fails first.
   */
  async #bootstrap(initialVolumes: InitialVolumes): Promise<boolean> {
    const { set, clock, electionTimeoutMs } = this.#options;
    const { signal } = this.#lifetime;
    this.#node.found(inOrder(firstPods(set, initialVolumes.length).map((id) => ({ id, address: addressOf(set, id) }))));
    while (this.#node.status().storedIndex === 0) {
      if (signal.aborted || this.#node.status().failed !== null) return false;
      await sleepInBackground(clock, electionTimeoutMs / 100, signal);
    }
    return true;
  }

  #isLeaderInTerm(term: number): boolean {
    const status = this.#node.status();
    return status.role === 'leader' && status.term === term && !this.#lifetime.isClosed;
  }

  async #applyStep(step: PodStep, term: number): Promise<void> {
    const { set, clock, electionTimeoutMs, log, onError } = this.#options;
    const wasMember = Object.hasOwn(this.#node.status().addresses, step.id);
    const limit = { clock, timeoutMs: STEP_TIMEOUT_FACTOR * electionTimeoutMs, signal: this.#lifetime.signal };
    try {
      await withTimeout({ ...limit, what: `the membership change for ${step.id}` }, (signal) =>
        applyMembershipStep(step, this.#node, set, signal),
      );
    } catch (error) {
      if (!this.#lifetime.isClosed && !isExpectedError(error)) this.#report(error);
      return;
    }
    if (step.type !== 'welcome' || !this.#isLeaderInTerm(term)) return;
    // Warn that the pod lost its log. This is not a failure, so `onError` is not called. A program with `onError` but
    // no `log` gets nothing, since it expects no process warnings.
    if (wasMember && (log !== undefined || onError === undefined))
      this.#reporter.warn('journal-lost', `${step.id} came back without its log, and joins as a new member`);
    const welcome: Welcome = { type: 'welcome', volume: { id: step.volume, founding: this.#volume.founding } };
    this.#channel.send(step.id, welcome);
  }
}
