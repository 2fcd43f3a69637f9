import { meaningOf } from '../../core/error-meaning.ts';
import { InvalidOptionError, isQuorateError, QuorateError, TimeoutError } from '../../core/errors.ts';
import { asRefusal } from '../../core/interruption.ts';
import { checkLiveList, checkNumber, checkOptionKeys } from '../../core/options.ts';
import { withUnknownOutcome } from '../../core/outcome.ts';
import type { Transport } from '../../core/transport.ts';
import { backOffMs, withAnySignal, withTimeout, Lifetime } from '../../core/waiting/index.ts';
import { MemberAddresses } from '../../host/driver/member-addresses.ts';
import { decodeOutput, decodeValue, encodeOutput, encodeValue, messagePack } from '../../traffic/rpc/codecs.ts';
import type { CheckedOutputOf, InputOf, Methods, ServiceDefinition } from '../../traffic/rpc/contract.ts';
import { Endpoint } from '../../traffic/rpc/endpoint.ts';
import { markCallError } from '../../traffic/rpc/errors.ts';
import type { Middleware } from '../../traffic/rpc/middleware.ts';
import type { CallOptions, OutgoingCall } from '../../traffic/rpc/outgoing-call.ts';
import { serviceClient, type ClientSettings } from '../../traffic/rpc/service-client.ts';
import type { CallBody } from '../../traffic/rpc/wire.ts';
import { checkUnary, KEY_FIELD } from './service.ts';
import type { ShardOwner, Shards } from './shards.ts';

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

/** The backoff between attempts at the same owner. A new owner is tried immediately. */
const BACKOFF = { backoffMs: 10, maxBackoffMs: 500 };

/** The maximum number of attempts of an idempotent call that may have reached a handler. */
const MAX_ATTEMPTS = 3;

/** How long an answer may still take once its owner has lost the shard. A running owner has sent it by then. */
const LATE_ANSWER_MS = 2000;

/** Sends each call to the owner of its key. Made by {@link shardClient}. */
export class ShardClient implements AsyncDisposable {
  readonly #shards: Shards;
  readonly #id: string;
  readonly #endpoint: Endpoint;
  readonly #settings: ClientSettings;
  readonly #lifetime = new Lifetime('the shard client');
  /** For each shard, the owner that was called last, and the controller that ends the calls to it. */
  readonly #called = new Map<number, { readonly token: ShardOwner['token']; readonly lost: AbortController }>();
  readonly #statuses: ReturnType<Shards['watch']>;

  /** @internal */
  constructor(shards: Shards, options: ShardClientOptions) {
    const { transport, timeoutMs = 30_000 } = options;
    checkOptionKeys('shardClient', options, 'transport middleware timeoutMs');
    this.#id = transport.id;
    if (shards.owns && shards.id !== transport.id)
      throw new InvalidOptionError('id of the shards', shards.id, `the id of the transport, ${transport.id}`);
    this.#settings = {
      middleware: checkLiveList('middleware', options.middleware ?? [], 'functions'),
      timeoutMs: checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false }),
      send: (input, call) => this.#send(input, call),
    };
    this.#shards = shards;
    this.#endpoint = Endpoint.of(transport, shards.clock);
    this.#endpoint.addClient(this);
    this.#statuses = shards.watch();
    void this.#dialMembers(new MemberAddresses(transport));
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
   * Called when a server announces its shutdown. Does nothing, since only the store decides where calls go.
   *
   * @internal
   */
  serverLeaves(): void {}

  /**
   * Closes the client, and rejects the calls that wait for an owner. The `Shards` object stays open. Closing twice is
   * harmless.
   */
  close(): Promise<void> {
    return this.#lifetime.close(async () => {
      await this.#statuses.return?.();
      await this.#endpoint.removeClient(this);
    });
  }

  /** The same as {@link ShardClient.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Keeps the transport's peer addresses in step with the members of the shard set. */
  async #dialMembers(addresses: MemberAddresses): Promise<void> {
    for await (const { members, owners } of this.#statuses) {
      // Include the owners, since a leaving member still owns shards.
      const all = new Map(
        [...owners, ...members].flatMap((member) => (member === null ? [] : [[member.id, member.address]])),
      );
      addresses.add(Array.from(all, ([id, address]) => ({ id, address, role: 'voter' })));
      addresses.keep([...all.keys()]);
      for (const shard of this.#called.keys()) this.#endCallsIfMoved(shard);
    }
    addresses.close();
  }

  /** Ends the calls to a shard's former owner. If its host has vanished, no connection error would end them. */
  #endCallsIfMoved(shard: number): void {
    const called = this.#called.get(shard);
    if (called === undefined || called.token === this.#shards.currentOwner(shard)?.token) return;
    this.#called.delete(shard);
    const message = `the owner of shard ${shard} has lost it without answering; retry only if the call is idempotent`;
    this.#shards.clock.after(LATE_ANSWER_MS, () =>
      called.lost.abort(new QuorateError('shard-moved', message, { outcome: 'unknown' })),
    );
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
          return await this.#request(owner, input ?? null, call, remainingMs());
        } catch (cause) {
          if (!isQuorateError(cause) || cause === call.signal?.reason) throw cause;
          if (cause.outcome === 'unknown') uncertainAttempts++;
          if (!mayRepeat(cause, call.idempotent && uncertainAttempts < MAX_ATTEMPTS)) throw cause;
          const hasMoved = (): true | undefined => shards.currentOwner(shard)?.token !== owner.token || undefined;
          await wait(hasMoved, backOffMs(BACKOFF, failures, shards.random));
          if (remainingMs() <= 0)
            throw new TimeoutError(`the owner of shard ${shard}`, call.timeoutMs, { outcome: 'failed', cause });
        }
      }
    } catch (error) {
      markCallError(error);
      throw uncertainAttempts > 0 && error !== call.signal?.reason ? withUnknownOutcome(error) : error;
    }
  }

  /**
   * Calls the owner. A local owner is called directly, since a transport cannot reach its own node. Values are still
   * copied, so that callers share no memory with handlers.
   */
  async #request(owner: ShardOwner, input: unknown, call: OutgoingCall, remainingMs: number): Promise<unknown> {
    const { signal, metadata } = call;
    const timeoutMs = Math.min(Math.max(1, Math.ceil(remainingMs)), Number.MAX_SAFE_INTEGER);
    const head = call.head.with(metadata);
    if (owner.id !== this.#id) {
      const body: CallBody = [head, input, timeoutMs];
      this.#endCallsIfMoved(owner.shard);
      const { lost } = this.#called.getOrInsertComputed(owner.shard, () => ({
        token: owner.token,
        lost: new AbortController(),
      }));
      return withAnySignal([signal, lost.signal], (either) =>
        this.#endpoint.requests.request(owner.id, body, { timeoutMs, signal: either }),
      );
    }
    const path = `${call.service}/${call.method}`;
    const copy = decodeValue(messagePack, encodeValue(messagePack, input));
    const output = await withTimeout({ clock: this.#shards.clock, timeoutMs, signal, what: path }, (callSignal) => {
      const incoming = { from: this.#id, metadata: { ...metadata }, timeoutMs, caller: { signal: callSignal } };
      return this.#endpoint.server.answerBy((value) => encodeOutput(messagePack, value), path, copy, incoming);
    });
    return decodeOutput(messagePack, output);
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
