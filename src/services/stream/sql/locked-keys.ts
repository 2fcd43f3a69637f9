import { Batch, sleep, unlessAborted } from '../../../core/waiting/index.ts';
import type { TableAccess } from '../../../engines/sql/table-access.ts';
import type { Append, StreamInfo } from '../engine.ts';
import { pathsOf } from './append.ts';
import type { StreamSession } from './tables.ts';
import { lockVersions, unlessRowLocked } from './versions.ts';

/** The interval for polling a locked key. */
const POLL_MS = 20;

/**
 * How long an append that must keep its order waits for a locked key. The other appends in its batch are delayed
 * meanwhile.
 */
const ORDERED_WAIT_MS = 800;

/** Finds and waits for keys and ids that open transactions have locked, without taking a partition lock. */
export class LockedKeys {
  readonly #access: TableAccess<StreamSession>;
  /** Serializes the checks, so that all waiting appends share one connection. */
  readonly #checkQueue = new Batch<() => Promise<void>>(1, ([check]) => check!());

  constructor(access: TableAccess<StreamSession>) {
    this.#access = access;
  }

  /**
   * Returns the appends whose keys are locked, by bisection. First waits briefly for appends that must not be
   * overtaken, which are those without `mayBePassed`.
   */
  async findBlocked(stream: StreamInfo, appends: readonly Append[], signal?: AbortSignal): Promise<Set<Append>> {
    const { clock } = this.#access.database;
    const ordered = appends
      .filter(({ mayBePassed }) => mayBePassed !== true)
      .flatMap((append) => pathsOf(stream, append));
    const until = clock.now() + ORDERED_WAIT_MS;
    while (ordered.length > 0 && clock.now() < until && !(await this.#areFree(ordered, signal)))
      await sleep(clock, POLL_MS, signal);
    const blocked = new Set<Append>();
    const search = async (batch: readonly Append[]): Promise<void> => {
      const paths = batch.flatMap((append) => pathsOf(stream, append));
      if (await this.#areFree(paths, signal)) return;
      if (batch.length > 1) {
        await search(batch.slice(0, batch.length >> 1));
        return search(batch.slice(batch.length >> 1));
      }
      blocked.add(batch[0]!);
    };
    await search(appends);
    return blocked;
  }

  /**
   * Polls until no open transaction locks the append's keys or ids.
   * @throws the reason of the signal; the errors of the database
   */
  async untilFree(stream: StreamInfo, append: Append, signal: AbortSignal): Promise<void> {
    for (;;) {
      await sleep(this.#access.database.clock, POLL_MS, signal);
      const { promise, resolve, reject } = Promise.withResolvers<boolean>();
      void this.#checkQueue.add(() => this.#areFree(pathsOf(stream, append), signal).then(resolve, reject));
      if (await unlessAborted(promise, signal)) return;
    }
  }

  async #areFree(paths: readonly string[], signal: AbortSignal | undefined): Promise<boolean> {
    const locking = this.#access.transaction(signal, (session) => lockVersions(session, paths, 'never'));
    return (await unlessRowLocked(locking)) !== undefined;
  }
}
