import { defineService, method, type, type ServiceClient } from 'quorate/rpc';

/** The sellers of a trip's parts. */
export const SELLERS = ['flight', 'hotel', 'car'] as const;

/** The days on which trips begin. */
export const DAYS = ['monday', 'tuesday', 'wednesday', 'thursday', 'friday'] as const;

/** One part of a trip. A seller applies each operation on it only once, even if it is retried. */
export interface Part {
  readonly transaction: string;
  readonly branch: string;
  readonly day: string;
}

/** A seller's inventory for one day. */
export interface Inventory {
  readonly free: number;
  /** Reserved for trips that are not booked yet. */
  readonly held: number;
  readonly sold: number;
}

/** The seller service, called by the agency. */
export const seller = defineService('seller', {
  reserve: method({ input: type<Part>(), idempotent: true, timeoutMs: 1000 }),
  confirm: method({ input: type<Part>(), idempotent: true, timeoutMs: 1000 }),
  cancel: method({ input: type<Part>(), idempotent: true, timeoutMs: 1000 }),
  places: method({ output: type<Readonly<Record<string, Inventory>>>(), idempotent: true }),
  /** Toggles a fault that loses two of every three responses, after applying the operation. */
  loseAnswers: method({ input: type<boolean>(), idempotent: true }),
});

/** A typed client for a seller. */
export type SellerClient = ServiceClient<typeof seller.methods>;

/** A request to book a trip. */
export interface Trip {
  readonly id: string;
  readonly day: string;
}

/** The result of a booking request. */
export interface Booking {
  readonly isBooked: boolean;
}

/** The agency service, called by travellers. */
export const agency = defineService('agency', {
  book: method({ input: type<Trip>(), output: type<Booking>(), idempotent: true, timeoutMs: 2000 }),
});
