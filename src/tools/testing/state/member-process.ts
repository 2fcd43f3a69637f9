/**
 * Starts, crashes and stops one member of a test cluster, in a simulated environment (`World`). It reports activity to
 * the virtual timeline, which skips ahead only while the cluster is idle.
 */
import type { Clock } from '../../../core/clock.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { pickOptions } from '../../../core/options.ts';
import { Reporter } from '../../../core/report.ts';
import type { Transport } from '../../../core/transport.ts';
import { RAFT_TUNING_KEYS } from '../../../raft/node-options.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import type { CollectionMachine } from '../../../replication/state/machine.ts';
import { openReplicaOn, type NodeParts, type Replica, type ReplicaNode } from '../../../replication/state/replica.ts';
import { MemoryStore } from '../../../storage/memory.ts';
import { SlowJournal } from './disk.ts';
import type { Member } from './members.ts';
import type { World } from './world.ts';

/** One incarnation of a member, from start to crash or stop. */
interface Incarnation {
  readonly transport: Transport;
  readonly journal: SlowJournal;
  /** `null` while the replica is opening. */
  replica: Replica<AnyState, ReplicaNode> | null;
  isStopping: boolean;
}

/** A member across its crashes and restarts: its disk, its wall clock, and the replica that runs now. */
export class MemberProcess implements Member {
  readonly id: NodeId;
  /** The state definition that the member runs, or ran last. */
  definition: AnyState;
  /** How far the member's wall clock is ahead, in milliseconds. */
  clockOffsetMs = 0;
  readonly #world: World;
  readonly #random: () => number;
  readonly #store = new MemoryStore();
  #incarnation: Incarnation | null = null;
  #incarnations = 0;

  constructor(id: NodeId, definition: AnyState, world: World) {
    this.id = id;
    this.definition = definition;
    this.#world = world;
    this.#random = world.random(`member ${id}`);
  }

  get isRunning(): boolean {
    return this.#incarnation !== null && this.#incarnation.replica !== null && !this.#incarnation.isStopping;
  }

  /** Whether the member is neither running, starting nor stopping. */
  get isDown(): boolean {
    return this.#incarnation === null;
  }

  /** @throws QuorateError with code `closed` if the member is not running */
  get replica(): Replica<AnyState, ReplicaNode> {
    if (this.isRunning) return this.#incarnation!.replica!;
    throw new QuorateError('closed', `member ${this.id} is not running; await its restart first`);
  }

  /** Opens a replica from the data on the disk. @throws InvalidOptionError if the member is not down */
  async start(definition: AnyState): Promise<void> {
    if (!this.isDown) throw new InvalidOptionError('id', this.id, 'a member that is down; crash or stop it first');
    const { timeline, network, settings } = this.#world;
    const { options } = settings;
    const writeMs = (): number => Math.ceil(this.#random() * network.disturbances.maxWriteMs);
    const journal = new SlowJournal(this.#store, timeline.protocolClock, writeMs);
    const transport = network.transport(this.id);
    const incarnation: Incarnation = (this.#incarnation = { transport, journal, replica: null, isStopping: false });
    timeline.recordActivity();
    try {
      const report = new Reporter({ ...options, clock: timeline.clock }).failures(
        `member ${this.id} of a test cluster failed`,
      );
      incarnation.replica = await openReplicaOn(
        {
          ...pickOptions(options, 'callTimeoutMs maxWatches maxSessions sessionTimeoutMs onWarning log'),
          transport,
          journal,
          state: definition,
          clock: this.#withOffset(timeline.stateClock),
          random: this.#random,
          // A crashed process reports nothing.
          onError: (error) => void (this.#incarnation === incarnation && report(error)),
        },
        (parts) => this.#openNode(parts),
      );
      this.definition = definition;
    } catch (error) {
      await this.#end(incarnation);
      throw error;
    }
  }

  /** Kills the member immediately. Nothing more is sent or written. */
  async crash(): Promise<void> {
    const { replica } = this;
    await this.#end(this.#incarnation!);
    await replica.close();
  }

  /** Stops the member gracefully. A leader transfers leadership first. */
  async stop(): Promise<void> {
    const { replica } = this;
    const incarnation = this.#incarnation!;
    incarnation.isStopping = true;
    try {
      await replica.stop();
      await incarnation.journal.close();
    } finally {
      await this.#end(incarnation);
    }
  }

  #end(incarnation: Incarnation): Promise<void> {
    this.#incarnation = null;
    this.#world.timeline.recordActivity();
    incarnation.journal.crash();
    return incarnation.transport.close();
  }

  async #openNode(parts: NodeParts): Promise<ReplicaNode> {
    const { timeline, settings } = this.#world;
    const { stateMachine } = parts;
    const apply = stateMachine.apply.bind(stateMachine);
    let lastDue: unknown;
    stateMachine.apply = (...args) => {
      const answers = apply(...args);
      // A change of the state's next scheduled deadline counts as activity too. Otherwise the timer for that deadline
      // would be treated as idle maintenance, which may fire late.
      const due = (stateMachine as CollectionMachine).contents.store.scheduler.next?.[0];
      if (!areKeepAlives(answers) || due !== lastDue) timeline.recordActivity();
      lastDue = due;
      return answers;
    };
    const overrides = {
      members: Object.fromEntries(settings.ids.map((id) => [id, null])),
      clock: this.#withOffset(timeline.protocolClock),
      seed: Math.floor(this.#random() * 2 ** 32),
      incarnation: ++this.#incarnations,
    };
    const node = await settings.openNode({
      ...pickOptions(settings.options, RAFT_TUNING_KEYS),
      ...parts,
      ...overrides,
    });
    node.on('leader', () => timeline.recordActivity());
    return node;
  }

  #withOffset(clock: Clock): Clock {
    return { ...clock, wall: () => clock.wall() + this.clockOffsetMs };
  }
}

/**
 * Whether the applied commands were only session housekeeping (updates, keep-alives or session ends), which does not
 * count as activity. Such commands return the type `done`. Batches are checked recursively.
 */
function areKeepAlives(answers: unknown): boolean {
  if (Array.isArray(answers)) return answers.every(areKeepAlives);
  return (Object(answers) as { readonly type?: unknown }).type === 'done';
}
