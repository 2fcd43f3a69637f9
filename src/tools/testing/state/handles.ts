/**
 * The handles through which a test calls the members and clients of a simulated cluster. Calls go through the `driver`
 * of the simulated environment (`World`), which advances the virtual clock until they settle.
 */
import { QuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { pickOptions } from '../../../core/options.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import type { CallSettings } from '../../../replication/state/caller.ts';
import { openClient } from '../../../replication/state/client.ts';
import type { AnyState, Calls, LocalQueries } from '../../../replication/state/define.ts';
import type { Replica, ReplicaNode } from '../../../replication/state/replica.ts';
import type { QueryWatch, WatchQuery } from '../../../replication/state/watches/watches.ts';
import type { MemberProcess } from './member-process.ts';
import type { World } from './world.ts';

/** The calls of a member or a client in a test. They move the virtual clock as far as they need. */
export interface TestCaller<State extends AnyState = AnyState> {
  /** The state's commands and queries, as functions to call: `await seats.state.hold('1A', 'ann')`. */
  readonly state: Calls<State>;
  /** Returns the calls of `state` with options: a signal, or local reads. */
  with(settings: CallSettings): Calls<State>;
  /**
   * Watches the result of a query. Waiting for a result moves the clock only far enough to deliver it. To see something
   * expire, call `advance`.
   */
  readonly watch: WatchQuery<State>;
}

/** A client of a {@link TestCluster}, with its own session. It closes with the cluster. */
export interface TestClient<State extends AnyState = AnyState> extends TestCaller<State>, AsyncDisposable {
  /** The client's id, for `partition` and `isolate`. */
  readonly id: NodeId;
  /** Closes the client; pending calls reject. Closing twice is harmless. */
  close(): Promise<void>;
}

/**
 * A member in a test. The handle stays valid after a restart. While the member is down, its calls fail with code
 * `closed`.
 */
export interface TestMember<State extends AnyState = AnyState> extends TestCaller<State> {
  readonly id: NodeId;
  /** Whether the member is running. */
  readonly isRunning: boolean;
  /** Synchronous queries on this member's current copy of the state. */
  readonly local: LocalQueries<State>;
  /** The replica that runs now, for its status and its node. Its calls do not move the clock: pass them to `run`. */
  readonly replica: Replica<State, ReplicaNode>;
  /** Takes a snapshot, so that the next restart reads it instead of the log. */
  snapshot(): Promise<void>;
}

type Functions = Readonly<Record<string, (...args: readonly unknown[]) => unknown>>;

/** Creates an object with one forwarding function for each key of `names`. */
function createForwarders<Result>(names: object, call: (name: string, args: readonly unknown[]) => unknown): Result {
  const entries = Object.keys(names).map((name) => [name, (...args: unknown[]) => call(name, args)]);
  return Object.freeze(Object.fromEntries(entries)) as Result;
}

/** Wraps a state's commands and queries, so that each call advances the virtual clock until it settles. */
function clockDrivingCalls<State extends AnyState>(
  { driver }: World,
  { commands, queries }: State,
  call: (name: string, args: readonly unknown[]) => unknown,
): Calls<State> {
  const names = { ...commands, ...queries } as object;
  return createForwarders(names, async (name, args) => driver.call(call(name, args) as Promise<unknown>));
}

/**
 * Wraps `watch` so that the clock advances just enough to deliver results. A reader that waits in the background must
 * not advance the clock forever.
 */
function drivenWatch<State extends AnyState>(
  { driver }: World,
  watcher: () => { readonly watch: unknown },
): WatchQuery<State> {
  const open = (...args: unknown[]): QueryWatch<unknown> => {
    const watch = (watcher().watch as (...args: unknown[]) => QueryWatch<unknown>)(...args);
    const next = watch.next.bind(watch);
    let reads = 0;
    watch.next = () => (reads++ === 0 ? driver.call(next()) : driver.follow(next()));
    return watch;
  };
  return open as WatchQuery<State>;
}

/** Creates a handle with the functions of the member's current state definition. */
export function memberHandle<State extends AnyState>(world: World, member: MemberProcess): TestMember<State> {
  const { id } = member;
  const definition = member.definition as State;
  const call = (functions: object, name: string, args: readonly unknown[]): unknown => {
    if (Object.hasOwn(functions, name)) return (functions as Functions)[name]!(...args);
    const message = `member ${id} now runs a program without ${name}; use the handle that restart returned`;
    throw new QuorateError('unknown-function', message);
  };
  return {
    id,
    state: clockDrivingCalls(world, definition, (name, args) => call(member.replica.state, name, args)),
    with: (settings) =>
      clockDrivingCalls(world, definition, (name, args) => call(member.replica.with(settings), name, args)),
    watch: drivenWatch(world, () => member.replica),
    local: createForwarders(definition.queries as object, (name, args) => call(member.replica.local, name, args)),
    get isRunning() {
      return member.isRunning;
    },
    get replica() {
      return member.replica as unknown as Replica<State, ReplicaNode>;
    },
    snapshot: async () => void (await world.driver.call(member.replica.node.snapshot())),
  };
}

/** Opens a client that knows all members. */
export function openTestClient<State extends AnyState>(world: World, id: NodeId, state: State): TestClient<State> {
  const { settings, network, timeline, driver } = world;
  const transport = network.transport(id);
  const client = openClient({
    ...pickOptions(settings.options, 'callTimeoutMs maxWatches onError log'),
    transport,
    members: settings.ids,
    state,
    clock: timeline.stateClock,
    random: world.random(`client ${id}`),
  });
  const wrap = (calls: object): Calls<State> =>
    clockDrivingCalls(world, state, (name, args) => (calls as Functions)[name]!(...args));
  const lifetime = new Lifetime('the test client');
  const close = (): Promise<void> => lifetime.close(() => driver.call(client.close().finally(() => transport.close())));
  return {
    id,
    state: wrap(client.state),
    with: (callSettings) => wrap(client.with(callSettings)),
    watch: drivenWatch(world, () => client),
    close,
    [Symbol.asyncDispose]: close,
  };
}
