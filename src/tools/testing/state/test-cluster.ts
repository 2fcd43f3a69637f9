import type { NodeId } from '../../../core/node-id.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import type { FaultOptions } from './faults.ts';
import type { TestCaller, TestClient, TestMember } from './handles.ts';
import type { Disturbances } from './network.ts';
import type { TestTime } from './test-time.ts';

/**
 * Members of a state on one virtual clock. Made by {@link openTestCluster}. `state` has the calls of a client that
 * reaches all members. A method that gets an unknown id fails with an `InvalidOptionError`.
 */
export interface TestCluster<State extends AnyState = AnyState> extends TestCaller<State>, TestTime, AsyncDisposable {
  /** The ids of the members. */
  readonly ids: readonly NodeId[];
  /**
   * Opens another client.
   *
   * @param definition - the client's state definition. Default: the one that the cluster was opened with
   */
  client<Own extends AnyState = State>(definition?: Own): TestClient<Own>;
  /** Returns the handle of a member, with the functions of the state definition that the member runs now. */
  member<Own extends AnyState = State>(id: NodeId): TestMember<Own>;
  /**
   * Waits until a majority follows one member, and returns its id.
   *
   * @throws QuorateError with code `timeout` after 30 election timeouts
   */
  leader(): Promise<NodeId>;
  /**
   * Waits until each member that reaches a majority has applied all acknowledged commands, so that `local` shows them.
   */
  catchUp(): Promise<void>;
  /**
   * Kills a member as `kill -9` and a power cut would. Writes that are not durable yet are lost: see `maxWriteMs` of
   * `disturb`.
   *
   * @throws QuorateError with code `closed` if the member is not running
   */
  crash(id: NodeId): Promise<void>;
  /**
   * Stops a member gracefully: a leader hands over first.
   * @throws QuorateError with code `closed` if the member is not running
   */
  stop(id: NodeId): Promise<void>;
  /**
   * Restarts a member that is down, from its journal. If the member can reach a majority, waits until the member has
   * caught up and announced its state definition.
   *
   * @param definition - the state definition to run. Default: the one that the member ran last
   * @throws InvalidOptionError if the member is running; also any error from opening the member
   */
  restart<Next extends AnyState = State>(id: NodeId, definition?: Next): Promise<TestMember<Next>>;
  /**
   * Splits the network into groups, in place of an earlier partition: `partition(['a'], ['b', 'c'])`. Members that are
   * not named form one more group. Clients that are not named reach all groups.
   */
  partition(...groups: readonly (readonly NodeId[])[]): void;
  /** Cuts a member or a client off from all members and clients. */
  isolate(id: NodeId): void;
  /** Makes the network and the disks unreliable. Replaces the settings of any earlier call. */
  disturb(disturbances: Disturbances): void;
  /** Undoes `partition`, `isolate` and `disturb`. Members that are down stay down. */
  heal(): void;
  /**
   * Sets the wall clock of a member `ms` milliseconds ahead, or behind if negative; 0 removes the offset. The offset
   * survives restarts.
   */
  setClockOffset(id: NodeId, ms: number): void;
  /**
   * Runs a workload while seeded random faults crash, stop, restart and partition members. Then heals all partitions,
   * restarts the members that are down, and lets all members catch up. Faults strike only while the clock moves: during
   * the workload's calls and its `advance`.
   *
   * @returns what the workload returns
   * @throws the first failure of the workload or of a restart
   */
  withFaults<Value>(workload: () => Value | PromiseLike<Value>, options?: FaultOptions): Promise<Value>;
  /** Ends all members and clients; pending calls reject. Closing twice is harmless. */
  close(): Promise<void>;
}
