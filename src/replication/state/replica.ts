import { isBytes } from '../../base/core/bytes.js';
import type { Clock } from '../../base/core/clock.js';
import { isQuorateError, QuorateError } from '../../base/core/errors.js';
import type { Journal } from '../../base/core/journal.js';
import type { NodeId } from '../../base/core/node-id.js';
import { checkOptionKeys, pickOptions } from '../../base/core/options.js';
import { reporter, type ReportOptions } from '../../base/core/report.js';
import type { Transport } from '../../base/core/transport.js';
import { withLimit } from '../../base/waiting/index.js';
import { isPromise } from '../../io/driver/check-methods.js';
import type { ChannelRequests, Requests } from '../../io/requests/request.js';
import type { ReadyOptions } from '../log/ready.js';
import type { ReplicatedLog } from '../log/replicated-log.js';
import type { StateMachine } from '../log/state-machine.js';
import { RAFT_TUNING_KEYS, type RaftNodeOptions } from '../raft/node-options.js';
import { RaftNode } from '../raft/node.js';
import type { SessionAnswer } from '../sessions/answer.js';
import { LeaderRoute, type AskOptions } from '../sessions/leader-route.js';
import type { SessionMachineStatus } from '../sessions/with-sessions.js';
import { valueOf, type CallResult } from './call-result.js';
import { Caller, type CallSettings } from './caller.js';
import { checkClientSettings, CLIENT_KEYS, type CheckedSettings, type ClientSettings } from './client.js';
import { ClockCheck } from './clock-check.js';
import type { AnyState, Calls, LocalQueries } from './define.js';
import { Comparison } from './effects.js';
import { Housekeeping } from './housekeeping.js';
import { CollectionMachine } from './machine.js';
import { openStateRequests, StateService, TIME_OF_DAY, type OnRequest, type ServiceRequest } from './service.js';
import type { Warn } from './store.js';

/** Options of {@link openReplica}: those of a `RaftNode`, with a state in the place of a state machine. */
export interface ReplicaOptions<State extends AnyState = AnyState>
  extends
    Omit<RaftNodeOptions, 'stateMachine' | 'forwardProposals' | 'callTimeoutMs' | 'clock' | 'group'>,
    ClientSettings<State> {
  /**
   * Told of commands that may do something else on other members (code `not-deterministic`). With it the first 100 runs of each
   * command are done twice and compared: for development.
   *
   * @defaultValue none: nothing is checked
   */
  readonly onWarning?: Warn;
  /**
   * Answers requests that members and clients make by `ask`: for what a member does besides its state.
   *
   * @defaultValue none: they are refused
   */
  readonly onRequest?: OnRequest;
  /** @deprecated has no effect: commands are applied at once */
  readonly maxApplyDelayMs?: () => number;
}

/** What a replica needs of its node, whatever protocol that speaks. */
export interface ReplicaNode extends ReplicatedLog<SessionAnswer<CallResult>> {
  ready(options?: ReadyOptions): Promise<void>;
  /** Tells when another node leads, or the members have changed. */
  on(event: 'leader' | 'members', listener: () => void): unknown;
  /** Closes it in good order. @defaultValue as `close` */
  stop?(): Promise<void>;
}

/** A member that has a replica of a state. Made by {@link openReplica} and {@link openReplicaOn}. */
export interface Replica<
  State extends AnyState = AnyState,
  Node extends ReplicaNode = RaftNode<SessionAnswer<CallResult>>,
