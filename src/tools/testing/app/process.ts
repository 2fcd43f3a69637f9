/**
 * A simulated process of a test app, which can crash or freeze. All such processes run in one real process, and share a
 * simulated environment, the `world`.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Cancel, Clock } from '../../../core/clock.ts';
import { evictOldest } from '../../../core/collections/evict.ts';
import type { NodeId } from '../../../core/node-id.ts';
import type { Channel, Transport } from '../../../core/transport.ts';
import type { SimulatedClock } from '../../../core/waiting/simulated.ts';
import { UNSKIPPED_MS } from './recovery.ts';
import type { AppWorld } from './world.ts';

/** Tracks which simulated process the running code belongs to. */
export const processes = new AsyncLocalStorage<SimulatedProcess>();

/**
 * A job or saga that is due within this time counts as pending work, even if no fault has delayed it. Later work is
 * delayed on purpose, and the test decides whether to wait for it.
 */
const SOON_MS = 60_000;

/** The maximum number of leases that a process tracks. Beyond it, the oldest are forgotten. */
const MAX_LEASES = 10_000;

/**
 * One incarnation of a program. All its timers, messages and disk operations complete through {@link call}. A crash
 * therefore drops all further callbacks, and a freeze delays them.
 */
export class SimulatedProcess {
  readonly id: NodeId;
  readonly world: AppWorld;
  readonly random: () => number;
  /** The clock behind the global timers and `Date`. */
  readonly clock: Clock;
  /**
   * The clock for the library's components, which excludes the time that the simulation skips. Its field `withLeaps` is
   * a clock that includes that time.
   */
  readonly appClock: SimulatedClock;
  #isAlive = true;
  #freezes = 0;
  /** The time that was skipped while the process was frozen. It counts on `appClock`, so that leases expire there too. */
  #frozenSkipMs = 0;
  /** The takeover time of each lease, by the function that tells whether it is held. */
  readonly #leases = new Map<() => boolean, number>();
  readonly #skipListeners: ((advance: (expiresAt: number) => number) => void)[] = [];
  readonly #queuedCallbacks: (() => void)[] = [];

