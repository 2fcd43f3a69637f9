import type { Clock } from '../../../core/clock.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import { drainBackground } from '../../../core/waiting/work.ts';
import { storedName } from '../records.ts';
import type { AnySaga } from './saga.ts';

/** Runs sagas in this process until it is closed. Returned by `Coordinator.work`. */
export interface SagaWorker extends AsyncDisposable {
  /**
   * Takes no more transactions, and waits up to 8 s for running ones to end or reach a wait. The rest are interrupted
   * and left to other workers; nothing is compensated. Closing twice is harmless.
   */
  close(): Promise<void>;
}

/** A transaction that is running in this process. */
interface Running {
  readonly run: { stop(): void };
  readonly ended: Promise<void>;
}

/** @param withdraw - stops taking the worker's transactions, and returns the running ones */
export function createWorker(clock: Clock, withdraw: () => readonly Running[]): SagaWorker {
  const lifetime = new Lifetime('the worker');
  const close = (): Promise<void> => lifetime.close(() => drainRuns(clock, withdraw()));
  return { close, [Symbol.asyncDispose]: close };
}

function drainRuns(clock: Clock, runs: readonly Running[]): Promise<void> {
  const finish = async (): Promise<void> => void (await Promise.all(runs.map(({ ended }) => ended)));
  const close = (): Promise<void> => {
    for (const { run } of runs) run.stop();
    return finish();
  };
  return drainBackground(clock, undefined, { finish, close });
}

/** A saga that this process works on. */
export interface Registration {
  readonly definition: AnySaga;
}

/** The sagas that a coordinator works on. If several share a name, the newest wins. */
export class Registrations {
  #all: readonly Registration[] = [];
  /**
   * Maps stored names to sagas. A saga appears once for each version up to its own. The map is replaced on each change,
   * so an in-flight store request can keep using the old map.
   */
  byName: ReadonlyMap<string, Registration> = new Map();

  add(added: readonly Registration[]): void {
    this.#set([...this.#all, ...added]);
  }

  remove(removed: readonly Registration[]): void {
    this.#set(this.#all.filter((registration) => !removed.includes(registration)));
  }

  has(registration: Registration): boolean {
    return this.#all.includes(registration);
  }

  #set(all: readonly Registration[]): void {
    this.#all = all;
    this.byName = new Map(
      all.flatMap((registration) => storedNamesOf(registration.definition).map((name) => [name, registration])),
    );
  }
}

function storedNamesOf({ name, options: { version = 1 } }: AnySaga): string[] {
  return Array.from({ length: version }, (_, index) => storedName(name, index + 1));
}
