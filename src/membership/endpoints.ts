import { checkFunction, checkOptions } from '../core/index.js';
import type { Endpoint, HealthSource } from '../health/index.js';
import { checkSignal, onAbort } from '../waiting/index.js';
import { CHANGES } from './changes.js';
import { isLiving, type Member } from './member.js';
import type { Membership } from './membership.js';

/** Options of {@link memberEndpoints}. */
export interface MemberEndpointsOptions {
  /**
   * What a member is called in the lists; `null` leaves it out. Where a member serves others it says best in its metadata:
   * `({ metadata }) => metadata.http ?? null`.
   *
   * @defaultValue its name
   */
  readonly toEndpoint?: (member: Member) => Endpoint | string | null;
  /** Ends it; a pending `next` rejects with the reason. @defaultValue none */
  readonly signal?: AbortSignal | undefined;
}

const VERDICTS = ['joined', 'recovered', 'failed', 'left', 'restarted'] as const;

/**
 * The members that live, as a source for all that follows lists of servers: `followEndpoints` of `quorate/balancer/layers` keeps a balancer
 * or a hash ring equal to it. Yields the list at once, and again when it has changed; who asks late gets the newest one only.
 * Ends when the membership is closed.
 *
 * O(members) for each list.
 *
 * @throws InvalidOptionError, the reason of the signal
 */
export function memberEndpoints(
  membership: Membership,
  options: MemberEndpointsOptions = {},
): AsyncIterableIterator<readonly Endpoint[]> {
  const { toEndpoint = ({ name }: Member): string => name } = checkOptions('options', options);
  checkFunction('toEndpoint', toEndpoint);
  return new MemberEndpoints(membership, toEndpoint, checkSignal(options.signal));
}

class MemberEndpoints implements AsyncIterableIterator<readonly Endpoint[]> {
  /** For `followEndpoints`: a member that names an invalid server must not hide the others. */
  readonly skipInvalid = true;
  readonly #membership: Membership;
  readonly #toEndpoint: (member: Member) => Endpoint | string | null;
  readonly #unwatch: () => void;
  /** As text, since lists are compared by what is in them. */
  #given: string | null = null;
  #state: 'open' | 'closed' | { readonly reason: unknown } = 'open';
  #asked: (() => void)[] = [];

  constructor(
    membership: Membership,
    toEndpoint: (member: Member) => Endpoint | string | null,
    signal: AbortSignal | undefined,
  ) {
    this.#membership = membership;
    this.#toEndpoint = toEndpoint;
    for (const name of CHANGES) membership.on(name, this.#changed);
    const ignore = signal && onAbort(signal, () => this.#end({ reason: signal.reason as unknown }));
    const ignoreEnd = onAbort(membership.ended, () => this.#end('closed'));
    this.#unwatch = () => {
      ignoreEnd();
      ignore?.();
      for (const name of CHANGES) membership.off(name, this.#changed);
    };
    if (membership.ended.aborted) this.#end('closed');
  }

  async next(): Promise<IteratorResult<readonly Endpoint[], undefined>> {
    while (this.#state === 'open') {
      const endpoints = this.#list();
      const text = JSON.stringify(endpoints);
      if (text !== this.#given) {
        this.#given = text;
        return { done: false, value: endpoints };
      }
      await new Promise<void>((resolve) => this.#asked.push(resolve));
    }
    if (typeof this.#state === 'object') throw this.#state.reason;
    return { done: true, value: undefined };
  }

  async return(): Promise<IteratorResult<readonly Endpoint[], undefined>> {
    this.#end('closed');
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #list(): readonly Endpoint[] {
    const endpoints = this.#membership.members().filter(isLiving).map(this.#toEndpoint);
    return endpoints.filter((one) => one !== null).map((one) => (typeof one === 'string' ? { node: one } : one));
  }

  readonly #changed = (): void => {
    for (const resolve of this.#asked.splice(0)) resolve();
  };

  #end(state: 'closed' | { readonly reason: unknown }): void {
    if (this.#state !== 'open') return;
    this.#state = state;
    this.#unwatch();
    this.#changed();
  }
}

/**
 * Health by membership: a server is unhealthy while the group takes it for failed, and after it left. For balancers whose servers have the
 * names of members, and stay in the list while they are down; {@link memberEndpoints} takes them out in place of that.
 */
export function memberHealth(membership: Membership): HealthSource {
  const isHealthy = (node: string): boolean => {
    const member = membership.member(node);
    return member === undefined || isLiving(member);
  };
  return {
    isHealthy,
    subscribe(listener) {
      const hear = ({ name }: Member): void => listener(name, isHealthy(name));
      for (const name of VERDICTS) membership.on(name, hear);
      return () => {
        for (const name of VERDICTS) membership.off(name, hear);
      };
    },
    onRecovery(listener) {
      const hear = ({ name }: Member): void => listener(name);
      membership.on('restarted', hear);
      return () => void membership.off('restarted', hear);
    },
  };
}
