import { DEDUPE_WINDOW_MS } from '../../../src/services/stream/engine.js';
import type { Contents } from './history.js';

/** The items of one delivery: so few that the shop is sometimes sold out. */
export const DELIVERY = 5;

/** A record in the stream of sales. */
export interface Sale {
  readonly order: string;
  readonly user: string;
}

/** What the state, the stream, the bank and the mail server know of the shop's orders. */
export interface Books {
  readonly stock: number;
  readonly sold: number;
  readonly sales: readonly Sale[];
  /** A repeated key is one charge. */
  readonly charges: readonly { readonly key: string; readonly order: string }[];
  /** A mail may be repeated. */
  readonly mails: readonly string[];
}

/** Drops a repeat that was published after the stream's deduplication window. An earlier repeat stays, as an anomaly. */
export async function readSales(records: AsyncIterable<{ data: Sale; time: number }>): Promise<Sale[]> {
  const sales: Sale[] = [];
  const publishedAt = new Map<string, number>();
  for await (const { data, time } of records) {
    if (time - (publishedAt.get(data.order) ?? time) < DEDUPE_WINDOW_MS) sales.push(data);
    publishedAt.set(data.order, time);
  }
  return sales;
}

/** Has a key for each buyer. Each disagreement becomes a key too, which the check reports since no call added it. */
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
