/** A notification relay with simulated hosts, in virtual time. */
import { DatabaseSync } from 'node:sqlite';
import { Notifications, sqliteDatabase } from 'quorate/transaction';
import { Traffic, type SimulatedServer } from '../traffic/harness.ts';

/** The default concurrency of a relay. */
export const SLOTS = 16;

export class Webhooks {
  readonly traffic = new Traffic();
  readonly #database = sqliteDatabase(new DatabaseSync(':memory:'), { clock: this.traffic.clock });
  readonly notifications = new Notifications(this.#database);
  readonly hosts: readonly SimulatedServer[];
  /** The host of each notification that was received. */
  readonly received: number[] = [];
  reports = 0;

  constructor(latencies: readonly number[]) {
    this.hosts = latencies.map((latencyMs) => this.traffic.server({ latencyMs, jitter: 0.1 }));
  }

  async start(timeoutMs = 30_000): Promise<this> {
    await this.notifications.createTable();
    this.notifications.relay<number>(
      ({ body: host }, { signal }) => this.hosts[host]!.call(signal).then(() => this.received.push(host)),
      { timeoutMs, onError: () => this.reports++ },
    );
    return this;
  }

  add(host: number, count = 1): Promise<void> {
    return this.#database.transaction(async (query) => {
      for (let n = 0; n < count; n++)
        await this.notifications.add(query, { to: `https://host${host}.example/${n}`, about: 'order', body: host });
    });
  }

  receivedBy(host: number): number {
    return this.received.filter((other) => other === host).length;
  }
}
