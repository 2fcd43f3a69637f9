import { isWildcardAddress } from '../../../core/address.ts';
import { checkHandler } from '../../../core/callback-results.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, pickOptions } from '../../../core/options.ts';
import type { Transport } from '../../../core/transport.ts';
import type { Guard } from '../../coordination/store.ts';
import { checkName } from '../../engine-client/strings.ts';
import type { ShardsOptions } from '../shards.ts';

/** What an entity gets when it opens. `Message` is the type of the messages that it publishes. */
export interface EntityContext<Message = never> {
  /**
   * A fencing token, higher than that of every earlier owner of the key. Send it with each write to your database. It
   * stays the same when this process opens the key again.
   */
  readonly token: bigint;
  /** Pass it as `guard` to writes of the store, which then fail once another process may own the key. */
  readonly guard: Guard;
  /** Aborts when the entity closes, or when another process may own its key. Stop timers and other work then. */
  readonly signal: AbortSignal;
  /**
   * Sends a message to the key's subscribers, without waiting for them. Does nothing once the entity has closed.
   *
   * @throws QuorateError with code `not-encodable`, or `too-large` above 1 MiB or the limit of the transport
   */
  readonly publish: (message: Message) => void;
}

/**
 * Why an entity closes. After `idle`, `limit` and `moved`, it still owns its key, and can write. After `lost`, another
 * process may own the key. After `failed`, its memory may differ from what is stored.
 */
export type EntityCloseReason = 'idle' | 'limit' | 'moved' | 'lost' | 'failed';

/** Options of {@link openEntities}. */
export interface EntitiesOptions<Methods extends object = object, Message = never> extends Pick<
  ShardsOptions,
  'ttlMs' | 'joinDelayMs' | 'unsafe' | 'signal' | 'onError' | 'log'
> {
  /** The kind of entity, such as `rooms`: up to 40 letters, digits and `_.-`. It is also the name of its shards. */
  readonly name: string;
  /** Carries the calls. Other kinds of entities, RPC and clusters can share it. Close it after the entities. */
  readonly transport: Transport;
  /**
   * Loads the object of a key, at its first call. Other processes can call all methods of that object, except
   * `#private` ones.
   *
   * @defaultValue none: this process only calls and subscribes, as a gateway does
   */
  readonly open?: (key: string, context: EntityContext<Message>) => Methods | PromiseLike<Methods>;
  /**
   * Called after an entity's last call. Its key opens again only when this has finished, unless the reason is `lost`. A
   * crash skips it, so store each change before the method returns.
   *
   * @defaultValue none
   */
  readonly close?: (entity: NoInfer<Methods>, reason: EntityCloseReason) => unknown;
  /** The address at which other processes reach `transport`. @defaultValue the address on which it listens */
  readonly address?: string;
  /** The number of shards, up to 1,024. It cannot be changed later. @defaultValue 256, enough for about 25 processes */
  readonly count?: number;
  /** How long an entity stays open without a call or a published message, in milliseconds. @defaultValue 120000 */
  readonly idleMs?: number;
  /**
   * The maximum number of open entities in this process. One more closes the entity that has been idle longest. If none
   * is idle, the call fails with `overloaded`.
   *
   * @defaultValue 100000
   */
  readonly maxOpen?: number;
  /** How many calls may wait for one entity. Further calls fail with `overloaded`. @defaultValue 1000 */
  readonly maxQueued?: number;
  /**
   * How long a call may take, in milliseconds, including the wait for an owner and for earlier calls.
   *
   * @defaultValue 30000: twice the default of `ttlMs`, so that a call outlasts the crash of an owner
   */
  readonly timeoutMs?: number;
  /**
   * How long a shard that moves waits for running methods and for `close`, in milliseconds. Calls to its other keys
   * wait meanwhile. A method that takes longer fails with `shard-moved`.
   *
   * @defaultValue 5000 less than a finite `timeoutMs`, so that those calls do not time out, and at least 25000
   */
  readonly drainMs?: number;
}

/** Validated {@link EntitiesOptions}, with defaults filled in. */
export interface EntitySettings extends Required<
  Pick<EntitiesOptions, 'name' | 'transport' | 'idleMs' | 'maxOpen' | 'maxQueued' | 'timeoutMs' | 'drainMs'>
> {
  readonly open: EntitiesOptions<object, unknown>['open'];
  readonly close: EntitiesOptions['close'];
  /** The name of the transport's channel. */
  readonly channel: string;
}

const KEYS =
  'name transport open close address count idleMs maxOpen maxQueued timeoutMs ttlMs drainMs joinDelayMs unsafe signal onError log';

/** Splits the options into those of the entities and those of their shards. @throws InvalidOptionError */
export function checkEntityOptions(options: EntitiesOptions<object, unknown>): [EntitySettings, ShardsOptions] {
  checkOptionKeys('openEntities', options, KEYS);
  const { transport, open, close, idleMs, maxOpen, maxQueued, count = 256 } = options;
  const timeoutMs = checkTimeout(options.timeoutMs ?? 30_000);
  const drainMs = options.drainMs ?? Math.max(25_000, Number.isFinite(timeoutMs) ? timeoutMs - 5000 : 0);
  const rest = pickOptions(options, 'ttlMs joinDelayMs unsafe signal onError log');
  const name = checkName('name', options.name, 40);
  const owns = open !== undefined;
  const address = owns ? (options.address ?? transport.status().address) : null;
  if (address !== null && isWildcardAddress(address))
    throw new InvalidOptionError('address', address, 'the host and port at which other machines reach this process');
  const settings = {
    name,
    transport,
    channel: `entities/${name}`,
    open: open && checkHandler('open', open),
    close: close && checkHandler('close', close),
    idleMs: checkNumber('idleMs', idleMs ?? 120_000, { min: 0, max: Infinity, integer: false }),
    maxOpen: checkNumber('maxOpen', maxOpen ?? 100_000, { min: 1 }),
    maxQueued: checkNumber('maxQueued', maxQueued ?? 1000, { min: 0 }),
    timeoutMs,
    drainMs,
  };
  return [settings, { ...rest, name, count, drainMs, owns, id: transport.id, ...(address !== null && { address }) }];
}

/** Validates the timeout of a call. @throws InvalidOptionError */
export function checkTimeout(timeoutMs: number): number {
  return checkNumber('timeoutMs', timeoutMs, { min: 1, max: Infinity, integer: false });
}
