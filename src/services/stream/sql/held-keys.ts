import { Batch, deferred, pause, unlessAborted } from '../../../base/waiting/index.js';
import type { Access } from '../../../io/sql/access.js';
import type { Append, StreamInfo } from '../engine.js';
import { pathsOf } from './append.js';
import type { Session } from './tables.js';
import { lockVersions, unlessHeld } from './versions.js';

/** The interval for polling a locked key. */
const CHECK_MS = 20;

/** How long an append that must not be overtaken may block its request. */
const IN_PLACE_MS = 800;

/** Finds and waits for keys and ids that open transactions have locked, without taking a partition lock. */
export class HeldKeys {
  readonly #access: Access<Session>;
  /** Serializes the checks, so that all waiting appends share one connection. */
  readonly #checks = new Batch<() => Promise<void>>(1, ([check]) => check!());

  constructor(access: Access<Session>) {
    this.#access = access;
  }

  /**
   * Returns the appends whose keys are locked, by bisection. First waits briefly for appends that must not be
   * overtaken.
   */
  async among(stream: StreamInfo, appends: readonly Append[], signal?: AbortSignal): Promise<Set<Append>> {
    const { clock } = this.#access.database;
    const ordered = appends.filter(({ mayBePassed }) => mayBePassed !== true).flatMap((one) => pathsOf(stream, one));
    const until = clock.now() + IN_PLACE_MS;
    while (ordered.length > 0 && clock.now() < until && !(await this.#areFree(ordered, signal)))
      await pause(clock, CHECK_MS, signal);
    const held = new Set<Append>();
    const search = async (some: readonly Append[]): Promise<void> => {
      const paths = some.flatMap((append) => pathsOf(stream, append));
      if (await this.#areFree(paths, signal)) return;
      if (some.length > 1) {
        await search(some.slice(0, some.length >> 1));
        return search(some.slice(some.length >> 1));
      }
      held.add(some[0]!);
    };
    await search(appends);
    return held;
  }

  /** @throws the reason of the signal; the errors of the database */
  async untilFree(stream: StreamInfo, append: Append, signal: AbortSignal): Promise<void> {
    for (;;) {
      await pause(this.#access.database.clock, CHECK_MS, signal);
      const { promise, resolve, reject } = deferred<boolean>();
      void this.#checks.add(() => this.#areFree(pathsOf(stream, append), signal).then(resolve, reject));
      if (await unlessAborted(promise, signal)) return;
    }
  }

  async #areFree(paths: readonly string[], signal: AbortSignal | undefined): Promise<boolean> {
    const locking = this.#access.transaction(signal, (session) => lockVersions(session, paths, 'never'));
    return (await unlessHeld(locking)) !== undefined;
  }
}
