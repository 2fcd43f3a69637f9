/**
 * The event loop of a deterministic cluster simulation. It schedules messages, timers and faults on virtual time. A
 * `cut` link drops its messages, and a `clog` holds them back until the fault ends.
 */
import { EventQueue } from '../../../core/collections/event-queue.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkList, checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { nextRandom, seedRandom, type RandomState } from '../../../core/random.ts';
import { Transmitters } from '../../../transport/memory/bandwidth.ts';
import type { Fault, Link, TimedFault } from './faults.ts';
import { calmConditions, resolveConditions, SimulatedNetwork, type Conditions, type Delivery } from './network.ts';
import { SimulatedNode, type SimulationEnvironment } from './node.ts';
import type { SimulatedHost, SimulatedProtocol } from './protocol.ts';
import { checkDelay } from './settings.ts';
import { formatEvent, Trace, type TraceEvent } from './trace.ts';

/** Options of a {@link Simulation}. */
export interface SimulationOptions {
  /** The seed of all randomness. The same seed and `faults` give the same run. */
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  /** The normal behaviour of the network, disks and clocks. @defaultValue `defaultConditions`: slightly unreliable */
  readonly conditions?: Partial<Conditions>;
  /** The faults to inject: your own list, or one from `nemesis`. @defaultValue none */
  readonly faults?: readonly TimedFault[];
  /**
   * Whether machines get `peer` inputs when a node starts or stops. Turn it off for thousands of nodes that ignore
   * them: the start of n nodes queues n²/4 of these inputs.
   *
   * @defaultValue `true`: about half of the other nodes are notified of each start or stop
   */
  readonly peerNotices?: boolean;
  /** Called for each event as it happens, for example to print a trace. @defaultValue none */
  readonly onEvent?: (event: TraceEvent) => void;
  /** Called for each message as it is sent, for example to draw the messages in flight. @defaultValue none */
  readonly onSend?: (sent: SentMessage) => void;
}

/** A message that a node of a {@link Simulation} sends. A duplicated message is reported twice. */
export interface SentMessage {
  /** When the message was sent, in virtual milliseconds. */
  readonly at: number;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: unknown;
  /**
   * When the message will arrive, unless its link is cut or clogged or its receiver is down by then; `null` if it is
   * lost at once.
   */
  readonly arrivesAt: number | null;
}

/** How many recent events are kept for error messages. */
const RECENT_EVENTS = 100;

/** An entry in the simulation's event queue. */
interface Event {
  fire(): void;
}

/** The event of a message's arrival. The network may still drop or hold the message. */
class Arrival<T> implements Event, Delivery {
  readonly network: SimulatedNetwork;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly receiver: { receive(from: NodeId, message: T): void };
  readonly message: T;

  constructor(
    network: SimulatedNetwork,
    from: NodeId,
    to: NodeId,
    receiver: { receive(from: NodeId, message: T): void },
    message: T,
  ) {
    this.network = network;
    this.from = from;
    this.to = to;
    this.receiver = receiver;
    this.message = message;
  }

  fire(): void {
    this.network.deliver(this);
  }

  arrive(): void {
    this.receiver.receive(this.from, this.message);
  }
}

/**
 * A deterministic simulation of a cluster of machines, in one thread and on virtual time. The network loses, duplicates
 * and delays messages, and can be partitioned. Nodes crash and lose unsynced writes, disks are slow or fail, and clocks
 * drift and jump. The same seed and faults give the same run on every platform.
 *
 * It runs only synchronous machines and policies, not code that awaits. Takes about a microsecond per event, plus the
 * machines' own time.
 *
 * `heal()` ends all faults. `onEvent` reports each event, which `formatEvent` turns into text.
 */
