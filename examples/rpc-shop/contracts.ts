/** What the services promise each other. Both sides import this file. */
import { defineService, method } from 'quorate/rpc';
import { z } from 'zod';

/** Prices, and what is left of each item. */
export const stock = defineService(
  'stock',
  {
    price: method({ input: z.string(), output: z.number(), idempotent: true }),
    reserve: method({ input: z.object({ order: z.string(), item: z.string() }), output: z.number(), idempotent: true }),
  },
  { exact: true },
);

/** Takes money. The number of the order makes it harmless to ask twice. */
export const payment = defineService(
  'payment',
  {
    pay: method({ input: z.object({ order: z.string(), cents: z.number() }), output: z.string(), idempotent: true }),
  },
  { exact: true },
);

/** What customers call, also by `curl`. */
export const front = defineService(
  'front',
  {
    order: method({
      input: z.object({ customer: z.string(), item: z.string() }),
      output: z.object({ order: z.string(), cents: z.number(), paid: z.boolean() }),
    }),
  },
  { exact: true },
);

/** Settings that all processes follow while they run. */
export const settings = z.object({
  /** How long a payment takes. */
  paymentMs: z.number().min(0).default(5),
  /** Whether payments fail. */
  paymentFails: z.boolean().default(false),
  /** Whether the front sells at all. */
  isOpen: z.boolean().default(true),
});
