import { Buffer } from 'node:buffer';
import type { Connection } from './connection.ts';
import type { AccessList, Stat, Transaction, Watcher } from './load.ts';

/** The data of nodes that hold no value. */
export const EMPTY = Buffer.alloc(0);

/** Passed as the expected version of a znode to skip the version check. */
export const ANY_VERSION = -1;

/** The revision of a node; `0n` for none. */
export const revisionOf = (stat: Stat | null | undefined): bigint => stat?.mzxid.readBigUInt64BE() ?? 0n;

/**
 * The znode requests of one call. A request resolves with `null` if the znodes are not in the state that it expects.
 */
export class ZnodeRequests {
  readonly #connection: Connection;
  readonly #signal: AbortSignal;

  constructor(connection: Connection, signal: AbortSignal) {
    this.#connection = connection;
    this.#signal = signal;
  }

  async stat(path: string, watcher?: Watcher): Promise<Stat | null> {
    const answer = await this.#connection.request<[Stat | null]>(this.#signal, (client, done) =>
      client.exists(path, watcher, done),
    );
    return answer?.[0] ?? null;
  }

  read(path: string, watcher?: Watcher): Promise<[Buffer | undefined, Stat] | null> {
    return this.#connection.request(this.#signal, (client, done) => client.getData(path, watcher, done));
  }

  children(path: string, watcher?: Watcher): Promise<[string[], Stat] | null> {
    return this.#connection.request(this.#signal, (client, done) => client.getChildren(path, watcher, done));
  }

  /**
   * Sets a znode's data, and returns its new stat.
   *
   * @param version - the version that the znode must have, or {@link ANY_VERSION}
   */
  async write(path: string, data: Buffer, version: number): Promise<Stat | null> {
    const answer = await this.#connection.request<[Stat]>(this.#signal, (client, done) =>
      client.setData(path, data, version, done),
    );
    return answer?.[0] ?? null;
  }

  create(path: string, access: AccessList, mode: number): Promise<[string] | null> {
    return this.#connection.request(this.#signal, (client, done) => client.create(path, EMPTY, access, mode, done));
  }

  /** Removes a znode that has the given version (or {@link ANY_VERSION}). Fails if the znode has children. */
  remove(path: string, version: number): Promise<[] | null> {
    return this.#connection.request(this.#signal, (client, done) => client.remove(path, version, done));
  }

  /** Resolves with the revision of the transaction; `0n` if it changes no data. */
  async commit(addOperations: (transaction: Transaction) => void): Promise<bigint | null> {
    const answer = await this.#connection.request<[{ readonly stat?: Stat }[]]>(this.#signal, (client, done) => {
      const transaction = client.transaction();
      addOperations(transaction);
      transaction.commit(done);
    });
    return answer === null ? null : revisionOf(answer[0].find(({ stat }) => stat !== undefined)?.stat);
  }

  /**
   * Returns the missing ancestors of a missing znode, followed by the znode itself. Stops at the first ancestor that
   * exists, since the user may have no permissions above it.
   */
  async missing(path: string): Promise<string[]> {
    const parent = path.slice(0, path.lastIndexOf('/'));
    if (parent === '' || (await this.stat(parent)) !== null) return [path];
    return [...(await this.missing(parent)), path];
  }
}
