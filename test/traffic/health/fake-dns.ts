import type { SrvRecord } from 'node:dns';
import { VirtualClock } from 'quorate/testing';
import { dnsEndpoints, type DnsEndpoints, type DnsEndpointsOptions, type DnsResolver } from 'quorate/health/node';

/** A scripted reply: records, an error, or `'silence'` to never answer. */
export type Reply<T> = readonly T[] | Error | 'silence';
export type AddressReply = Reply<{ readonly address: string; readonly ttl: number }>;

/** A resolver with scripted replies that records its queries, on virtual time. */
export class FakeDns implements DnsResolver {
  readonly clock = new VirtualClock();
  readonly asked: string[] = [];
  readonly errors: string[] = [];
  a: AddressReply = [];
  aaaa: AddressReply = [];
  srv: Reply<SrvRecord> = [];

  /** The time of each query. */
  get times(): number[] {
    return this.asked.map((line) => Number(line.split(' ')[0]));
  }

  resolve4(name: string): Promise<Exclude<AddressReply, Error | 'silence'>> {
    return this.#reply(`A ${name}`, this.a);
  }

  resolve6(name: string): Promise<Exclude<AddressReply, Error | 'silence'>> {
    return this.#reply(`AAAA ${name}`, this.aaaa);
  }

  resolveSrv(name: string): Promise<readonly SrvRecord[]> {
    return this.#reply(`SRV ${name}`, this.srv);
  }

  /** Creates a source that uses this resolver, by default for A records and without jitter. */
  source(options: Partial<DnsEndpointsOptions> = {}): DnsEndpoints {
    return dnsEndpoints({
      name: 'api.example.com',
      ...(options.type === 'SRV' ? {} : { port: 80 }),
      resolver: this,
      clock: this.clock,
      random: () => 0,
      onError: (error) => this.errors.push(`${this.clock.now()} ${error.code}: ${error.message}`),
      ...options,
    });
  }

  /** Collects every list that the source yields. */
  lists(source: DnsEndpoints): (readonly string[])[] {
    const lists: (readonly string[])[] = [];
    void (async () => {
      for await (const list of source) lists.push(list.map(({ node }) => node));
    })();
    return lists;
  }

  #reply<T>(question: string, reply: Reply<T>): Promise<readonly T[]> {
    this.asked.push(`${this.clock.now()} ${question}`);
    if (reply === 'silence') return new Promise(() => {});
    return reply instanceof Error ? Promise.reject(reply) : Promise.resolve(reply);
  }
}

/** Creates address records with the given TTL. */
export function records(addresses: readonly string[], ttl = 60): Exclude<AddressReply, Error | 'silence'> {
  return addresses.map((address) => ({ address, ttl }));
}

/** Creates an error like those of the Node.js resolver. */
export function dnsError(code: string): Error {
  return Object.assign(new Error(`query ${code} api.example.com`), { code });
}
