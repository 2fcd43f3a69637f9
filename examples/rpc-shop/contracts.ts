/** The service contracts, imported by both clients and servers. */
import { defineService, method } from 'quorate/rpc';
import { z } from 'zod';

/** Prices and inventory. */
export const stock = defineService('stock', {
  price: method({ input: z.string(), output: z.number(), idempotent: true }),
  reserve: method({ input: z.object({ order: z.string(), item: z.string() }), output: z.number(), idempotent: true }),
});

/** Processes payments. The order id makes retries safe. */
export const payment = defineService('payment', {
  pay: method({ input: z.object({ order: z.string(), cents: z.number() }), output: z.string(), idempotent: true }),
});

/** The public API for customers, which also works with `curl`. */
export const front = defineService('front', {
  order: method({
    input: z.object({ customer: z.string(), item: z.string() }),
    output: z.object({ order: z.string(), cents: z.number(), paid: z.boolean() }),
  }),
});

/** Settings that all processes reload at run time. */
export const settings = z.object({
  /** How long a payment takes. */
  paymentMs: z.number().min(0).default(5),
  /** Whether payments fail. */
  paymentFails: z.boolean().default(false),
  /** Whether the front accepts orders. */
  isOpen: z.boolean().default(true),
});
