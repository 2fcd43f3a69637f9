import { isQuorateError } from '../../core/errors.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { RequestError } from '../../host/requests/request.ts';
import type { CallContext } from '../../traffic/rpc/call-context.ts';
import type { CheckedInputOf, Methods, OutputOf, ServiceDefinition } from '../../traffic/rpc/contract.ts';
import { implement, type Handlers, type Implementation } from '../../traffic/rpc/routes.ts';
import { checkLabel } from '../engine-client/strings.ts';
import type { OwnedShard } from './ownership.ts';
import type { Shards } from './shards.ts';

/** The shard and context of a call to a sharded service. */
export interface KeyedCall {
  readonly key: string;
  /**
   * The shard of the key. It is the same object until the shard moves, so you can use it as a `WeakMap` key for the
   * shard's state.
   */
  readonly shard: OwnedShard;
  /** The context of the call, as all handlers of `quorate/rpc` get it. */
  readonly context: CallContext;
}

/** A handler for each method of a service whose calls go to the owner of a key. */
export type KeyedHandlers<M extends Methods> = {
  readonly [Name in keyof M]: (
    input: CheckedInputOf<M[Name]>,
    call: KeyedCall,
  ) => OutputOf<M[Name]> | Promise<OutputOf<M[Name]>>;
};

/** The metadata field that carries a call's key, percent-encoded. */
export const KEY_FIELD = 'shard-key';

/**
 * Like `implement` from `quorate/rpc`, for calls of a {@link shardClient}. A handler runs only in the process that owns
 * its key, and a handover of the shard waits for running handlers. Handlers of one key can run at the same time.
 *
 * @throws InvalidOptionError
 */
export function implementSharded<M extends Methods>(
  shards: Shards,
  service: ServiceDefinition<M>,
  handlers: KeyedHandlers<M>,
): Implementation {
  implement(checkUnary(service), handlers as unknown as Handlers<M>); // checks that no handler is missing
  const wrapHandler = (name: string) => (input: unknown, context: CallContext) => {
    const key = keyOf(context);
    return shards
      .runOwned(key, (shard): unknown => handlers[name]!(input as never, { key, shard, context }))
      .catch(refuseIfNotOwner);
  };
  return {
    service,
    handlers: Object.fromEntries(Object.keys(service.methods).map((name) => [name, wrapHandler(name)])),
  };
}

/** Makes `not-owner` the handler's own refusal, since no work has begun. That of a nested call is already `unknown`. */
function refuseIfNotOwner(error: unknown): never {
  const isRefused = isQuorateError(error, 'not-owner') && error.outcome === 'failed';
  throw isRefused ? new RequestError('not-owner', error.message) : error;
}

/** Reads the shard key from a call's metadata. @throws RequestError with code `invalid-input` */
function keyOf({ metadata }: CallContext): string {
  try {
    return checkLabel('key', decodeURIComponent(metadata[KEY_FIELD] ?? ''));
  } catch {
    throw new RequestError('invalid-input', `the call has no valid key in the metadata ${KEY_FIELD}; use shardClient`);
  }
}

/** Checks that a service has no streaming methods. @throws InvalidOptionError */
export function checkUnary<M extends Methods>(service: ServiceDefinition<M>): ServiceDefinition<M> {
  const { methods } = service;
  for (const [name, { stream }] of Object.entries(methods)) {
    if (stream !== 'none')
      throw new InvalidOptionError(`methods.${name}.stream`, stream, '"none"; for streams, connect to ownerOf(key)');
  }
  return service;
}
