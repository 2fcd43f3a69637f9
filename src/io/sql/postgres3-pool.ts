import type postgres from 'postgres';
import { Slots } from './slots.ts';

/** A `postgres` client that one caller uses at a time. */
export interface PooledClient {
  readonly sql: postgres.Sql;
  /**
   * Set once the connection has closed. The client must not be used after that: it would silently reconnect and run
   * statements outside the caller's transaction.
   */
  isLost: boolean;
}

/**
 * A pool of clients with one connection each, for version 3 of `postgres`. That version's `reserve()` can hang, and a
 * statement on a reserved connection that has closed crashes the process.
 */
export class Postgres3Pool {
  readonly #open: (onclose: () => void) => postgres.Sql;
  readonly #slots: Slots;
  readonly #clients = new Set<PooledClient>();
  readonly #idle = new Set<PooledClient>();
  #isClosed = false;

  constructor(size: number, open: (onclose: () => void) => postgres.Sql) {
    this.#slots = new Slots(size);
    this.#open = open;
  }

  async acquire(): Promise<PooledClient> {
    // `true` permits the use of all slots, including the slot that is normally reserved for session renewals.
    await this.#slots.acquire(undefined, true);
    const [idle] = this.#idle;
    if (idle !== undefined) {
      this.#idle.delete(idle);
      return idle;
    }
    try {
      if (this.#isClosed) throw new Error('Connection ended: the pool is closed');
      return await this.#connect();
    } catch (error) {
      this.#slots.free();
      throw error;
    }
  }

  release(client: PooledClient, isBroken: boolean): void {
    if (isBroken || client.isLost) void this.#destroy(client);
    else this.#idle.add(client);
    this.#slots.free();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#clients].map((client) => this.#destroy(client)));
  }

  async #connect(): Promise<PooledClient> {
    const client: PooledClient = { sql: this.#open(() => void this.#destroy(client)), isLost: false };
    this.#clients.add(client);
    try {
      await client.sql.unsafe('SELECT 1'); // the client connects on first use
      return client;
    } catch (error) {
      await this.#destroy(client);
      throw error;
    }
  }

  async #destroy(client: PooledClient): Promise<void> {
    client.isLost = true;
    this.#idle.delete(client);
    if (this.#clients.delete(client)) await client.sql.end({ timeout: 0 });
  }
}
