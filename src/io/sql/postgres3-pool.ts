import type postgres from 'postgres';
import { Slots } from './slots.js';

/** A `postgres` client that one caller uses at a time. */
export interface HeldClient {
  readonly sql: postgres.Sql;
  /** Set once its connection has closed. The client would reconnect, outside of the caller's transaction. */
  isLost: boolean;
}

/**
 * A pool of clients with one connection each, for version 3 of `postgres`. That version's `reserve()` can hang, and a
 * statement on a reserved connection that has closed crashes the process.
 */
export class Postgres3Pool {
  readonly #open: (onclose: () => void) => postgres.Sql;
  readonly #slots: Slots;
  readonly #all = new Set<HeldClient>();
  readonly #idle = new Set<HeldClient>();
  #isClosed = false;

  constructor(size: number, open: (onclose: () => void) => postgres.Sql) {
    this.#slots = new Slots(size);
    this.#open = open;
  }

  async take(): Promise<HeldClient> {
    await this.#slots.take(undefined, true);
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

  release(client: HeldClient, isBroken: boolean): void {
    if (isBroken || client.isLost) void this.#end(client);
    else this.#idle.add(client);
    this.#slots.free();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#all].map((client) => this.#end(client)));
  }

  async #connect(): Promise<HeldClient> {
    const client: HeldClient = { sql: this.#open(() => void this.#end(client)), isLost: false };
    this.#all.add(client);
    try {
      await client.sql.unsafe('SELECT 1'); // the client connects on first use
      return client;
    } catch (error) {
      await this.#end(client);
      throw error;
    }
  }

  async #end(client: HeldClient): Promise<void> {
    client.isLost = true;
    this.#idle.delete(client);
    if (this.#all.delete(client)) await client.sql.end({ timeout: 0 });
  }
}
