import { meaningOf } from '../../core/error-meaning.ts';
import { InvalidOptionError, isQuorateError, TimeoutError } from '../../core/errors.ts';
import { asRefusal } from '../../core/interruption.ts';
import { checkLiveList, checkNumber, checkOptionKeys } from '../../core/options.ts';
import { withUnknownOutcome } from '../../core/outcome.ts';
import type { Transport } from '../../core/transport.ts';
import { backOffMs, withAnySignal, Lifetime } from '../../core/waiting/index.ts';
import type { CheckedOutputOf, InputOf, Methods, ServiceDefinition } from '../../traffic/rpc/contract.ts';
import { markCallError } from '../../traffic/rpc/errors.ts';
import type { Middleware } from '../../traffic/rpc/middleware.ts';
import type { CallOptions, OutgoingCall } from '../../traffic/rpc/outgoing-call.ts';
import { serviceClient, type ClientSettings } from '../../traffic/rpc/service-client.ts';
import { OWNER_BACKOFF, OwnerRequests } from './owner-requests.ts';
import { checkUnary, KEY_FIELD } from './service.ts';
import type { Shards } from './shards.ts';

/** Options of {@link shardClient}. */
export interface ShardClientOptions {
  /** The transport that reaches the owners, each by its `id` and `address`. It stays open when the client closes. */
  readonly transport: Transport;
  /** Middleware that wraps each call, including all its attempts. The first one is outermost. @defaultValue none */
  readonly middleware?: Iterable<Middleware<OutgoingCall>>;
  /**
   * How long a call may take, in milliseconds, including the wait for an owner. The options of a call, or the
   * definition of a method, can override this limit.
   *
   * @defaultValue 30000: twice the default of `ttlMs`, so that a call outlasts the crash of an owner
   */
  readonly timeoutMs?: number;
}

/**
 * A client of a sharded service. It has a function for each method, whose first argument is the key:
 * `await rooms.say('lobby', 'hello')`.
 */
export type KeyedClient<M extends Methods> = {
  readonly [Name in keyof M]: (
    key: string,
    input: InputOf<M[Name]>,
    options?: Omit<CallOptions, 'key'>,
  ) => Promise<CheckedOutputOf<M[Name]>>;
};

/** The maximum number of attempts of an idempotent call that may have reached a handler. */
const MAX_ATTEMPTS = 3;

/** Sends each call to the owner of its key. Made by {@link shardClient}. */
export class ShardClient implements AsyncDisposable {
  readonly #shards: Shards;
  readonly #owners: OwnerRequests;
  readonly #settings: ClientSettings;
  readonly #lifetime = new Lifetime('the shard client');

  /** @internal */
  constructor(shards: Shards, options: ShardClientOptions) {
    const { transport, timeoutMs = 30_000 } = options;
    checkOptionKeys('shardClient', options, 'transport middleware timeoutMs');
    if (shards.owns && shards.id !== transport.id)
      throw new InvalidOptionError('id of the shards', shards.id, `the id of the transport, ${transport.id}`);
    this.#settings = {
      middleware: checkLiveList('middleware', options.middleware ?? [], 'functions'),
      timeoutMs: checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false }),
      send: (input, call) => this.#send(input, call),
    };
    this.#shards = shards;
    this.#owners = new OwnerRequests(shards, transport);
  }

  /** Returns a function for each method of a service. Call it once, and keep the result. @throws InvalidOptionError */
  service<M extends Methods>(definition: ServiceDefinition<M>): KeyedClient<M> {
    const calls = Object.entries(serviceClient<Methods>(checkUnary(definition), this.#settings));
    const keyed = calls.map(([name, call]) => [
      name,
      (key: string, input: never, options?: CallOptions) => call(input, { ...options, key }),
    ]);
    return Object.freeze(Object.fromEntries(keyed)) as KeyedClient<M>;
  }

  /**
   * Closes the client, and rejects the calls that wait for an owner. The `Shards` object stays open. Closing twice is
   * harmless.
   */
  close(): Promise<void> {
    return this.#lifetime.close(() => this.#owners.close());
  }

  /** The same as {@link ShardClient.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #send(input: unknown, call: OutgoingCall): Promise<unknown> {
    const shards = this.#shards;
    const shard = shards.shardOf(call.key!);
    call.metadata[KEY_FIELD] = encodeURIComponent(call.key!);
    const deadline = shards.clock.now() + call.timeoutMs;
    const remainingMs = (): number => deadline - shards.clock.now();
    const wait = <Found>(check: () => Found | undefined, ms: number): Promise<Found | undefined> =>
      withAnySignal([call.signal, this.#lifetime.signal], (signal) =>
        shards.waiters.until(check, { timeoutMs: Math.max(0, Math.min(ms, remainingMs())), signal }),
      ).catch((error: unknown) => {
        throw error === call.signal?.reason ? error : asRefusal(error); // no attempt is in flight
      });
    /** How many attempts may have had an effect. */
    let uncertainAttempts = 0;
    try {
      for (let failures = 1; ; failures++) {
        this.#lifetime.requireOpen();
        const owner = await wait(() => shards.currentOwner(shard), Infinity);
        if (owner === undefined) throw shards.noOwnerError(shard, call.timeoutMs);
        try {
          const request = { head: call.head.with(call.metadata), input: input ?? null, signal: call.signal };
          return await this.#owners.send(shard, owner, request, remainingMs());
        } catch (cause) {
          if (!isQuorateError(cause) || cause === call.signal?.reason) throw cause;
          if (cause.outcome === 'unknown') uncertainAttempts++;
          if (!mayRepeat(cause, call.idempotent && uncertainAttempts < MAX_ATTEMPTS)) throw cause;
          const hasMoved = (): true | undefined => shards.currentOwner(shard)?.token !== owner.token || undefined;
          await wait(hasMoved, backOffMs(OWNER_BACKOFF, failures, shards.random));
          if (remainingMs() <= 0)
            throw new TimeoutError(`the owner of shard ${shard}`, call.timeoutMs, { outcome: 'failed', cause });
        }
      }
    } catch (error) {
      markCallError(error);
      throw uncertainAttempts > 0 && error !== call.signal?.reason ? withUnknownOutcome(error) : error;
    }
  }
}

/** Whether to retry: the call never reached a handler, or it was interrupted and is safe to repeat. */
function mayRepeat(error: unknown, isRepeatable: boolean): boolean {
  const { kind, outcome } = meaningOf(error);
  if (outcome === 'failed') return kind === 'not-taken';
  return isRepeatable && (isQuorateError(error, 'shard-moved') || isQuorateError(error, 'connection-lost'));
}

/**
 * Creates a client for services that were made by {@link implementSharded}. It sends each call straight to the owner of
 * its key, waits while there is none, and sends the call again if a former owner refuses it. A call that is interrupted
 * by a move or a crash has the outcome `unknown`, and is repeated only if its method is `idempotent`.
 *
 * @throws InvalidOptionError
 */
export function shardClient(shards: Shards, options: ShardClientOptions): ShardClient {
  return new ShardClient(shards, options);
}