  /** @param offsetMs - returns how far the wall clock of this process is ahead of the simulation's */
  constructor(id: NodeId, world: AppWorld, random: () => number, offsetMs = (): number => 0) {
    const { programClock: clock, appClock } = world.timeline;
    const wall = (): number => clock.wall() + offsetMs();
    this.id = id;
    this.world = world;
    this.random = random;
    world.liveProcesses.add(this);
    this.clock = { ...clock, wall, after: (ms, callback) => this.#after(clock, ms, callback) };
    this.appClock = {
      ...appClock,
      wall,
      now: () => {
        world.recordUse(this);
        return appClock.now() + this.#frozenSkipMs;
      },
      after: (ms, callback) => this.#after(appClock, ms, callback),
      withLeaps: this.clock,
      hold: () => world.hold(),
      observe: (activity, work) => {
        if (world.database) world.timeline.recordWork(); // otherwise, disk writes mark the simulation as busy
        return world.faultPoints.run(this, activity, work);
      },
      observeWrite: (name, send) =>
        world.faultPoints.engineWrite(this, name.includes('.') ? name : `the command ${name}`, send),
      observeLease: (takeoverMs, isHeld) => void evictOldest(this.#leases.set(isHeld, takeoverMs), MAX_LEASES),
      observeRetry: (source, delayMs, error) => world.recovery.expectRetry(this, source, delayMs, error),
      observeOrigin: (code) => world.faultPoints.recordOrigin(code),
      onLeaseSkip: (listener) => void this.#skipListeners.push(listener),
      expectWork(dueInMs, pollMs) {
        // A worker always expects the lease of a running job to expire soon. If that job waits for a long lock, nothing
        // would be skipped. Other work that is due so soon follows recent work, which prevents skips anyway.
        const mayBeRunningJob = dueInMs <= UNSKIPPED_MS && world.recovery.expiresLeases && world.faultPoints.isBusy;
        if (!mayBeRunningJob) appClock.expectWork!(dueInMs, pollMs);
        if (dueInMs <= SOON_MS) world.expectWork(dueInMs + 1000);
      },
    };
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  get isFrozen(): boolean {
    return this.#freezes > 0;
  }

  /** For each lease that the process holds, how long others may need to take it over. */
  get takeoverTimes(): number[] {
    return [...new Set([...this.#leases].flatMap(([isHeld, ms]) => (isHeld() ? [ms] : [])))];
  }

  /** Called when the simulation has skipped idle time. */
  onSkip(ms: number): void {
    if (!this.world.recovery.expiresLeases) return;
    if (this.isFrozen) return void (this.#frozenSkipMs += ms);
    this.call(() => {
      const earliest = this.appClock.now() + UNSKIPPED_MS;
      for (const listener of this.#skipListeners) listener((at) => Math.min(at, Math.max(at - ms, earliest)));
    });
  }

  /** Runs `work` immediately, in the async context of this process. */
  enter<Result>(work: () => Result): Result {
    return processes.run(this, work);
  }

  /** Runs a callback, or queues it while the process is frozen. An uncaught error fails the test. */
  call(callback: () => void): void {
    if (this.isFrozen || this.#queuedCallbacks.length > 0) this.#queuedCallbacks.push(callback);
    else this.#callNow(callback);
  }

  kill(): void {
    this.#isAlive = false;
    this.world.liveProcesses.delete(this);
    this.world.recovery.expectTakeover(this);
    this.world.database?.rollBack(this);
  }

  /** Holds back all callbacks until the returned function is called. */
  freeze(): () => void {
    this.#freezes++;
    return () => {
      this.#freezes--;
      this.#drainQueue();
    };
  }

  /**
   * Wraps simulated storage (a journal or files), so that its results are delivered through {@link call}. After a
   * crash, new calls do nothing, and no call ever settles.
   */
  wrapDevice<Device extends object>(device: Device): Device {
    const forward = (method: () => unknown, args: unknown[]): unknown => {
      if (!this.#isAlive) return new Promise(() => {});
      const result: unknown = Reflect.apply(method, device, args);
      if (!(result instanceof Promise)) return result;
      return result.finally(() => new Promise<void>((resolve) => this.call(resolve)));
    };
    return new Proxy(device, {
      get(_, name) {
        const value: unknown = Reflect.get(device, name);
        return typeof value === 'function' ? (...args: unknown[]) => forward(value as () => unknown, args) : value;
      },
    });
  }

  /** Opens a transport on the simulated network. */
  transport(id: NodeId): Transport {
    const transport = this.world.network.transport(id);
    return { ...transport, channel: (name, options) => this.#channel(id, transport.channel(name, options)) };
  }

  #channel(id: NodeId, channel: Channel): Channel {
    return {
      ...channel,
      listen: (listener) => {
        let isListening = true;
        const stop = channel.listen({
          message: (from, message) => {
            this.world.history.addMessage(`${from} ${id} ${channel.name}`, message);
            this.call(() => isListening && listener.message(from, message));
          },
          peer: (peer, isUp) => this.call(() => isListening && listener.peer?.(peer, isUp)),
        });
        return () => {
          isListening = false;
          stop();
        };
      },
    };
  }

  #after(clock: Clock, ms: number, callback: () => void): Cancel {
    let isSet = true;
    const cancel = clock.after(ms, () => this.call(() => isSet && callback()));
    return () => {
      isSet = false;
      cancel();
    };
  }

  /** Runs the queued callbacks, one per tick, so that promises settle between them. */
  #drainQueue(): void {
    if (this.isFrozen || this.#queuedCallbacks.length === 0) return;
    this.#callNow(this.#queuedCallbacks.shift()!);
    this.world.timeline.clock.after(0, () => this.#drainQueue());
  }

  #callNow(callback: () => void): void {
    try {
      if (this.#isAlive) this.enter(callback);
    } catch (error) {
      this.world.fail(this.id, error);
    }
  }
}
