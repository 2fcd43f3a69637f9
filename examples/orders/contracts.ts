import { defineService, method, type, type ServiceClient } from 'quorate/rpc';
import type { OrderCommand } from './order.ts';

/** The startup settings of each process. */
export interface Settings {
  readonly engine: string;
  /** Where the members of the embedded engine listen. */
  readonly members: Readonly<Record<string, string>>;
  /** The stream name, unique to this run. */
  readonly stream: string;
  /** The projection versions that the process runs. */
  versions: readonly number[];
}

/** The totals that the consumer groups and the projection have derived from the events. */
export interface Books {
  /** The amount invoiced by the `billing` group, in cents. */
  readonly billed: number;
  /** The number of parcels sent by the `shipping` group. */
  readonly parcels: number;
  /** The version of the projection that readers get. */
  readonly version: number | null;
  readonly totals: readonly { readonly customer: string; readonly cents: number; readonly orders: number }[];
}

const quick = { idempotent: true, timeoutMs: 2000 } as const;

export const shop = defineService('shop', {
  /** Executes a command. Returns the position of its event, or `null` if the command is rejected. */
  execute: method({
    input: type<{ readonly order: string; readonly id: string; readonly command: OrderCommand }>(),
    output: type<string | null>(),
    ...quick,
  }),
  /** Waits for the projection to reach `position`, then returns whether the order is paid. */
  isPaid: method({
    input: type<{ readonly order: string; readonly position: string }>(),
    output: type<boolean>(),
    ...quick,
  }),
  untilReady: method({ input: type<number>(), ...quick }),
  /** Stops a version of the projection in this process. */
  retire: method({ input: type<number>(), ...quick }),
  drop: method({ input: type<number>(), ...quick }),
  /** Returns the totals once all consumers have caught up. */
  books: method({ output: type<Books>(), idempotent: true, timeoutMs: 10_000 }),
  /** Stops all consumers of this process. */
  stop: method({ idempotent: true, timeoutMs: 10_000 }),
  deleteStream: method({ idempotent: true, timeoutMs: 10_000 }),
});

export type Shop = ServiceClient<typeof shop.methods>;
