import * as NodeClusterSocket from '@effect/platform-node/NodeClusterSocket';
import { Effect, Layer, ManagedRuntime, Option, References, Schema } from 'effect';
import { ClusterSchema, Entity, MessageStorage, Runner, RunnerAddress, RunnerStorage } from 'effect/cluster';
import { Rpc } from 'effect/rpc';
import { freePort } from '../ports.ts';
import type { Contender } from './contender.ts';

const say = { payload: { text: Schema.String }, success: Schema.String };
const Echo = Entity.make('Echo', [Rpc.make('sync', say), Rpc.make('async', say)]).annotate(
  ClusterSchema.ClientTracingEnabled,
  false,
);

const quiet = Layer.mergeAll(
  Layer.succeed(References.TracerEnabled, false),
  Layer.succeed(References.MinimumLogLevel, 'Warn'),
);

/**
 * Effect's cluster over its socket transport, with its binary serialization. Messages are not persisted, tracing is
 * off, and both processes keep the list of runners in memory.
 */
export const effect: Contender = {
  async serve() {
    const port = await freePort();
    const shardingConfig = { runnerAddress: Option.some(RunnerAddress.make('127.0.0.1', port)) };
    const entities = Echo.toLayer({
      sync: ({ payload }) => Effect.succeed(payload.text),
      async: ({ payload }) => Effect.promise(async () => payload.text),
    });
    const cluster = NodeClusterSocket.layer({ storage: 'local', shardingConfig });
    await ManagedRuntime.make(entities.pipe(Layer.provide(cluster), Layer.provide(quiet))).runPromise(Effect.void);
    return String(port);
  },
  async connect(port) {
    const runners = Effect.runSync(RunnerStorage.makeMemory);
    const address = RunnerAddress.make('127.0.0.1', Number(port));
    Effect.runSync(runners.register(Runner.make({ address, groups: ['default'], weight: 1 }), true));
    const shardingConfig = { runnerAddress: Option.none() };
    const runtime = ManagedRuntime.make(
      NodeClusterSocket.layer({ clientOnly: true, storage: 'byo', shardingConfig }).pipe(
        Layer.provide([MessageStorage.layerNoop, Layer.succeed(RunnerStorage.RunnerStorage, runners)]),
        Layer.provideMerge(quiet),
      ),
    );
    const clientOf = await runtime.runPromise(Echo.client);
    return (key, method, text) => runtime.runPromise(clientOf(key)[method]({ text }));
  },
};
