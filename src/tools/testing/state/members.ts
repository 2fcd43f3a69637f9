/**
 * Manages the members of a test cluster: starts and stops them, finds the leader, and waits for them to catch up.
 * `World` is their shared simulated environment.
 */
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { sleep, Lifetime } from '../../../core/waiting/index.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import type { Replica, ReplicaNode } from '../../../replication/state/replica.ts';
import type { World } from './world.ts';

/**
 * How long to wait after an election for the members to announce their state definition and set the session limits, in
 * milliseconds. A session that opened before that would get a very long keep-alive interval. Long timers count as
 * activity, so each of its keep-alives would stop the virtual clock from skipping idle time.
 */
const ANNOUNCE_MS = 2000;

/** How many election timeouts to wait for a leader, and how many polls to make per timeout. */
const [MAX_ELECTIONS, POLLS_PER_ELECTION] = [30, 100];

/** A member of a test, across its crashes and restarts. */
export interface Member {
  readonly id: NodeId;
  readonly definition: AnyState;
  clockOffsetMs: number;
  readonly isRunning: boolean;
  readonly isDown: boolean;
  /** `node` is the member's consensus node. It is `undefined` if the app runs on a SQL database. */
  readonly replica: Pick<Replica<AnyState, ReplicaNode>, 'ready'> & { readonly node: ReplicaNode | undefined };
  start(definition: AnyState): Promise<void>;
  crash(): Promise<void>;
  stop(): Promise<void>;
  /** Whether the process is paused. This field and `freeze` exist only for members from `openTestApp`. */
  readonly isFrozen?: boolean;
  freeze?(ms: number): Promise<void>;
}

/** The members of a test. These methods do not advance the clock; the caller must drive it. */
export class Members<Process extends Member = Member> {
  readonly all: readonly Process[];
  readonly #world: World;
  /** The starts and stops in progress. */
  readonly #pendingStartsAndStops = new Set<Promise<unknown>>();
  readonly #lifetime = new Lifetime('the test cluster');

  constructor(world: World, create: (id: NodeId) => Process) {
    this.#world = world;
    this.all = world.settings.ids.map(create);
  }

  get running(): Process[] {
    return this.all.filter(({ isRunning }) => isRunning);
  }

  get isClosed(): boolean {
    return this.#lifetime.isClosed;
  }

  /** The current leader: the member that a majority can reach and recognizes as leader. */
  get leader(): Process | undefined {
    return this.running.find((member) => {
      const followers = this.#reachableFrom(member).filter(
        ({ replica }) => replica.node?.status().leader === member.id,
      );
      return followers.includes(member) && this.#isMajority(followers);
    });
  }

  /** @throws ClosedError */
  checkOpen(): void {
    this.#lifetime.requireOpen();
  }

  /** @throws InvalidOptionError for an unknown id */
  get(id: NodeId): Process {
    this.checkOpen();
    const member = this.all.find((candidate) => candidate.id === id);
    if (member !== undefined) return member;
    throw new InvalidOptionError('id', id, `the id of a member: ${this.#world.settings.ids.join(', ')}`);
  }

  /** Starts all members, and waits until they are ready. Closes them on failure. */
  async open(): Promise<void> {
    try {
      for (const member of this.all) await this.start(member, member.definition);
      await this.settleStart(this.all);
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  async start(member: Process, definition: AnyState): Promise<void> {
    this.checkOpen();
    await this.#track(member.start(definition));
  }

  stop(member: Process): Promise<void> {
    return this.#track(member.stop());
  }

  /** Starts a member and, if it can reach a majority, waits until it is ready. */
  async restart(member: Process, definition: AnyState): Promise<void> {
    await this.start(member, definition);
    await this.settleStart([member]);
  }

  /** Waits until members that were started have caught up, and the commands of their programs can be called. */
  async settleStart(members: readonly Process[]): Promise<void> {
    if (!members.some((member) => this.#reachesMajority(member))) return;
    await this.catchUp(members);
    await sleep(this.#world.timeline.clock, ANNOUNCE_MS);
  }

  /** Waits until each member that can reach a majority has applied all acknowledged commands. */
  async catchUp(members: readonly Process[] = this.all): Promise<void> {
    const timeoutMs = MAX_ELECTIONS * Math.max(this.#world.settings.electionTimeoutMs, 1000);
    for (const member of members) if (this.#reachesMajority(member)) await member.replica.ready({ timeoutMs });
  }

  /**
   * Polls until a majority follows one leader, and returns the leader's id.
   *
   * @throws QuorateError with code `timeout`
   */
  async awaitLeader(): Promise<NodeId> {
    const { settings, timeline } = this.#world;
    for (let poll = 0; poll < MAX_ELECTIONS * POLLS_PER_ELECTION; poll++) {
      this.checkOpen();
      const { leader } = this;
      if (leader !== undefined) return leader.id;
      await sleep(timeline.clock, settings.electionTimeoutMs / POLLS_PER_ELECTION);
    }
    const running = this.running.map(({ id }) => id).join(', ') || 'none';
    const message = `no leader was elected within ${MAX_ELECTIONS * settings.electionTimeoutMs} ms (running: ${running})`;
    throw new QuorateError('timeout', `${message}; restart members or call heal, so that a majority is connected`);
  }

  async close(): Promise<void> {
    void this.#lifetime.close();
    await Promise.allSettled(this.#pendingStartsAndStops);
    await Promise.all(this.running.map((member) => member.crash()));
  }

  #track(change: Promise<void>): Promise<void> {
    this.#pendingStartsAndStops.add(change);
    return change.finally(() => this.#pendingStartsAndStops.delete(change));
  }

  #reachesMajority(member: Process): boolean {
    if (member.isRunning && member.replica.node === undefined)
      return member.isFrozen !== true && !this.#world.network.isIsolated(member.id);
    return member.isRunning && this.#isMajority(this.#reachableFrom(member));
  }

  #reachableFrom(member: Process): Process[] {
    if (member.isFrozen === true) return [];
    return this.running.filter(({ id, isFrozen }) => isFrozen !== true && this.#world.network.canReach(member.id, id));
  }

  #isMajority(members: readonly Process[]): boolean {
    return 2 * members.length > this.all.length;
  }
}