> extends AsyncDisposable {
  /** A call for each function of the state: `await replica.state.put('a', 1)`. Works on every member, whoever leads. */
  readonly state: Calls<State>;
  /** The node, with its events, its status and changes of members. */
  readonly node: Node;
  /** What it was opened with. */
  readonly transport: Transport;
  /** What it was opened with. */
  readonly journal: Journal;
  /** The same calls with a signal, or with local reads: `await replica.with({ reads: 'local' }).get('a')`. */
  with(settings: CallSettings): Calls<State>;
  /**
   * The queries on what this member has by now, which may be old: they answer at once, without a promise:
   * `replica.local.get('a')`.
   */
  readonly local: LocalQueries<State>;
  /**
   * Calls a function each time that commands were applied here: to look with {@link Replica.local} at what has changed. It must not
   * throw.
   *
   * @returns a function that ends it
   */
  onApplied(listener: () => void): () => void;
  /**
   * Makes a call, and resolves once this member has applied what it changed: `await replica.applied(() => replica.state.put('a', 1))`, and
   * then `replica.local.get('a')` is 1. Without it a member that does not lead has the answer of the leader first, and the change a moment
   * later. Costs a linearizable read where another member leads, and nothing on the leader.
   *
   * @throws what the call throws; QuorateError with outcome `unknown` when the call was made, and this member cannot catch up
   */
  applied<Value>(call: () => Value | Promise<Value>): Promise<Value>;
  /** Asks the `onRequest` of the member that leads, once, as `ask` of a client does. */
  ask(body: unknown, options?: AskOptions): Promise<unknown>;
  /** Where the node stands, and the sessions of clients. Its `problems` also name members whose clocks or states differ from this one's. */
  status(): ReturnType<Node['status']> & { readonly sessions: SessionMachineStatus };
  /** Resolves when this member takes part in a working cluster. @throws QuorateError with code `not-ready`, which says why not */
  ready(options?: ReadyOptions): Promise<void>;
  /**
   * Serves clients on another transport too, such as browsers over WebSockets. Those must know the addresses of the members
   * there: addresses that members tell are those of the first transport. You close this transport yourself, after the member.
   */
  serve(transport: Transport): void;
  /** Closes it in good order: a leader hands over first. */
  stop(): Promise<void>;
  /** Closes it at once. Closing twice is harmless. */
  close(): Promise<void>;
}

/**
 * Opens a member that replicates a state by Raft, on a transport and a journal of yours: restores it, takes part, and serves clients.
 * With Node.js `openMember` of `quorate/state/node` opens transport and journal, too.
 *
 * @throws whatever `RaftNode.open` throws
 */
export async function openReplica<State extends AnyState>(options: ReplicaOptions<State>): Promise<Replica<State>> {
  checkOptionKeys('openReplica', options, `${REPLICA_KEYS} ${STATE_KEYS}`);
  return openLogReplica(options, (parts) => RaftNode.open({ ...pickOptions(options, NODE_KEYS), ...parts }));
}

/** The options of replicas and members that the store of `quorate/coordination` sets itself. */
export const STATE_KEYS = 'state onRequest onWarning maxApplyDelayMs';
/** The other keys of {@link LogReplicaOptions}. */
export const LOG_REPLICA_KEYS = `${CLIENT_KEYS} transport journal` as const;
const NODE_KEYS = `${RAFT_TUNING_KEYS} incarnation` as const;
/** The other keys of {@link ReplicaOptions}. */
export const REPLICA_KEYS = `${LOG_REPLICA_KEYS} ${NODE_KEYS}` as const;

/** Options of {@link openReplicaOn}. */
export type LogReplicaOptions<State extends AnyState = AnyState> = ClientSettings<State> &
  Pick<ReplicaOptions<State>, 'transport' | 'journal' | 'onWarning' | 'onRequest' | 'maxApplyDelayMs'>;

/** What the node of a replica is opened with, besides options of its own. */
export interface NodeParts extends Pick<ReplicaOptions, 'transport' | 'journal'>, ReportOptions {
  readonly clock: Clock;
  readonly group: string;
  readonly stateMachine: StateMachine<SessionAnswer<CallResult>>;
}

/**
 * As {@link openReplica}, on any replicated log:
 * `openReplicaOn({ transport, journal, state }, (parts) => MultiPaxosNode.open({ ...parts, members }))`.
 *
 * @param openNode - opens the node with the parts that it gets
 */
