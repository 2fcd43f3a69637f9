import { QuorateError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import type { Warner } from '../../../core/report.ts';
import { Lifetime, sleep, waitAtMost } from '../../../core/waiting/index.ts';
import { addWork, CLOSE_MS, DRAIN_MS, workOf, type DrainableWork } from '../../../core/waiting/work.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { isReserved } from '../../../traffic/rpc/contract.ts';
import { Endpoint } from '../../../traffic/rpc/endpoint.ts';
import { rpcServer, type RpcServer } from '../../../traffic/rpc/server.ts';
import { createStoreReporter, warnerFor } from '../../coordination/background.ts';
import type { CoordinationStore } from '../../coordination/store.ts';
import { signalOf } from '../../coordination/waits.ts';
import { joinShards, type ShardsStatus } from '../shards.ts';
import { Caller, type CallTarget } from './caller.ts';
import { EntityHost } from './host.ts';
import { checkEntityOptions, checkTimeout, type EntitiesOptions, type EntityCloseReason } from './options.ts';
import { ShardSubscriptions, type EntityEvent } from './subscriptions.ts';
import { MAX_CALLS } from './wire.ts';

/** Calls one entity, wherever it is. It has the entity's methods, each of which returns a promise. */
export type EntityRef<Methods> = {
  readonly [
    Name in keyof Methods & string as Methods[Name] extends (...args: never) => unknown ? Name : never
  ]: Methods[Name] extends (...args: infer Args) => infer Result ? (...args: Args) => Promise<Awaited<Result>> : never;
};

/** Options of {@link Entities.get}. They apply to each call. A method that has begun runs to its end. */
export interface EntityCallOptions extends CallOptions {
  /** How long a call may take, in milliseconds. @defaultValue the option of `openEntities` */
  readonly timeoutMs?: number | undefined;
  /**
   * Says that no entity's method awaits the call, as with a timer or a notification. It then counts as a call from
   * outside, which is never refused as a cycle.
   *
   * @defaultValue false
   */
  readonly detached?: boolean;
}

/** The entities of one process, with counts since it opened them. */
export interface EntitiesStatus {
  readonly name: string;
  /** How many entities are open in this process. */
  readonly open: number;
  /** How many calls wait for those entities. */
  readonly queued: number;
  /** How many subscribers this process has, to entities anywhere. */
  readonly subscribers: number;
  /** How many calls have run in this process. */
  readonly calls: number;
  /** How many messages its entities have published. */
  readonly published: number;
  /** How often an entity was opened. */
  readonly opened: number;
  /** How often an entity was closed, by reason. */
  readonly closed: Readonly<Record<EntityCloseReason, number>>;
  /** The processes that take shards, and the owner of each shard. */
  readonly shards: ShardsStatus;
}

/** How long other processes may take to learn that shards have moved. */
const LINGER_MS = 500;

/** Turns each property of a reference into a call. `await` and `JSON.stringify` must not call the entity. */
const REFERENCE: ProxyHandler<CallTarget & { readonly caller: Caller }> = {
  get(target, name) {
    if (typeof name === 'symbol' || name === 'toJSON' || isReserved(name)) return Reflect.get({}, name) as unknown;
    return (...args: unknown[]) => target.caller.call(target, name, args);
  },
  ownKeys: () => [],
  getPrototypeOf: () => Caller.prototype, // codecs then refuse a reference, instead of sending `{}`
};

/**
 * Gives each key one live object, in one process at a time, which any process can call. Resolves without waiting for
 * this process to get shards. Keeps the process alive until it is closed.
 *
 * Arguments, results and messages are copied. They may be plain data with dates and bytes, or a bigint. A method
 * refuses a call by throwing a `RequestError`, whose code and message the caller gets. Any other error goes to `onError`,
 * and closes the entity, since its memory may now differ from what is stored.
 *
 * An entity may call others. A call that closes a cycle fails with `call-cycle`, unless it is `detached`. That
 * needs `AsyncLocalStorage`: in a browser, such calls time out.
 *
 * @throws the errors of {@link openShards}; QuorateError with code `already-served` if entities of this name are open
 * on the transport
 */
export async function openEntities<Methods extends object, Message = never>(
  store: CoordinationStore,
  options: EntitiesOptions<Methods, Message>,
): Promise<Entities<Methods, Message>> {
  const [settings, shardsOptions] = checkEntityOptions(options as unknown as EntitiesOptions<object, unknown>);
  const { name, transport, channel } = settings;
  const { clock } = store;
  const reportEntity = createStoreReporter(store, options, 'an entity failed', (path: string) => ({ entity: path }));
  const host = new EntityHost(settings, shardsOptions.count, clock, (error, key) =>
    reportEntity(error, `${name}/${key}`),
  );
  const server = rpcServer({ services: [host.service], clock, log: options.log, onError() {} }); // entities report
  if (Endpoint.of(transport, clock, channel).isServing)
    throw new QuorateError('already-served', `the entities ${name} are open on this transport; use that object`);
  server.listenOn(transport, MAX_CALLS, channel);
  const shards = await Lifetime.closeOnFailure(server, () =>
    joinShards(store, { ...shardsOptions, run: (shard) => host.serve(shard) }, { isDrainedByOwner: true }),
  );
  const caller = new Caller(settings, shards, createStoreReporter(store, options, 'a subscription to entities failed'));
  return new Entities({ store, caller, host, server, warner: warnerFor(store, options) });
}

/** The steps of `close` that the kinds of entities on a store take together, because they may call each other. */
type ClosingSteps = Partial<Record<'turns' | 'handover', Promise<unknown>>>;

interface EntitiesParts {
  readonly store: CoordinationStore;
  readonly caller: Caller;
  readonly host: EntityHost;
  readonly server: RpcServer;
  readonly warner: Warner;
}

/** The entities of one kind, as one process sees them. Made by {@link openEntities}. */
export class Entities<Methods extends object = object, Message = never> implements AsyncDisposable {
  readonly #parts: EntitiesParts;
  readonly #work: DrainableWork & ClosingSteps;
  readonly #subscriptions = new Map<number, ShardSubscriptions>();

  /** @internal */
  constructor(parts: EntitiesParts) {
    this.#parts = parts;
    const drain = async (handlersEnded?: Promise<unknown>): Promise<void> => {
      await handlersEnded;
      await this.close();
    };
    const measured = { part: this, labels: [parts.caller.settings.name] };
    this.#work = { kind: 'background', owner: parts.store, measured, drain };
    parts.caller.lifetime.defer(addWork(this.#work));
  }

  /**
   * Returns a reference to the entity of a key, without making a request: `await rooms.get('lobby').say('hello')`.
   *
   * A call waits while its key has no owner, and follows the key when it moves. It runs at most once. The calls of one
   * process, or of one entity, run in the order in which they were made.
   *
   * A call rejects with outcome `failed` if it did not run: `overloaded`, `open-failed`, `unknown-method`, `closed`, or
   * `timeout` while there was no owner. After `connection-lost`, `shard-moved`, `internal`, `dependency-failed` and any
   * other `timeout`, it may have run.
   *
   * @param key - 1 to 255 bytes
   * @throws InvalidOptionError
   */
  get(key: string, options?: EntityCallOptions): EntityRef<Methods> {
    const { caller, warner } = this.#parts;
    if (options !== undefined) checkOptionKeys('get', options, 'signal timeoutMs detached', warner);
    const timeoutMs = options?.timeoutMs === undefined ? caller.settings.timeoutMs : checkTimeout(options.timeoutMs);
    const [shard, isDetached] = [caller.shards.shardOf(key), options?.detached === true];
    const target = { caller, key, shard, signal: options?.signal ?? undefined, timeoutMs, isDetached };
    return new Proxy(target, REFERENCE) as unknown as EntityRef<Methods>;
  }

  /**
   * Yields the messages that the entity of a key publishes, in order, and follows it when it moves. The subscription
   * begins with this call, and does not open the entity. It ends with the loop, or when the entities close.
   *
   * The first event is a `resync`, and so is each gap: after a move, a lost connection or a failed call, and when 8 MiB
   * of messages are unread. A message is sent to a process once, however many subscribers it has.
   *
   * @throws the reason of the signal; ClosedError; InvalidOptionError
   */
  subscribe(
    key: string,
    options?: CallOptions,
  ): AsyncIterableIterator<EntityEvent<Message>, undefined> & AsyncDisposable {
    const { caller, warner } = this.#parts;
    const signal = signalOf('subscribe', options, warner);
    caller.lifetime.requireOpen();
    return this.#subscriptions
      .getOrInsertComputed(caller.shards.shardOf(key), (shard) => new ShardSubscriptions(caller, shard))
      .subscribe(key, signal);
  }

  /** Returns the counts of this process, and the owners of the shards. It makes no request. */
  status(): EntitiesStatus {
    const { caller, host } = this.#parts;
    const topics = this.#subscriptions.values().flatMap((shard) => shard.topics.values());
    return {
      name: caller.settings.name,
      ...host.counts,
      closed: { ...host.counts.closed },
      subscribers: topics.reduce((sum, { subscribers }) => sum + subscribers.size, 0),
      shards: caller.shards.status(),
    };
  }

  /**
   * Shuts down gracefully. It ends this process's subscriptions, lets running methods finish, hands its keys to other
   * processes, and waits for its own calls. Closing twice is harmless.
   *
   * Close kinds that call each other at the same time, as closing their store does. When the last process closes, a
   * call from the option `close` to another entity fails.
   */
  close(): Promise<void> {
    const { store, caller, host, server } = this.#parts;
    const { shards, settings } = caller;
    const { ordered } = settings.transport.channel(settings.channel).supports;
    const limit = { clock: shards.clock, timeoutMs: Math.min(settings.drainMs, DRAIN_MS) };
    const withOtherKinds = async (step: keyof ClosingSteps, own: Promise<unknown>): Promise<unknown> => {
      await (this.#work[step] = own);
      return Promise.all(workOf([store]).flatMap((work: DrainableWork & ClosingSteps) => work[step] ?? []));
    };
    return caller.lifetime.close(async () => {
      for (const subscriptions of this.#subscriptions.values()) subscriptions.close();
      const isLast = shards.owns && shards.memberCount <= 1;
      await withOtherKinds('turns', waitAtMost(limit, host.finishTurns(isLast ? caller.untilIdle() : undefined)));
      await withOtherKinds('handover', shards.drain());
      await waitAtMost(limit, caller.untilIdle());
      await shards.close();
      // A transport without connections cannot tell callers that this process is gone, so refuse their calls for a while.
      if (shards.owns && !isLast && !ordered) await sleep(shards.clock, LINGER_MS);
      await server.close({ timeoutMs: CLOSE_MS });
      await caller.owners.close();
    });
  }

  /** The same as {@link Entities.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
