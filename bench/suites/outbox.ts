import { Outbox, type Query, type SqlDialect } from 'quorate/transaction';
import { availableDialects, startDatabase, type DatabaseHost } from '../../test/services/transaction/databases.ts';
import type { Suite, TimedCase } from '../harness.ts';
import { HandWrittenProtocols } from '../transaction/by-hand.ts';
import { takeTurns, withFloor, type Ratios } from '../transaction/turns.ts';

/*
 * Measures the overhead of an outbox message. A transaction that debits an account and inserts an order is compared
 * with the same transaction plus an outbox message, or plus a hand-written insert. Every commit waits for fsync. Also
 * measures relay throughput to a receiver that responds instantly.
 */

const ACCOUNTS = 64;

class Shop {
  readonly #host: DatabaseHost;
  readonly #database;
  readonly #outbox: Outbox;
  readonly #byHand: HandWrittenProtocols;
  #orders = 0;

  private constructor(host: DatabaseHost) {
    this.#host = host;
    this.#byHand = new HandWrittenProtocols(host);
    this.#database = this.#byHand.database;
    this.#outbox = new Outbox(this.#database);
  }

  static async open(dialect: SqlDialect): Promise<Shop> {
    const shop = new Shop(await startDatabase(dialect, { isDurable: true }));
    await shop.#outbox.createTable();
    await shop.#byHand.createTable();
    await shop.#database.connection(async (query) => {
      await query('CREATE TABLE accounts (id integer PRIMARY KEY, balance integer NOT NULL)');
      await query('CREATE TABLE orders (id integer PRIMARY KEY, account integer NOT NULL)');
      for (let id = 0; id < ACCOUNTS; id++) await query(`INSERT INTO accounts VALUES (${id}, 1000000)`);
    });
    return shop;
  }

  #nextOrder(): { id: number; account: number; statements: string[] } {
    const id = ++this.#orders;
    const account = id % ACCOUNTS;
    const pay = `UPDATE accounts SET balance = balance - 1 WHERE id = ${account}`;
    return { id, account, statements: [pay, `INSERT INTO orders VALUES (${id}, ${account})`] };
  }

  #orderWithMessage(): Promise<void> {
    const { id, account, statements } = this.#nextOrder();
    return this.#database.transaction(async (query: Query) => {
      for (const statement of statements) await query(statement);
      await this.#outbox.add(query, { key: `account-${account}`, body: { id, account } });
    });
  }

  /** @returns the duration of a transaction with a message, relative to one without */
  async compare(seconds: number, concurrency: number, withRelay: boolean): Promise<Ratios> {
    const contenders = {
      local: () => this.#byHand.local(this.#nextOrder().statements),
      floor: () => this.#byHand.outbox(this.#nextOrder().statements),
      ours: () => this.#orderWithMessage(),
    };
    const relay = withRelay ? this.#outbox.relay(() => {}) : null;
    const ratios = await takeTurns(`${this.#host.dialect} outbox`, contenders, seconds, concurrency);
    await relay?.close();
    await this.#database.connection((query) => query('DELETE FROM quorate_outbox'));
    return ratios;
  }

  /** Adds messages, and waits until all are sent. */
  async send(count: number): Promise<void> {
    const relay = this.#outbox.relay(() => {});
    await this.#database.transaction(async (query) => {
      for (let i = 0; i < count; i++) await this.#outbox.add(query, { key: `account-${i % ACCOUNTS}`, body: { i } });
    });
    await relay.idle();
    await relay.close();
  }

  close(): Promise<void> {
    return this.#host.stop();
  }
}

const suite: Suite = async () => {
  const shops = await Promise.all(
    availableDialects.map(async (dialect) => ({ dialect, shop: await Shop.open(dialect) })),
  );
  return shops.flatMap(({ dialect, shop }) => {
    const ratio = (name: string, concurrency: number, withRelay: boolean) =>
      withFloor(`${dialect}: transaction with a message, ${name}`, (seconds) =>
        shop.compare(seconds, concurrency, withRelay),
      );
    const sending: TimedCase = {
      name: `${dialect}: messages added and sent`,
      unit: 'ops/s',
      run: (iterations) => shop.send(iterations),
      close: () => shop.close(),
    };
    return [
      ...ratio('one at a time', 1, false),
      ...ratio('8 at a time', 8, false),
      ...ratio('8 at a time, and sent', 8, true),
      sending,
    ];
  });
};

export default suite;
