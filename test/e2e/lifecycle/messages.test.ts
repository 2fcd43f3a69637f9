import { DatabaseSync } from 'node:sqlite';
import { expect } from 'vitest';
import {
  Inbox,
  Notifications,
  Outbox,
  sqliteDatabase,
  type Database,
  type Query,
  type Relay,
  type RelayOptions,
} from 'quorate/transaction';
import { connectionReset, intercept } from '../../services/transaction/intercept.ts';
import type { Deployment, World } from './deployment.ts';
import { describeLifecycle } from './scenarios.ts';

/** The second version of the program adds a field. */
type Body = { readonly order: number; readonly currency?: string };

interface Sender {
  add(query: Query, body: Body): Promise<unknown>;
  relay(deliver: (id: string, body: Body) => Promise<void>, options: RelayOptions): Relay;
  clean?(): Promise<unknown>;
}

interface Component {
  readonly table: string;
  /** Orders with the same key must arrive in order. */
  keyOf(order: number): string;
  open(database: Database): Promise<Sender>;
}

const outbox: Component = {
  table: 'quorate_outbox',
  keyOf: (order) => `customer-${order % 5}`,
  async open(database) {
    const messages = new Outbox(database);
    await messages.createTable();
    return {
      add: (query, body) => messages.add(query, { key: this.keyOf(body.order), body }),
      relay: (deliver, options) =>
        messages.relay<Body>(({ id, body }) => deliver(id, body), { ...options, target: 'stock' }),
    };
  },
};

const notifications: Component = {
  table: 'quorate_notifications',
  keyOf: String,
  async open(database) {
    const notices = new Notifications(database);
    await notices.createTable();
    return {
      add: (query, body) => notices.add(query, { to: `https://${body.order % 3}.example`, about: 'orders', body }),
      relay: (deliver, options) => notices.relay<Body>(({ id, body }) => deliver(id, body), options),
      clean: () => notices.clean(0), // ages come from the database's clock, which is not virtual
    };
  },
};

/** Opens a receiving service with an inbox. On some first attempts, the request or the response is lost. */
async function openReceiver({ clock }: World) {
  const inbox = new Inbox(sqliteDatabase(new DatabaseSync(':memory:'), { clock }));
  await inbox.createTable();
  const handled: number[] = [];
  const seen = new Set<string>();
  async function deliver(id: string, { order }: Body): Promise<void> {
    const isFirst = !seen.has(id);
    seen.add(id);
    await new Promise<void>((resolve) => clock.after(200, resolve));
    if (isFirst && order % 11 === 0) throw connectionReset();
    await inbox.run({ consumer: 'stock', id }, () => handled.push(order));
    if (isFirst && order % 7 === 0) throw connectionReset();
  }
  return { handled, deliver };
}

/** Servers share a database. Each takes orders and runs a relay. */
async function deploy(component: Component, world: World): Promise<Deployment> {
  const { clock, scale } = world;
  const sqlite = new DatabaseSync(':memory:');
  const shared = sqliteDatabase(sqlite, { clock });
  const tables = [component.table, `${component.table}_owners`];
  const { handled, deliver } = await openReceiver(world);
  const running = new Map<string, { version: number; database: Database; sender: Sender; relay: Relay }>();
  const crashed = new Set<Database>();
  let committed: number[] = [];
  let orders = 0;
  const byKey = (list: number[]) => [...list].sort((a, b) => component.keyOf(a).localeCompare(component.keyOf(b)));

  async function stop(id: string): Promise<void> {
    const { relay } = running.get(id)!;
    running.delete(id);
    await world.settle(relay.close());
  }

  return {
    async start({ id, version }) {
      let hasOpened = false;
      const isPartitioned = (): boolean => hasOpened && (world.isolated.has(id) || crashed.has(database));
      const database: Database = intercept(
        shared,
        (_, run) => (isPartitioned() ? Promise.reject(connectionReset()) : run()),
        clock,
      );
      const sender = await world.settle(component.open(database));
      hasOpened = true;
      const timers = scale > 1 && { pollMs: 1000 * scale, ttlMs: 10_000 * scale };
      running.set(id, { version, database, sender, relay: sender.relay(deliver, { ...timers, log() {} }) });
    },
    stop,
    crash: (id) => (crashed.add(running.get(id)!.database), stop(id)),
    async discover() {}, // relays find each other in the database
    async work() {
      const order = ++orders;
      const reachable = [...running].filter(([id]) => !world.isolated.has(id));
      const { version, database, sender } = reachable[order % reachable.length]![1];
      await database.transaction((query) => sender.add(query, { order, ...(version > 1 && { currency: 'EUR' }) }));
      committed.push(order);
      if (order % 10 === 0) await sender.clean?.();
    },
    async verify() {
      await world.pass(30_000);
      expect(byKey(handled)).toEqual(byKey(committed));
    },
    verifyBounds() {
      const [messages, leases] = tables.map((table) => sqlite.prepare(`SELECT 1 FROM ${table}`).all().length);
      expect(messages).toBeLessThan(30);
      expect(leases).toBe(16 + running.size);
    },
    async backUp() {
      const last = orders;
      for (const table of tables) sqlite.exec(`CREATE TABLE ${table}_backup AS SELECT * FROM ${table}`);
      return async () => {
        for (const table of tables)
          sqlite.exec(`DELETE FROM ${table}; INSERT INTO ${table} SELECT * FROM ${table}_backup`);
        committed = committed.filter((order) => order <= last || handled.includes(order));
      };
    },
    async [Symbol.asyncDispose]() {
      for (const id of running.keys()) await stop(id);
    },
  };
}

describeLifecycle('Outbox and Inbox', (world) => deploy(outbox, world));
describeLifecycle('Notifications', (world) => deploy(notifications, world));