export async function openReplicaOn<State extends AnyState, Node extends ReplicaNode>(
  options: LogReplicaOptions<State>,
  openNode: (parts: NodeParts) => Promise<Node>,
): Promise<Replica<State, Node>> {
  checkOptionKeys('openReplicaOn', options, `${LOG_REPLICA_KEYS} ${STATE_KEYS}`);
  return openLogReplica(options, openNode);
}

/** As {@link openReplicaOn}. @param closeOthers - closes what belongs to the replica, after it */
export async function openLogReplica<State extends AnyState, Node extends ReplicaNode>(
  options: LogReplicaOptions<State>,
  openNode: (parts: NodeParts) => Promise<Node>,
  closeOthers: () => Promise<void> = async () => {},
): Promise<Replica<State, Node>> {
  const settings = checkClientSettings(options);
  const { transport, journal, onWarning } = options;
  const { clock, group, reporting } = settings;
  const listeners = new Set<() => void>();
  const onApplied = (): void => {
    for (const listener of listeners) listener();
  };
  const machine = new CollectionMachine(settings.state, { clock, onApplied, onWarning });
  // Before the node is open clients are told to ask another member.
  const requests = openStateRequests(transport, group, { clock, ...reporting });
  try {
    const node = await openNode({ transport, journal, clock, group, stateMachine: machine, ...reporting });
    const parts = { node, machine, listeners, requests, transport, journal, closeOthers };
    return new LogReplica<State, Node>(settings, parts, options);
  } catch (error) {
    await requests.close();
    throw error;
  }
}

/** What a replica is put together from. */
interface Parts<Node> extends Pick<Replica, 'transport' | 'journal'> {
  readonly node: Node;
  readonly machine: CollectionMachine;
  /** Told when commands were applied. */
  readonly listeners: Set<() => void>;
  /** On the transport of the node, to ask the other members and to serve clients. */
  readonly requests: ChannelRequests;
  /** Closes what belongs to the replica, after it. */
  readonly closeOthers: () => Promise<void>;
}

class LogReplica<State extends AnyState, Node extends ReplicaNode> implements Replica<State, Node> {
  readonly state: Calls<State>;
  readonly local: LocalQueries<State>;
  readonly node: Node;
  readonly transport: Transport;
  readonly journal: Journal;
  readonly #settings: CheckedSettings;
  readonly #parts: Parts<Node>;
  readonly #service: StateService;
  readonly #route: LeaderRoute<CallResult>;
  readonly #caller: Caller;
  readonly #housekeeping: Housekeeping;
  readonly #comparison: Comparison | undefined;
  readonly #clocks: ClockCheck;
  /** One for each transport on which clients are served. */
  readonly #served: Requests[] = [];

