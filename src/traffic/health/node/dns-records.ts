/**
 * Sends the DNS queries of `dnsEndpoints`, and converts the records into endpoints. A round is one concurrent query for
 * each record type.
 */
import type { SrvRecord } from 'node:dns';
import { Resolver } from 'node:dns/promises';
import { isIPv4, isIPv6 } from 'node:net';
import { formatAddress } from '../../../core/address.ts';
import type { Cancel, Clock } from '../../../core/clock.ts';
import { InvalidOptionError, MalformedError, TimeoutError } from '../../../core/errors.ts';
import type { Endpoint } from '../../../host/members/endpoint.ts';
import { canonicalIp } from '../../../id/ip.ts';
import { onFairTimeout } from '../fair-timeout.ts';

/** Answers DNS queries, like a `Resolver` from `node:dns/promises`. */
export interface DnsResolver {
  /** A records, with their times to live in seconds. */
  resolve4(name: string, options: { readonly ttl: true }): Promise<readonly AddressRecord[]>;
  /** AAAA records, with their times to live in seconds. */
  resolve6(name: string, options: { readonly ttl: true }): Promise<readonly AddressRecord[]>;
  /** SRV records. Node.js does not tell their time to live. */
  resolveSrv(name: string): Promise<readonly SrvRecord[]>;
}

/** An address from DNS. */
export interface AddressRecord {
  readonly address: string;
  /** How long the address may be cached, in seconds. */
  readonly ttl: number;
}

/** One DNS query. */
export interface DnsQuestion {
  readonly type: 'A' | 'AAAA' | 'SRV';
  readonly name: string;
  /** The port of the servers in A and AAAA records. */
  readonly port: number;
  /** The maximum number of records allowed in an answer. */
  readonly maxNodes: number;
}

/** The answer to one query. */
export interface DnsAnswer {
  /** Empty if the name has no records of this type. */
  readonly endpoints: readonly Endpoint[];
  /** The shortest time to live of the records; 0 if unknown. */
  readonly ttlMs: number;
  /** The error for the first invalid record that was skipped; `null` if none was. */
  readonly fault: MalformedError | null;
}

const NO_RECORDS: readonly unknown[] = ['ENODATA', 'ENOTFOUND'];

/** Sends one query. @throws MalformedError, or the resolver's error */
async function queryDns(resolver: DnsResolver, question: DnsQuestion): Promise<DnsAnswer> {
  try {
    if (question.type === 'SRV')
      return parseSrvRecords(checkLength(await resolver.resolveSrv(question.name), question));
    const records = await resolver[question.type === 'A' ? 'resolve4' : 'resolve6'](question.name, { ttl: true });
    return parseAddressRecords(checkLength(records, question), question);
  } catch (error) {
    if (NO_RECORDS.includes((error as { readonly code?: unknown } | null)?.code))
      return { endpoints: [], ttlMs: 0, fault: null };
    throw error;
  }
}

/** Merges lists into one sorted list, with the best record of each server. */
export function mergeEndpoints(lists: Iterable<readonly Endpoint[]>): readonly Endpoint[] {
  const sorted = [...lists].flat().sort(compareEndpoints);
  const nodes = new Map<string, Endpoint>();
  for (const endpoint of sorted) nodes.getOrInsert(endpoint.node, endpoint);
  return [...nodes.values()];
}

function compareEndpoints(a: Endpoint, b: Endpoint): number {
  const byPriority = (a.priority ?? 0) - (b.priority ?? 0);
  if (byPriority !== 0) return byPriority;
  if (a.node !== b.node) return a.node < b.node ? -1 : 1;
  return (b.weight ?? 1) - (a.weight ?? 1);
}

