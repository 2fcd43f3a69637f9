import type { NodeId } from '../../../core/node-id.ts';
import type { Transport } from '../../../core/transport.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import type { RunningApp, AppSettings } from '../../../services/app/app.ts';
import type { MemberSettings } from '../../../services/app/embedded/member.ts';
import type { FaultOptions } from '../state/faults.ts';
import type { Disturbances } from '../state/network.ts';
import type { TestClusterOptions } from '../state/options.ts';
import type { TestCluster } from '../state/test-cluster.ts';
import type { TestTime } from '../state/test-time.ts';

/** A member or a client on the simulated network. */
export interface TestHost {
  readonly id: NodeId;
  /** A transport for custom messages, such as RPC. It has the same faults as the app. */
  readonly transport: Transport;
}

/** Options of {@link openTestApp}. Those of a member, such as `snapshotEveryEntries`, are passed to each member. */
export interface TestAppOptions<State extends AnyState = AnyState>
  extends
    Omit<TestClusterOptions, 'openNode'>,
    Pick<AppSettings, 'coordinator'>,
    Omit<MemberSettings, 'onWarning' | 'revertTo'> {
  /** What `defineState` returned. @defaultValue none */
  readonly state?: State;
  /** How often idle workers and consumers look for work, in milliseconds. @defaultValue that of `openApp` */
  readonly pollMs?: number;
}

/** Options of `withFaults` of a {@link TestApp}. */
export interface AppFaultOptions extends Pick<FaultOptions, 'definitionFor'> {
  /** How unreliable the network and the disks are. @defaultValue `{ maxDelayMs: 10, maxWriteMs: 10 }` */
  readonly disturbances?: Disturbances;
  /**
   * How long the workload may take in virtual milliseconds, apart from its calls of `advance`, and from waiting for
   * a long lease or backoff after a fault. @defaultValue 30 minutes
   */
  readonly timeoutMs?: number;
  /**
   * Whether a freeze outlasts the process's leases, and `withFaults` waits for the takeovers and retries that a fault
   * causes. Delayed jobs and schedules run meanwhile. With `false`, a freeze lasts 25 s, and later work may
   * be unfinished: use that only in a scenario which expects that a delayed job has not run yet.
   *
   * @defaultValue true
   */
  readonly waitForRecovery?: boolean;
}

/** An application in several simulated processes. Made by {@link openTestApp}. */
export interface TestApp<State extends AnyState = AnyState, Result = unknown>
  extends
    TestTime,
    AsyncDisposable,
    Pick<TestCluster, 'ids' | 'leader' | 'partition' | 'isolate' | 'disturb' | 'heal' | 'setClockOffset'> {
  /** The seed, a hash of all messages and their times, and the last 1,000 events. Equal runs have equal traces. */
  readonly trace: string;
  /** Opens an app that is a client of the members. It never crashes, runs no sagas, and closes with the test. */
  client(): RunningApp<State> & TestHost;
  /**
   * Runs `work` in the process of a member, as if a request had arrived there.
   *
   * @param work - gets the member's app, and the result of its `main` or `start`
   * @throws QuorateError with code `closed` if the member is down, or ends before `work` does
   */
  runOn<Value>(
    id: NodeId,
    work: (app: RunningApp<State>, started: Result) => Value | PromiseLike<Value>,
  ): Promise<Value>;
  /** Kills a process as a power cut would: no `finally` block runs, and writes that are not durable are lost. */
  crash(id: NodeId): Promise<void>;
  /** Stops a process gracefully, after `app.close()`, as a deploy would. */
  stop(id: NodeId): Promise<void>;
  /**
   * Starts a process that is down, on its old disk. If it reaches a majority, waits until its program has started.
   *
   * @param state - the next release of the state. Default: the one that it ran last
   */
  restart(id: NodeId, state?: AnyState): Promise<void>;
  /** Pauses a process for `ms` milliseconds, as a long garbage collection would. Resolves when it runs again. */
  freeze(id: NodeId, ms: number): Promise<void>;
  /**
   * Runs a workload while seeded faults crash, stop, freeze and partition members. Crashes and freezes also strike
   * inside handlers, steps and locks, and continue after the workload until the app is idle, for at most two minutes.
   * Then it repairs the cluster. Within {@link exploreFaults}, it causes only the one fault of that run. See also the
   * option `waitForRecovery`.
   *
   * The app is idle when nothing has run for 10 s, and no job or saga is due within a minute.
   *
   * @throws the first failure of the workload or of a process, with the seed and the last 30 events in its message
   */
  withFaults<Value>(workload: () => Value | PromiseLike<Value>, options?: AppFaultOptions): Promise<Value>;
  /**
   * Ends all processes, and restores the real timers, clocks and randomness. Closing twice is harmless.
   *
   * @throws a failure of a process that no other call has thrown
   */
  close(): Promise<void>;
}
