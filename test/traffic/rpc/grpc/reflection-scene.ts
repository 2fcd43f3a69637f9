import { RequestError } from '../../../../src/entries/rpc.ts';
import type { CallContext, Middleware } from '../../../../src/entries/rpc.ts';

/** The services that reflection lists on a server that serves `shop`. */
export const SERVICES = [
  'grpc.health.v1.Health',
  'grpc.reflection.v1.ServerReflection',
  'grpc.reflection.v1alpha.ServerReflection',
  'shop.Stock',
];

/** Refuses calls without a token. */
export const guard: Middleware<CallContext> = (next) => (input, context) => {
  if (context.metadata['authorization'] === 'yes') return next(input, context);
  throw new RequestError('unauthenticated', 'no token');
};
