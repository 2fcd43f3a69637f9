import { defineService, method, type, type ServiceClient } from 'quorate/rpc';

/** Who sells the parts of a trip. */
export const SELLERS = ['flight', 'hotel', 'car'] as const;

/** The days on which trips begin. */
export const DAYS = ['monday', 'tuesday', 'wednesday', 'thursday', 'friday'] as const;

/** A part of a trip: a seller does it once, however often it is asked. */
export interface Part {
  readonly transaction: string;
  readonly branch: string;
  readonly day: string;
}

/** The places of a day. */
export interface Places {
  readonly free: number;
  /** Reserved for trips that are not booked yet. */
  readonly held: number;
  readonly sold: number;
}

/** What sellers do for the agency. */
export const seller = defineService(
  'seller',
  {
    reserve: method({ input: type<Part>(), idempotent: true, timeoutMs: 1000 }),
    confirm: method({ input: type<Part>(), idempotent: true, timeoutMs: 1000 }),
    cancel: method({ input: type<Part>(), idempotent: true, timeoutMs: 1000 }),
    places: method({ output: type<Readonly<Record<string, Places>>>(), idempotent: true }),
    /** Does its work from now on, and then answers only one call in three. */
    loseAnswers: method({ input: type<boolean>(), idempotent: true }),
  },
  { exact: true },
);

/** The functions of a seller, for its clients. */
export type SellerClient = ServiceClient<typeof seller.methods>;

/** A trip that someone wants. */
export interface Trip {
  readonly id: string;
  readonly day: string;
}

/** How an order ended. */
export interface Booking {
  readonly isBooked: boolean;
}

/** What the agency does for travellers. */
export const agency = defineService(
  'agency',
  {
    book: method({ input: type<Trip>(), output: type<Booking>(), idempotent: true, timeoutMs: 2000 }),
  },
  { exact: true },
);
