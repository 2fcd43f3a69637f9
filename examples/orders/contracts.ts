import { defineService, method, type, type ServiceClient } from 'quorate/rpc';
import type { OrderCommand } from './order.js';

/** What each process is started with. */
export interface Settings {
  readonly engine: string;
  /** Where the members of the embedded engine listen. */
  readonly members: Readonly<Record<string, string>>;
  /** A name for this run alone. */
  readonly stream: string;
  /** Those of the projection that it runs. */
  versions: readonly number[];
}

/** What the groups and the projection have made of all events. */
export interface Books {
  /** Of the group billing, in cents. */
  readonly billed: number;
  /** Of the group shipping. */
  readonly parcels: number;
  /** The version of the projection that readers get. */
  readonly version: number | null;
  readonly totals: readonly { readonly customer: string; readonly cents: number; readonly orders: number }[];
}

const quick = { idempotent: true, timeoutMs: 2000 } as const;

export const shop = defineService(
  'shop',
  {
    /** Answers with the position of its event, or with `null` if it is refused. */
    execute: method({
      input: type<{ readonly order: string; readonly id: string; readonly command: OrderCommand }>(),
      output: type<string | null>(),
      ...quick,
    }),
    /** Whether the projection has an order as paid, once it has reached a position. */
    isPaid: method({
      input: type<{ readonly order: string; readonly position: string }>(),
      output: type<boolean>(),
      ...quick,
    }),
    untilReady: method({ input: type<number>(), ...quick }),
    /** Stops a version of the projection in this process. */
    retire: method({ input: type<number>(), ...quick }),
    drop: method({ input: type<number>(), ...quick }),
    /** Answers when all have caught up. */
    books: method({ output: type<Books>(), idempotent: true, timeoutMs: 10_000 }),
    /** Stops all consumers of this process. */
    stop: method({ idempotent: true, timeoutMs: 10_000 }),
    deleteStream: method({ idempotent: true, timeoutMs: 10_000 }),
  },
  { exact: true },
);

export type Shop = ServiceClient<typeof shop.methods>;