  constructor(settings: CheckedSettings, parts: Parts<Node>, { onWarning: warn, onRequest }: LogReplicaOptions) {
    const { clock, state: definition } = settings;
    const { node, machine, requests, transport } = parts;
    this.node = node;
    this.transport = transport;
    this.journal = parts.journal;
    this.#settings = settings;
    this.#parts = parts;
    this.local = localQueries<State>(definition, machine);
    this.#service = new StateService({ log: node, machine, clock, onRequest });
    const ask = (request: ServiceRequest, signal?: AbortSignal): Promise<unknown> => this.#service.ask(request, signal);
    const self = async (body: unknown, signal?: AbortSignal, timeoutMs?: number): Promise<unknown> => {
      if (isBytes(body)) return ask(body, signal);
      return withLimit({ clock, signal, timeoutMs, what: 'onRequest' }, (end) => this.#service.answerOther(body, end));
    };
    const route = new LeaderRoute<CallResult>({ transport, requests, members: [transport.id], self });
    this.#route = route;
    this.#caller = new Caller({ ...settings, definition, route, ask, keepAlive: true });
    this.state = this.#caller.calls();
    const propose = (command: Uint8Array): Promise<unknown> => route.propose(command);
    // The session of a member tells the log how time passes, so that those of clients end that are gone.
    const done = (): Promise<void> => this.#caller.open();
    const report = reporter({ clock, ...settings.reporting }, 'the upkeep of a replica failed');
    this.#housekeeping = new Housekeeping({ log: node, machine, definition, clock, propose, done, report });
    const others = (): NodeId[] => this.#others();
    const asking = (body: string) => (member: NodeId) => requests.inBackground(() => requests.request(member, body));
    const { effects } = machine;
    this.#comparison = warn && new Comparison({ effects, clock, warn, others, effectsOf: asking('effects') });
    this.#clocks = new ClockCheck({ id: transport.id, clock, others, timeOf: asking(TIME_OF_DAY) });
    this.#serve(requests, true);
    this.#keepHouse();
    node.on('members', () => this.#keepHouse());
    node.on('leader', () => this.#keepHouse());
  }

  #others(): NodeId[] {
    return Object.keys(this.node.status().addresses).filter((id) => id !== this.transport.id);
  }

  #keepHouse(): void {
    this.#route.addMembers(this.#others()); // one that joins knows nobody who could tell it
    const { leader } = this.node.status();
    if (leader !== null) this.#route.follow(leader);
    void this.#housekeeping.run();
  }

  #serve(requests: Requests, tellsAddresses: boolean): void {
    requests.serve((body, context) => this.#service.answer(body, tellsAddresses, context));
    this.#served.push(requests);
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
    const sentBefore = this.#route.sentToOthers;
    const made = call();
    if (!isPromise(made)) return made;
    const value = await made;
    if (this.#route.sentToOthers > sentBefore) await this.#catchUp();
    return value;
  }

  async #catchUp(): Promise<void> {
    try {
      await this.#caller.repeated('the read after it', () => this.node.read());
    } catch (error) {
      const [code, why] = isQuorateError(error) ? [error.code, error.message] : ['timeout', String(error)];
      const message = `the call was made, but this member cannot tell whether it has what changed: ${why}`;
      throw new QuorateError(code, message, { cause: error, outcome: 'unknown' });
    }
  }

  status(): ReturnType<Replica<State, Node>['status']> {
    const status = this.node.status() as ReturnType<Node['status']>;
    const problems = [...this.#clocks.problems, ...(this.#comparison?.problems ?? [])];
    if (problems.length > 0 && 'problems' in status) {
      Object.defineProperty(status, 'problems', { value: [...(status.problems as unknown[]), ...problems] });
    }
    return Object.assign(status, { sessions: this.#parts.machine.sessions() });
  }

  ready(options?: ReadyOptions): Promise<void> {
    return this.node.ready(options);
  }

  serve(transport: Transport): void {
    const { clock, group, reporting } = this.#settings;
    this.#serve(openStateRequests(transport, group, { clock, ...reporting }), false);
  }

  async stop(): Promise<void> {
    this.#housekeeping.close();
    await this.#caller.close();
    await this.node.stop?.();
    await this.close();
  }

  async close(): Promise<void> {
    this.#housekeeping.close();
    this.#comparison?.close();
    this.#clocks.close();
    await this.node.close();
    await this.#caller.close();
    await Promise.all(this.#served.map((requests) => requests.close()));
    await this.#parts.closeOthers();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function localQueries<State extends AnyState>(definition: AnyState, machine: CollectionMachine): LocalQueries<State> {
  const names = Object.keys(definition.queries as object);
  const query =
    (name: string) =>
    (...args: readonly unknown[]) =>
      valueOf(machine.query({ name, args }));
  return Object.freeze(Object.fromEntries(names.map((name) => [name, query(name)]))) as LocalQueries<State>;
}
