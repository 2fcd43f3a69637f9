import { isWildcardAddress } from '../../../core/address.ts';
import { tryOrUndefined } from '../../../core/callback-results.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, checkRecord } from '../../../core/options.ts';
import type { Warner } from '../../../core/report.ts';
import type { Endpoint } from '../../../host/members/endpoint.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { parseObject } from './json.ts';

/** A process that offers a service. */
export interface ServiceInstance {
  /**
   * The address on which the instance listens, in the form that balancers use: `10.0.0.7:80`, `[2001:db8::7]:80` or
   * `a.example:80`. A wildcard, such as `0.0.0.0`, is refused.
   */
  readonly address: string;
  /** The instance's share of the requests, relative to other instances; 0 or more. @defaultValue 1 */
  readonly weight?: number;
  /** The zone in which the instance runs. @defaultValue unknown */
  readonly zone?: string;
  /** The version of the program that the instance runs. @defaultValue unknown */
  readonly version?: string;
  /** Any other data about the instance, for its clients. @defaultValue none */
  readonly metadata?: Readonly<Record<string, string>>;
}

/** A registered instance, with its defaults filled in. */
export interface RegisteredInstance extends ServiceInstance {
  /** Whether the instance is finishing its current work and wants no new requests. */
  readonly isDraining: boolean;
}

/** Matches the addresses and zone names that balancers accept. */
const NAME_PATTERN = /^[\x21-\x7e]{1,512}$/;

/**
 * Validates this process's own instance, and warns of unknown fields. Other processes' instances get no warning, since
 * they may have newer fields.
 *
 * @throws InvalidOptionError
 */
export function checkOwnInstance(
  instance: ServiceInstance & { readonly isDraining?: boolean },
  warner?: Warner,
): RegisteredInstance {
  checkOptionKeys('a service instance', instance, 'address weight zone version metadata isDraining', warner);
  const checked = checkInstance(instance);
  if (isWildcardAddress(checked.address))
    throw new InvalidOptionError(
      'address',
      checked.address,
      'an address that other machines can reach, since a wildcard leads each client to its own machine',
    );
  return checked;
}

/** Validates the fields of an instance, and returns a copy without unknown fields. @throws InvalidOptionError */
function checkInstance(instance: ServiceInstance & { readonly isDraining?: boolean }): RegisteredInstance {
  const { address, weight, zone, version, metadata, isDraining = false } = instance;
  checkText('address', address, NAME_PATTERN, 'a name of 1 to 512 printable ASCII characters, such as 10.0.0.7:80');
  if (weight !== undefined) checkNumber('weight', weight, { min: 0, integer: false });
  if (zone !== undefined) checkText('zone', zone, NAME_PATTERN, 'a name of 1 to 512 printable ASCII characters');
  if (version !== undefined) checkText('version', version, /^/, 'a string');
  if (metadata !== undefined) checkMetadata(metadata);
  if (typeof isDraining !== 'boolean') throw new InvalidOptionError('isDraining', isDraining, 'true or false');
  const options = Object.entries({ weight, zone, version, metadata: metadata && { ...metadata } }).filter(
    ([, value]) => value !== undefined,
  );
  return {
    address,
    ...(Object.fromEntries(options) as Partial<ServiceInstance>),
    isDraining,
  };
}

function checkMetadata(metadata: Readonly<Record<string, string>>): void {
  for (const [field, value] of checkRecord('metadata', metadata, 'an object whose values are strings')) {
    checkText(`metadata.${field}`, value, /^/, 'a string');
  }
}

function checkText(name: string, value: unknown, pattern: RegExp, allowed: string): void {
  if (typeof value !== 'string' || !pattern.test(value)) throw new InvalidOptionError(name, value, allowed);
}

/** Parses a stored instance. Returns `null` if it is invalid. */
export function parseInstance(text: string): RegisteredInstance | null {
  return tryOrUndefined(() => checkInstance(parseObject(text) as ServiceInstance)) ?? null;
}

/** The interface that `Registry` and `MemberRegistry` share. Use it in code that should work with both. */
export interface ServiceRegistry {
  /** Registers an instance of a service, for as long as its process lives. @throws InvalidOptionError */
  register(service: string, instance: ServiceInstance, options?: CallOptions): Promise<ServiceRegistration>;
  /** Lists the instances of a service, sorted by address. */
  list(service: string, options?: CallOptions): Promise<readonly RegisteredInstance[]>;
  /**
   * Yields the list of a service's instances, and a new list after changes. Changes that arrive together give one list.
   */
  watch(service: string, options?: CallOptions): AsyncIterableIterator<readonly RegisteredInstance[]>;
  /**
   * Returns the instances of a service as a source of servers for balancers, `balancedFetch` and `rpcClient`. Draining
   * instances have weight 0.
   */
  endpoints(service: string, options?: CallOptions): AsyncIterableIterator<readonly Endpoint[]>;
}

/** An instance in a {@link ServiceRegistry}. Disposing of it deregisters it. */
export interface ServiceRegistration extends AsyncDisposable {
  /** The instance as other processes see it. */
  readonly instance: RegisteredInstance;
  /** Whether other processes can find the instance now, as far as this process knows. */
  readonly isRegistered: boolean;
  /**
   * Changes the registered instance. Each field that is given is replaced, `metadata` as a whole. `isDraining: false`
   * undoes a drain.
   *
   * @throws InvalidOptionError; QuorateError with code `too-large`; ClosedError
   */
  update(changes: Partial<RegisteredInstance>, options?: CallOptions): Promise<void>;
  /** Asks other processes to send no new requests. @throws ClosedError */
  drain(options?: CallOptions): Promise<void>;
  /** Removes the instance from the registry. Calling it twice is harmless. */
  deregister(): Promise<void>;
}

/** Copies an instance for a caller. */
export function copyInstance(instance: RegisteredInstance): RegisteredInstance {
  return { ...instance, ...(instance.metadata && { metadata: { ...instance.metadata } }) };
}
