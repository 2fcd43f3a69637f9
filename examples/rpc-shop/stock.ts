import { implement, RequestError } from 'quorate/rpc';
import { stock } from './contracts.ts';
import type { Service } from './protocol.ts';

const PRICES: Readonly<Record<string, number>> = { book: 1250, lamp: 4900, chair: 9900 };

/** Looks up prices and reserves items. */
export function stockService(): Service {
  const left = new Map(Object.keys(PRICES).map((item) => [item, 1_000_000]));
  const priceOf = (item: string): number => {
    const price = PRICES[item];
    if (price === undefined) throw new RequestError('not-found', `there is no ${item}`);
    return price;
  };
  return {
    implementation: implement(stock, {
      price: priceOf,
      reserve: ({ item }) => {
        priceOf(item);
        left.set(item, left.get(item)! - 1);
        return left.get(item)!;
      },
    }),
  };
}
