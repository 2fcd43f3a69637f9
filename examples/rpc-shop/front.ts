import { once } from 'node:events';
import { createServer } from 'node:http';
import { Cache } from 'quorate/cache';
import { fetchListener } from 'quorate/http/node';
import { CircuitBreaker, Fallback, RateLimiter, TimeLimit, wrap } from 'quorate/resilience';
import { implement, limited, RequestError, rpcClient, type CallContext, type Middleware } from 'quorate/rpc';
import { httpHandler } from 'quorate/rpc/http';
import { front, payment, stock } from './contracts.ts';
import type { Service, ServiceContext } from './protocol.ts';

/** How many orders a customer may place in a second. */
const ORDERS_PER_SECOND = 50;

/** The orders per minute shared by all guests (customers without an account). */
const GUEST_ORDERS_PER_MINUTE = 20;

/**
 * Handles an order: fetches the price, reserves the item and takes payment. If payment is unavailable, the customer
 * pays later.
 */
export function frontService({ start, registry, config, transport, traced }: ServiceContext): Service {
  const clientOf = (service: string) =>
    rpcClient({ transport, servers: registry.endpoints(service), middleware: [traced] });
  const clients = [clientOf('stock'), clientOf('payment')] as const;
  const stocks = clients[0].service(stock);
  const payments = clients[1].service(payment);

  const prices = new Cache({
    load: (item: string, { signal }) => stocks.price(item, { signal }),
    ttlMs: 1000,
    staleWhileRevalidateMs: 10_000,
    staleIfErrorMs: 600_000,
  });
  const paymentPolicy = wrap(
    new Fallback({ use: () => null }),
    new CircuitBreaker({ minCalls: 10, openMs: 500, maxOpenMs: 1000 }),
    new TimeLimit({ timeoutMs: 200 }),
  );
  let orders = 0;

  const implementation = implement(front, {
    async order({ item }, context) {
      if (!config.value.isOpen) throw new RequestError('closed-today', 'the shop is closed');
      const order = `${start.address}/${++orders}`;
      const cents = await prices.fetch(item, { signal: context.signal });
      if (cents === undefined) throw new RequestError('not-found', `there is no ${item}`);
      await stocks.reserve({ order, item }, { within: context });
      const receipt = await paymentPolicy.run((signal) => payments.pay({ order, cents }, { within: context, signal }), {
        signal: context.signal,
      });
      return { order, cents, paid: receipt !== null };
    },
  });

  const key = ({ metadata }: CallContext): string => metadata.customer ?? 'guest';
  const customerLimit = limited(new RateLimiter({ limit: ORDERS_PER_SECOND, windowMs: 1000 }), { key });
  const guestLimit = limited(new RateLimiter({ limit: GUEST_ORDERS_PER_MINUTE, windowMs: 60_000 }));
  const limit: Middleware<CallContext> = (next) => {
    const [customer, guest] = [customerLimit(next), guestLimit(next)];
    return (input, context) => (key(context) === 'guest' ? guest : customer)(input, context);
  };
  // Longer than the clients' idle timeout, so that an order never races with a connection being closed.
  const web = createServer({ keepAliveTimeout: 60_000 });
  return {
    implementation,
    middleware: [limit],
    async start(server) {
      web.on('request', fetchListener(httpHandler(server)));
      const { hostname, port } = new URL(start.web);
      web.listen(Number(port), hostname);
      await once(web, 'listening');
    },
    async close() {
      web.close();
      web.closeAllConnections();
      await Promise.all(clients.map((client) => client.close()));
    },
  };
}
