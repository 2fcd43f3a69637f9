/** Converts the EndpointSlices of a Kubernetes Service, each of which lists some of its pods, into one server list. */
import { formatAddress } from '../../core/address.ts';
import { describeValue, MalformedError, QuorateError } from '../../core/errors.ts';
import type { Endpoint } from '../../host/members/endpoint.ts';
import type { ObjectCache } from './list-watch.ts';
import { choosePort, portNumberIn, describePortProblem, type SlicePort } from './ports.ts';
import { fieldsOf, type JsonFields } from './responses.ts';

/** The options that select a Service's servers. */
export interface ServiceSelector {
  readonly service: string;
  readonly namespace: string;
  readonly port: string | number | undefined;
  readonly family: 'IPv4' | 'IPv6' | undefined;
  readonly maxNodes: number;
}

/** An endpoint that can take requests. */
interface Pod {
  readonly host: string;
  readonly zone: string | undefined;
  readonly isTerminating: boolean;
}

/** The parsed fields of an EndpointSlice. */
interface Slice {
  readonly family: unknown;
  readonly ports: readonly SlicePort[];
  readonly pods: readonly Pod[];
  /** Whether the slice has any endpoints, ready or not. */
  readonly hasEndpoints: boolean;
  /** A description of the first invalid entry that was skipped. */
  readonly fault: string | undefined;
}

/** A Service's servers, and any problems to report. */
export interface ResolvedService {
  /** `undefined` if the options do not match the Service, so that the servers are unknown. */
  readonly servers: readonly Endpoint[] | undefined;
  /** Descriptions of problems, each worded to follow the Service's name in an error message. */
  readonly faults: readonly string[];
  /** The port of the servers. */
  readonly port?: SlicePort | undefined;
}

const NO_SLICES = 'has no EndpointSlices; check its name and its namespace. An ExternalName has none: use its DNS name';

/** The EndpointSlices of one Service. */
export class EndpointSlices implements ObjectCache {
  readonly #selector: ServiceSelector;
  readonly #byName = new Map<string, Slice>();
  /**
   * The number of endpoints in all slices. It is a running total, because recounting on each `put` would take quadratic
   * time.
   */
  #size = 0;

  constructor(selector: ServiceSelector) {
    this.#selector = selector;
  }

  /** Adds or replaces a slice. @throws MalformedError; QuorateError with code `too-large` */
  put(name: string, object: JsonFields): void {
    const { service, maxNodes } = this.#selector;
    const slice = readSlice(name, object);
    const size = this.#size - sizeOf(this.#byName.get(name)) + sizeOf(slice);
    if (size > maxNodes)
      throw new QuorateError('too-large', `the Service ${service} has more than ${maxNodes} endpoints; raise maxNodes`);
    this.#byName.set(name, slice);
    this.#size = size;
  }

  delete(name: string): void {
    this.#size -= sizeOf(this.#byName.get(name));
    this.#byName.delete(name);
  }

