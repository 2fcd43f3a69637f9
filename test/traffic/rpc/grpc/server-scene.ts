import * as rpc from '../../../../src/entries/rpc.ts';
import { type GrpcServerOptions } from '../../../../src/entries/rpc/grpc.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { dial, frame, send, serve } from './scene.ts';

export const any = { input: rpc.type<unknown>(), output: rpc.type<unknown>() };
const service = rpc.defineService('s', {
  echo: rpc.method(any),
  run: rpc.method(any),
  sum: rpc.method({ ...any, stream: 'client' }),
  flood: rpc.method({ ...any, stream: 'server' }),
});

type Run = (input: unknown, context: rpc.CallContext) => unknown;

/** Starts a server on a virtual clock and connects to it. Unless `run` is given, the `run` method never responds. */
export async function start(
  options: Partial<GrpcServerOptions> = {},
  run?: Run,
  more: Partial<rpc.RpcServerOptions> = {},
) {
  const [clock, begun] = [new VirtualClock(), Promise.withResolvers<rpc.CallContext>()];
  const seen = { sums: [] as unknown[], flooded: 0, floodEnded: Promise.withResolvers<void>() };
  const handlers = rpc.implement(service, {
    echo: (input) => input,
    run: (input, context) => (begun.resolve(context), run ? run(input, context) : new Promise(() => {})),
    async sum(items, context) {
      begun.resolve(context);
      let sum = 0;
      for await (const item of items) sum += item as number;
      seen.sums.push(sum);
      return sum;
    },
    *flood() {
      try {
        for (; ; seen.flooded++) yield 'x'.repeat(10_000);
      } finally {
        seen.floodEnded.resolve();
      }
    },
  });
  const served = await serve({ services: [handlers], clock, ...more }, options);
  return { ...served, clock, seen, begun: begun.promise, session: await dial(served.grpc.address) };
}

/** Resolves once everything sent earlier has been handled. */
export const roundTrip = (session: Parameters<typeof send>[0]) => send(session, 's/echo', frame(0));
