import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Settings, type CoordinationStore } from 'quorate/coordination';
import { connectStore } from 'quorate/coordination/node';
import { freeAddresses } from '../helpers/free-addresses.ts';
import { ServiceProcess } from './processes.ts';
import type { ReportedSpan, Start } from './protocol.ts';

/** All processes of the shop: the store, two instances each of stock and payment, and the front. */
export class Shop implements AsyncDisposable {
  /** The URL at which customers order. */
  readonly web: string;
  readonly store: ServiceProcess;
  readonly stock: readonly [ServiceProcess, ServiceProcess];
  readonly payment: readonly [ServiceProcess, ServiceProcess];
  readonly front: ServiceProcess;
  readonly #settings: Settings<object>;
  readonly #coordination: CoordinationStore;
  readonly #directory: string;

  private constructor(
    [store, web, ...addresses]: readonly string[],
    coordination: CoordinationStore,
    onSpan: (span: ReportedSpan) => void,
  ) {
    this.#coordination = coordination;
    this.#settings = new Settings(coordination, 'shop', { initial: {} });
    this.#directory = mkdtempSync(join(tmpdir(), 'quorate-shop-'));
    this.web = `http://${web!}`;
    const all = { web: this.web, store: store!, directory: this.#directory };
    const processOf = (name: Start['name']): ServiceProcess =>
      new ServiceProcess({ name, address: name === 'store' ? store! : addresses.pop()!, ...all }, onSpan);
    this.store = processOf('store');
    this.stock = [processOf('stock'), processOf('stock')];
    this.payment = [processOf('payment'), processOf('payment')];
    this.front = processOf('front');
  }

  /** Prepares a shop; `start` starts its processes. */
  static async open(onSpan: (span: ReportedSpan) => void): Promise<Shop> {
    const addresses = await freeAddresses(7);
    return new Shop(addresses, await connectStore({ members: { store: addresses[0]! } }), onSpan);
  }

  async start(): Promise<void> {
    await this.store.start();
    await Promise.all([...this.stock, ...this.payment, this.front].map((service) => service.start()));
  }

  /** Changes settings in all processes, while they run. */
  async set(values: object): Promise<void> {
    const { value } = await this.#settings.get();
    await this.#settings.set({ ...value, ...values });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const all = [this.front, ...this.stock, ...this.payment, this.store];
    await Promise.all(all.map((service) => service.stop('SIGKILL')));
    await this.#coordination.close();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