  /** Merges the slices into one server list, in O(n log n). @param currentPort - the port in use */
  resolve(currentPort?: SlicePort): ResolvedService {
    const { port: portOption, family } = this.#selector;
    const all = [...this.#byName.keys()].sort().map((name) => this.#byName.get(name)!);
    if (all.length === 0) return { servers: [], faults: [NO_SLICES] };
    const faults = all.flatMap(({ fault }) => fault ?? []);
    if (all.every(({ pods }) => pods.length === 0)) return { servers: [], faults };

    // Ignore readiness when choosing the family, because IPv4 and IPv6 slices are updated at different times.
    const nonEmpty = all.filter(({ hasEndpoints }) => hasEndpoints);
    const chosenFamily = family ?? (nonEmpty.some((slice) => slice.family === 'IPv4') ? 'IPv4' : 'IPv6');
    const slices = nonEmpty.filter((slice) => slice.family === chosenFamily);
    if (slices.length === 0)
      return { servers: undefined, faults: [...faults, `has no ${chosenFamily} addresses; change family`] };

    // Include slices without ready pods, so that the choice of port does not depend on readiness.
    const ports = all.flatMap((slice) => slice.ports);
    if (ports.length === 0 && typeof portOption === 'number')
      return { servers: serversOf(slices, () => portOption), faults };
    const port = choosePort(ports, portOption, currentPort);
    if (port === undefined) return { servers: undefined, faults: [...faults, describePortProblem(ports, portOption)] };
    return { servers: serversOf(slices, (slice) => portNumberIn(slice.ports, portOption, port)), faults, port };
  }
}

/**
 * How much a slice counts towards `maxNodes`. An empty slice counts as 1, so that the number of slices is bounded too.
 */
function sizeOf(slice: Slice | undefined): number {
  return slice === undefined ? 0 : Math.max(slice.pods.length, 1);
}

/**
 * Builds the sorted server list. A pod can briefly be in two slices, so duplicates are removed. The port is looked up
 * per slice, because pods of different versions may use different numbers for it, or lack it.
 */
function serversOf(slices: readonly Slice[], portOf: (slice: Slice) => number | undefined): readonly Endpoint[] {
  const byNode = new Map<string, Pod>();
  for (const slice of slices) {
    const port = portOf(slice);
    if (port === undefined) continue;
    for (const pod of slice.pods) {
      const node = formatAddress(pod.host, port);
      // Of two entries for one address, prefer the one that is not terminating.
      if (byNode.get(node)?.isTerminating !== false) byNode.set(node, pod);
    }
  }
  const hasReady = [...byNode.values()].some(({ isTerminating }) => !isTerminating);
  return [...byNode.keys()].sort().map((node) => {
    const { zone, isTerminating } = byNode.get(node)!;
    return { node, weight: isTerminating && hasReady ? 0 : 1, ...(zone !== undefined && { zone }) };
  });
}

/**
 * Parses a slice. Other controllers may write slices too, so an invalid entry is skipped rather than failing the rest.
 *
 * @throws MalformedError
 */
function readSlice(name: string, object: JsonFields): Slice {
  const family = object['addressType'];
  let fault: string | undefined;
  const skip = (field: string, value: unknown): undefined =>
    void (fault ??= `has the unusable ${field} ${describeValue(value)} in the EndpointSlice ${name}; it is left out`);

  const ports: SlicePort[] = [];
  for (const { name: portName, port, protocol } of listOf(name, object, 'ports')) {
    const isValid = typeof port === 'number' && Number.isInteger(port) && port >= 1 && port <= 65_535;
    const isTcp = (protocol ?? 'TCP') === 'TCP';
    if (isValid) ports.push({ name: typeof portName === 'string' ? portName : '', number: port, isTcp });
    else skip('port', port);
  }
  const pods: Pod[] = [];
  if (family !== 'IPv4' && family !== 'IPv6') {
    skip('addressType', family);
    return { family, ports, pods, hasEndpoints: false, fault };
  }
  const endpoints = listOf(name, object, 'endpoints');
  for (const { addresses, conditions, zone } of endpoints) {
    const { ready, serving, terminating } = fieldsOf(conditions);
    const isTerminating = terminating === true;
    if ((isTerminating ? serving : ready) === false) continue;
    const address: unknown = Array.isArray(addresses) ? addresses[0] : undefined;
    const host = hostOf(family, address) ?? skip('address', address);
    const isZone = typeof zone === 'string' && /^[\x21-\x7e]{1,512}$/.test(zone);
    if (zone && !isZone) skip('zone', zone);
    if (host !== undefined) pods.push({ host, zone: isZone ? zone : undefined, isTerminating });
  }
  return { family, ports, pods, hasEndpoints: endpoints.length > 0, fault };
}

/** Reads an array field of a slice. The API server writes an empty array as `null`. @throws MalformedError */
function listOf(name: string, object: JsonFields, field: string): readonly JsonFields[] {
  const list = object[field] ?? [];
  if (Array.isArray(list)) return list.map(fieldsOf);
  throw new MalformedError(`${field} of the EndpointSlice ${name} is ${describeValue(list)}; it must be a list`);
}

/**
 * Returns the canonical form of an address. IPv4 must already be canonical: `010.0.0.1` is 10.0.0.1 to Kubernetes, but
 * 8.0.0.1 in a URL.
 */
function hostOf(family: 'IPv4' | 'IPv6', address: unknown): string | undefined {
  if (typeof address !== 'string' || !(family === 'IPv4' ? /^[\d.]+$/ : /^[\da-f:.]+$/i).test(address))
    return undefined;
  const url = family === 'IPv4' ? `http://${address}` : `http://[${address}]`;
  if (!URL.canParse(url)) return undefined;
  const { hostname } = new URL(url);
  if (family === 'IPv6') return hostname.slice(1, -1);
  return hostname === address && /^(\d+\.){3}\d+$/.test(address) ? address : undefined;
}