export class Simulation<Message, Command, Output, Write, State, Application, Checkpoint> {
  /** The nodes, by id. */
  readonly nodes: ReadonlyMap<NodeId, SimulatedHost<Command, Write, State, Application, Checkpoint>>;
  readonly #nodes: ReadonlyMap<NodeId, SimulatedNode<Message, Command, Output, Write, State, Application, Checkpoint>>;
  readonly #events = new EventQueue<Event>();
  readonly #random: RandomState;
  readonly #network = new SimulatedNetwork();
  readonly #trace = new Trace(RECENT_EVENTS);
  readonly #transmitters = new Transmitters();
  readonly #peerNotices: boolean;
  readonly #onEvent: ((event: TraceEvent) => void) | undefined;
  readonly #onSend: ((sent: SentMessage) => void) | undefined;
  /** The time-triggered and the step-triggered faults, each sorted. */
  readonly #timedFaults: readonly { readonly at: number; readonly fault: Fault }[];
  readonly #stepFaults: readonly { readonly afterStep: number; readonly fault: Fault }[];
  #conditions: Conditions;
  #nextStepFaultIndex = 0;
  #healed = false;
  #now = 0;
  #steps = 0;

  /** @throws InvalidOptionError */
  constructor(
    options: SimulationOptions,
    protocol: SimulatedProtocol<Message, Command, Output, Write, State, Application, Checkpoint>,
  ) {
    checkOptionKeys('Simulation', options, 'seed nodes conditions faults peerNotices onEvent onSend');
    const { seed, nodes, conditions, faults = [], onEvent, onSend } = options;
    this.#conditions = resolveConditions(conditions);
    this.#random = seedRandom(checkNumber('seed', seed, { min: 0 }), 1);
    this.#peerNotices = options.peerNotices ?? true;
    this.#onEvent = onEvent;
    this.#onSend = onSend;
    const environment = this.#createEnvironment();
    const { clockDrift } = this.#conditions;
    const rate = (): number => (clockDrift > 0 ? 1 + (this.random() * 2 - 1) * clockDrift : 1);
    this.#nodes = new Map(
      checkList('nodes', nodes, 'node ids').map((id) => [id, new SimulatedNode(id, environment, protocol, rate())]),
    );
    this.nodes = this.#nodes;
    for (const node of this.#nodes.values()) node.start();
    this.#stepFaults = faults.filter((timed) => 'afterStep' in timed).sort((a, b) => a.afterStep - b.afterStep);
    this.#timedFaults = faults.filter((timed) => 'at' in timed).sort((a, b) => a.at - b.at);
    this.#scheduleTimedFault(0);
  }

  /** The virtual time in milliseconds. */
  get now(): number {
    return this.#now;
  }

  /** How many inputs machines have taken. */
  get steps(): number {
    return this.#steps;
  }

  /** A hash of everything that happened so far: equal runs have equal hashes. */
  get trace(): number {
    return this.#trace.hash;
  }

