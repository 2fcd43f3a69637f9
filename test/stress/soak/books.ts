import type { Contents } from './history.ts';

/** The number of items per restock: low enough that the shop sometimes sells out. */
export const DELIVERY = 5;

/** A record in the stream of sales. */
export interface Sale {
  readonly order: string;
  readonly user: string;
}

/** The shop's orders as recorded by the state, the stream, the bank and the mail server. */
export interface Books {
  readonly stock: number;
  readonly sold: number;
  readonly sales: readonly Sale[];
  /** Charges with the same idempotency key count as one. */
  readonly charges: readonly { readonly key: string; readonly order: string }[];
  /** The order ids that were mailed. Duplicates are allowed. */
  readonly mails: readonly string[];
}

/**
 * Converts the books to one key per buyer. Each inconsistency also becomes a key, which the checker reports because no
 * call added it.
 */
export function contentsOfBooks({ stock, sold, sales, charges, mails }: Books): Contents {
  const lists = [
    sales.map(({ order }) => order),
    new Map(charges.map(({ key, order }) => [key, order])).values(),
    new Set(mails),
  ];
  const counts = new Map<string, number[]>();
  for (const [at, orders] of lists.entries()) {
    for (const order of orders) {
      if (!counts.has(order)) counts.set(order, [0, 0, 0]);
      counts.get(order)![at]!++;
    }
  }
  const keys = sales.map(({ user }) => user);
  for (const [order, found] of counts)
    if (found.some((count) => count !== 1)) keys.push(`${order} with ${found.join(', ')} records, charges and mails`);
  if (sold !== sales.length) keys.push(`${sold} reservations for ${sales.length} records`);
  return { ...Object.fromEntries(keys.map((key) => [key, 'added'])), deliveries: `${(stock + sold) / DELIVERY}` };
}
