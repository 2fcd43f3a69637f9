/** The domain model of an order. It knows nothing about streams, servers or retries. */
import { FinalError, upcasting } from 'quorate/stream';

export type OrderCommand =
  | { readonly type: 'place'; readonly customer: string; readonly cents: number }
  | { readonly type: 'pay' }
  | { readonly type: 'cancel' };

export type OrderEvent =
  | { readonly type: 'placed'; readonly customer: string; readonly cents: number }
  | { readonly type: 'paid'; readonly customer: string; readonly cents: number }
  | { readonly type: 'cancelled' };

export type Order =
  | { readonly status: 'new' | 'paid' | 'cancelled' }
  | { readonly status: 'open'; readonly customer: string; readonly cents: number };

/** No event needs upcasting yet. An event from a newer release causes an error instead of being misread. */
export const schema = upcasting<OrderEvent>({ placed: [], paid: [], cancelled: [] });

export function initial(): Order {
  return { status: 'new' };
}

export function decide(command: OrderCommand, order: Order): OrderEvent {
  if (command.type === 'place' && order.status === 'new')
    return { type: 'placed', customer: command.customer, cents: command.cents };
  if (command.type === 'pay' && order.status === 'open')
    return { type: 'paid', customer: order.customer, cents: order.cents };
  if (command.type === 'cancel' && order.status === 'open') return { type: 'cancelled' };
  throw new FinalError(`cannot ${command.type} an order that is ${order.status}`);
}

export function evolve(_: Order, event: OrderEvent): Order {
  if (event.type !== 'placed') return { status: event.type };
  return { status: 'open', customer: event.customer, cents: event.cents };
}