  /** Returns the next number from the simulation's seeded generator, in [0, 1). */
  random(): number {
    return nextRandom(this.#random);
  }

  /** Calls `action` after `ms` virtual milliseconds, or never if `ms` is `Infinity`. @throws InvalidOptionError */
  after(ms: number, action: () => void): void {
    this.#events.add(this.#now + Math.max(checkDelay('ms', ms), 0), { fire: action });
  }

  /**
   * Runs until the virtual time is `ms` later. Throws what the protocol's check throws.
   *
   * @throws InvalidOptionError
   */
  run(ms: number): void {
    const end = this.#now + checkNumber('ms', ms, { min: 0, integer: false });
    while (this.#events.nextAt <= end) {
      this.#now = this.#events.nextAt;
      this.#events.take()!.fire();
    }
    this.#now = Math.max(this.#now, end);
  }

  /**
   * Ends all faults and prevents new ones. Restores all links, resumes and restarts nodes (except those whose disk is
   * lost), and makes the network and the disks reliable. Call it before you check liveness.
   */
  heal(): void {
    this.#healed = true;
    this.#conditions = calmConditions;
    this.#network.heal();
    for (const node of this.#nodes.values()) node.heal();
  }

  /** Injects a fault now. Does nothing after `heal`. */
  fault(fault: Fault, lastSteppedNode: NodeId | null = null): void {
    if (this.#healed) return;
    if (fault.type === 'cut') return this.#endFaultAfter(fault.ms, this.#network.cut(fault.links));
    if (fault.type === 'clog') return this.#endFaultAfter(fault.ms, this.#network.clog(fault.links));
    const node = this.#nodes.get(fault.node ?? lastSteppedNode ?? '');
    if (node?.up === true) node.applyFault(fault);
  }

  /**
   * Ends the faults of one node early: resumes it, repairs its disk, and restarts it if it is down, unless its disk is
   * lost.
   */
  recover(node: NodeId): void {
    this.#nodes.get(node)?.heal();
  }

  /** Restores these links early. Messages that a `clog` fault held back are delivered. */
  mend(links: readonly Link[]): void {
    this.#network.restore(links);
  }

  /**
   * Changes the conditions of the network and the disks from now on. Omitted fields keep their values. Clock drift
   * cannot be changed.
   *
   * @throws InvalidOptionError
   */
  setConditions(conditions: Partial<Omit<Conditions, 'clockDrift'>>): void {
    this.#conditions = resolveConditions(conditions, this.#conditions);
  }

  /** The last events, oldest first, one per line. */
  describeRecent(): string {
    return this.#trace.recent.map(formatEvent).join('\n');
  }

  #createEnvironment(): SimulationEnvironment<Message> {
    return {
      now: () => this.#now,
      random: () => this.random(),
      after: (ms, action) => this.after(ms, action),
      send: (from, to, message) => this.#send(from, to, message),
      diskMs: () => this.#randomBetween(this.#conditions.diskMs),
      record: (node, event) => this.#record(node, event),
      beforeStep: (node, input) => {
        this.#steps++;
        this.#record(node, input);
      },
      afterStep: (node) => this.#injectStepFaults(node),
      statusChanged: (id, up) => this.#notifyPeers(id, up),
    };
  }

  #endFaultAfter(ms: number, end: () => void): void {
    this.after(ms, () => {
      if (!this.#healed) end();
    });
  }

  /** Schedules one fault at a time, so that the event queue stays short. */
  #scheduleTimedFault(index: number): void {
    const timed = this.#timedFaults[index];
    if (timed === undefined) return;
    const happen = (): void => {
      this.fault(timed.fault);
      this.#scheduleTimedFault(index + 1);
    };
    this.#events.add(Math.max(checkDelay('faults', timed.at), this.#now), { fire: happen });
  }

  #injectStepFaults(node: NodeId): void {
    while ((this.#stepFaults[this.#nextStepFaultIndex]?.afterStep ?? Infinity) <= this.#steps) {
      this.fault(this.#stepFaults[this.#nextStepFaultIndex++]!.fault, node);
    }
  }

  /**
   * Notifies about half of the other nodes, after a short delay, that a node started or stopped. The others are skipped
   * on purpose, because a protocol must not rely on these notifications.
   */
  #notifyPeers(id: NodeId, up: boolean): void {
    if (!this.#peerNotices) return;
    for (const node of this.#nodes.values()) {
      if (node.id !== id && node.up && this.random() < 0.5) node.notifyPeerChange(id, up, this.random() * 20);
    }
  }

  #send(from: NodeId, to: NodeId, message: Message): void {
    const node = this.#nodes.get(to);
    const { loss, duplication } = this.#conditions;
    const isReachable = node !== undefined && this.#network.connected(from, to);
    const transmitMs = isReachable ? this.#transmit(from, to, message) : 0; // a lost message uses bandwidth too
    const lost = !isReachable || (loss > 0 && this.random() < loss);
    if (lost) return this.#onSend?.({ at: this.#now, from, to, message, arrivesAt: null });
    const copies = duplication > 0 && this.random() < duplication ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      const arrivesAt = this.#now + transmitMs + this.#latency();
      this.#onSend?.({ at: this.#now, from, to, message, arrivesAt });
      this.#events.add(arrivesAt, new Arrival(this.#network, from, to, node, message));
    }
  }

  #transmit(from: NodeId, to: NodeId, message: Message): number {
    const { bytesPerSecond = Infinity } = this.#conditions;
    if (bytesPerSecond === Infinity) return 0;
    return this.#transmitters.of(from, to).transmit(message, this.#now, bytesPerSecond);
  }

  #latency(): number {
    const { latencyMs, delayed, delayMs } = this.#conditions;
    const latency = this.#randomBetween(latencyMs);
    return delayed > 0 && this.random() < delayed ? latency + this.#randomBetween(delayMs) : latency;
  }

  #randomBetween([min, max]: readonly [number, number]): number {
    return min + this.random() * (max - min);
  }

  #record(node: NodeId, event: { readonly type: string }): void {
    this.#trace.add(this.#now, node, event);
    this.#onEvent?.({ at: this.#now, node, what: event });
  }
}