const LABEL = /^[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?$/;

/** Normalizes a host name to lower case without a trailing dot. Returns `undefined` if it is invalid. */
function canonicalHostName(text: unknown): string | undefined {
  if (typeof text !== 'string' || text.length > 254) return undefined;
  const name = text.toLowerCase().replace(/\.$/, '');
  const isName = name.length <= 253 && name.split('.').every((label) => LABEL.test(label));
  return isName && !isIPv4(name) ? name : undefined;
}

/** Validates a host name and returns its canonical form. @throws InvalidOptionError */
export function checkHostName(option: string, text: unknown): string {
  const name = canonicalHostName(text);
  if (name === undefined)
    throw new InvalidOptionError(option, text, 'a host name in ASCII, such as api.example.com, not an address');
  return name;
}

function checkLength<T>(records: readonly T[], { name, type, maxNodes }: DnsQuestion): readonly T[] {
  const isList: boolean = Array.isArray(records); // a user's resolver may return anything
  if (!isList) throw new MalformedError(`the answer for ${name} (${type}) is not a list of records`);
  if (records.length <= maxNodes) return records;
  throw new MalformedError(`${name} has ${records.length} ${type} records, more than maxNodes, which is ${maxNodes}`);
}

/** The unspecified addresses. Connecting to them would reach the local machine. */
const UNSPECIFIED = new Set(['0.0.0.0', '::']);

function parseAddressRecords(records: readonly AddressRecord[], { name, type, port }: DnsQuestion): DnsAnswer {
  const isAddress = type === 'A' ? isIPv4 : isIPv6;
  let fault: MalformedError | null = null;
  const endpoints = records.flatMap((record): Endpoint[] => {
    const ip = isAddress(record.address) ? canonicalIp(record.address) : null;
    if (ip === null) throw new MalformedError(`an ${type} record of ${name} has an invalid address`);
    if (!UNSPECIFIED.has(ip)) return [{ node: formatAddress(ip, port) }];
    const meaning = 'which no server can have; a DNS filter may be blocking this name';
    fault ??= new MalformedError(`an ${type} record of ${name} is ${ip}, ${meaning}`);
    return [];
  });
  if (endpoints.length === 0 && fault !== null) throw fault as MalformedError;
  // Node.js gives the time to live of only the first 256 records.
  const ttl = records.reduce((least, record) => (record.ttl >= 0 ? Math.min(least, record.ttl) : least), Infinity);
  return { endpoints, ttlMs: ttl < Infinity ? ttl * 1000 : 0, fault };
}

/** The weight used for SRV weight 0: a hundredth of the smallest nonzero weight. */
const WEIGHT_OF_ZERO = 0.01;

/**
 * Reads SRV records (RFC 2782). Weight 0 means a tiny share, or equal shares if all records of that priority have
 * weight 0. The target "." means that there is no such service.
 */
function parseSrvRecords(records: readonly SrvRecord[]): DnsAnswer {
  const available = records.filter((record) => record.name !== '' && record.name !== '.');
  const prioritiesWithWeights = new Set(available.filter(({ weight }) => weight > 0).map(({ priority }) => priority));
  let fault: MalformedError | null = null;
  const endpoints = available.flatMap(({ name, port, priority, weight }): Endpoint[] => {
    const host = canonicalHostName(name);
    if (host === undefined || !isUint16(port) || port === 0 || !isUint16(priority) || !isUint16(weight)) {
      fault ??= new MalformedError(`the SRV record of ${name} has an invalid target, port, priority or weight`);
      return [];
    }
    const share = weight > 0 ? weight : prioritiesWithWeights.has(priority) ? WEIGHT_OF_ZERO : 1;
    return [{ node: formatAddress(host, port), weight: share, priority }];
  });
  if (endpoints.length === 0 && fault !== null) throw fault as MalformedError;
  return { endpoints, ttlMs: 0, fault };
}

function isUint16(value: number): boolean {
  return Number.isInteger(value) && value >= 0 && value <= 65_535;
}

/** The answer to a query, or its error or timeout. */
export type DnsOutcome = DnsAnswer | { readonly error: unknown };

/** Options for one round of DNS queries. */
export interface DnsRoundOptions {
  /** @defaultValue a new resolver for each round, which reads the system's current servers and can be cancelled */
  readonly resolver: DnsResolver | undefined;
  /** @defaultValue the system's DNS servers */
  readonly servers: readonly string[] | undefined;
  readonly timeoutMs: number;
  readonly clock: Clock;
}

/**
 * The resolution delay of RFC 8305: how long to wait for the other queries after the first answer. Some queries are
 * never answered.
 */
const RESOLUTION_DELAY_MS = 50;

/**
 * Sends all queries at once, and calls `done` with their outcomes when all are answered or the time is up. If some are
 * slow, `onPartial` gets the early outcomes, with the open queries as timeouts. Returns a function that cancels the
 * round.
 */
export function runQueryRound(
  questions: readonly DnsQuestion[],
  options: DnsRoundOptions,
  onPartial: (outcomes: readonly DnsOutcome[]) => void,
  done: (outcomes: readonly DnsOutcome[]) => void,
): Cancel {
  const { timeoutMs, clock } = options;
  const ownedResolver = options.resolver === undefined ? new FailoverResolver(options) : undefined;
  const outcomes = new Map<DnsQuestion, DnsOutcome>();
  const currentOutcomes = (): DnsOutcome[] =>
    questions.map((question) => outcomes.get(question) ?? { error: timeoutError(question, timeoutMs) });
  let isDone = false;
  let stopDelay: Cancel | undefined;
  const cancel = (): void => {
    isDone = true;
    stopTimer();
    stopDelay?.();
    ownedResolver?.cancel();
  };
  const end = (): void => {
    if (isDone) return;
    cancel();
    done(currentOutcomes());
  };
  const stopTimer = onFairTimeout(clock, timeoutMs, end);
  for (const question of questions) {
    void (ownedResolver?.query(question) ?? queryDns(options.resolver!, question))
      .catch((error: unknown) => ({ error }))
      .then((outcome) => {
        outcomes.set(question, outcome);
        if (outcomes.size === questions.length) end();
        else if (!isDone && 'endpoints' in outcome && outcome.endpoints.length > 0)
          stopDelay ??= clock.after(RESOLUTION_DELAY_MS, () => onPartial(currentOutcomes()));
      });
  }
  return cancel;
}

/** The error codes with which a DNS server says that it cannot answer, although another one may. */
const SERVER_FAULTS: readonly unknown[] = ['ESERVFAIL', 'EREFUSED', 'ENOTIMP', 'EFORMERR', 'EBADRESP'];

/**
 * Retries a query on the next DNS server after an error response such as SERVFAIL. The `Resolver` of Node.js tries the
 * next server only if there is no response.
 */
class FailoverResolver {
  readonly #timeoutMs: number;
  /** The resolver at index `i` skips the first `i` servers. Empty once cancelled. */
  readonly #resolvers: Resolver[];

  constructor(options: DnsRoundOptions) {
    this.#timeoutMs = options.timeoutMs;
    this.#resolvers = [createResolver(options)];
  }

  async query(question: DnsQuestion, skipped = 0): Promise<DnsAnswer> {
    try {
      return await queryDns(this.#resolvers[skipped]!, question);
    } catch (error) {
      const servers = this.#resolvers[skipped]?.getServers().slice(1) ?? [];
      if (servers.length === 0 || !SERVER_FAULTS.includes((error as NodeJS.ErrnoException).code)) throw error;
      this.#resolvers[skipped + 1] ??= createResolver({ servers, timeoutMs: this.#timeoutMs });
      return await this.query(question, skipped + 1);
    }
  }

  cancel(): void {
    for (const resolver of this.#resolvers.splice(0)) resolver.cancel();
  }
}

function timeoutError({ name, type }: DnsQuestion, timeoutMs: number): TimeoutError {
  return new TimeoutError(`the query for ${type} records of ${name}`, timeoutMs, { outcome: 'failed' });
}

/** A resolver that resends a query once within `timeoutMs`. @throws TypeError for invalid servers */
export function createResolver({ servers, timeoutMs }: Pick<DnsRoundOptions, 'servers' | 'timeoutMs'>): Resolver {
  const resolver = new Resolver({ timeout: Math.ceil(timeoutMs / 3), tries: 2 });
  if (servers !== undefined) resolver.setServers(servers);
  return resolver;
}
