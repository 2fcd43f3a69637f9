import { formatAddress } from '../../base/core/address.js';
import { describeValue, MalformedError, QuorateError } from '../../base/core/errors.js';
import type { Endpoint } from '../health/endpoint.js';
import { fieldsOf, type Fields } from './answers.js';
import type { Copy } from './list-watch.js';

/** Which servers are wanted of a Service. */
export interface Wanted {
  readonly service: string;
  readonly namespace: string;
  readonly port: string | undefined;
  readonly family: 'IPv4' | 'IPv6' | undefined;
  readonly maxNodes: number;
}

/** An endpoint that can take requests. */
interface Pod {
  readonly host: string;
  readonly zone: string | undefined;
  readonly isTerminating: boolean;
}

/** What is kept of an EndpointSlice. */
interface Slice {
  readonly family: unknown;
  /** By name, which is empty for the only port of a Service. */
  readonly ports: ReadonlyMap<string, number>;
  readonly pods: readonly Pod[];
  /** Also those that cannot take requests. */
  readonly hasEndpoints: boolean;
  /** The first thing that was left out because it cannot be used. */
  readonly fault: string | undefined;
}

/** The servers of a Service, and what its operator should know. */
export interface Joined {
  /** `undefined` if the options do not fit the Service, so that there is no telling. */
  readonly servers: readonly Endpoint[] | undefined;
  readonly faults: readonly string[];
}

/** The EndpointSlices of one Service. */
export class Slices implements Copy {
  readonly #wanted: Wanted;
  readonly #byName = new Map<string, Slice>();
  /** Of all slices. Kept, or a list would take quadratic time. */
  #size = 0;

  constructor(wanted: Wanted) {
    this.#wanted = wanted;
  }

  /** @throws MalformedError; QuorateError with code `too-large` */
  put(name: string, object: Fields): void {
    const { service, maxNodes } = this.#wanted;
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

  /** O(n log n). */
  join(): Joined {
    const { port, family } = this.#wanted;
    const all = [...this.#byName.keys()].sort().map((name) => this.#byName.get(name)!);
    if (all.length === 0) return { servers: [], faults: ['has no EndpointSlices; check its name and its namespace'] };
    const faults = all.flatMap(({ fault }) => fault ?? []);
    if (all.every(({ pods }) => pods.length === 0)) return { servers: [], faults };

    // Ready or not: the slices of two families learn of a change one after the other.
    const filled = all.filter(({ hasEndpoints }) => hasEndpoints);
    const chosen = family ?? (filled.some((slice) => slice.family === 'IPv4') ? 'IPv4' : 'IPv6');
    const slices = filled.filter((slice) => slice.family === chosen);
    if (slices.length === 0)
      return { servers: undefined, faults: [...faults, `has no ${chosen} addresses; change family`] };

    // Also of slices without ready pods: which port is meant must not depend on which pods are ready.
    const names = [...new Set(all.flatMap(({ ports }) => [...ports.keys()]))].sort();
    const name = port ?? (names.length === 1 ? names[0] : undefined);
    if (name === undefined || !names.includes(name))
      return { servers: undefined, faults: [...faults, portFault(port, names)] };
    return { servers: serversOf(slices, name), faults };
  }
}

/** An empty slice counts too, so that their number has a limit. */
function sizeOf(slice: Slice | undefined): number {
  return slice === undefined ? 0 : Math.max(slice.pods.length, 1);
}

function portFault(port: string | undefined, names: readonly string[]): string {
  if (names.length === 0) return 'has no port; add one to it';
  if (names.length === 1 && names[0] === '') return 'has one port, without a name; leave out the option port';
  const has = port === undefined ? 'has several ports' : `has no port named ${port}`;
  return `${has}; set port to one of ${names.map(describeValue).join(', ')}`;
}

/** A pod can be in two slices while it moves. Pods of different versions can have different numbers for a port, or lack it. */
function serversOf(slices: readonly Slice[], portName: string): readonly Endpoint[] {
  const byNode = new Map<string, Pod>();
  for (const { ports, pods } of slices) {
    const port = ports.get(portName);
    if (port === undefined) continue;
    for (const pod of pods) {
      const node = formatAddress(pod.host, port);
      if (byNode.get(node)?.isTerminating !== false) byNode.set(node, pod);
    }
  }
  const hasReady = [...byNode.values()].some(({ isTerminating }) => !isTerminating);
  return [...byNode.keys()].sort().map((node) => {
    const { zone, isTerminating } = byNode.get(node)!;
    return { node, weight: isTerminating && hasReady ? 0 : 1, ...(zone !== undefined && { zone }) };
  });
}

/** Others may write slices for a Service too, so one odd entry must not hold up the rest. @throws MalformedError */
function readSlice(name: string, object: Fields): Slice {
  const family = object['addressType'];
  let fault: string | undefined;
  const leaveOut = (what: string, value: unknown): undefined =>
    void (fault ??= `has the unusable ${what} ${describeValue(value)} in the EndpointSlice ${name}; it is left out`);

  const ports = new Map<string, number>();
  for (const { name: portName, port } of listOf(name, object, 'ports')) {
    const isValid = typeof port === 'number' && Number.isInteger(port) && port >= 1 && port <= 65_535;
    if (isValid) ports.set(typeof portName === 'string' ? portName : '', port);
    else leaveOut('port', port);
  }
  const pods: Pod[] = [];
  if (family !== 'IPv4' && family !== 'IPv6') {
    leaveOut('addressType', family);
    return { family, ports, pods, hasEndpoints: false, fault };
  }
  const endpoints = listOf(name, object, 'endpoints');
  for (const { addresses, conditions, zone } of endpoints) {
    const { ready, serving, terminating } = fieldsOf(conditions);
    const isTerminating = terminating === true;
    if ((isTerminating ? serving : ready) === false) continue;
    const address: unknown = Array.isArray(addresses) ? addresses[0] : undefined;
    const host = hostOf(family, address) ?? leaveOut('address', address);
    const isZone = typeof zone === 'string' && /^[\x21-\x7e]{1,512}$/.test(zone);
    if (zone && !isZone) leaveOut('zone', zone);
    if (host !== undefined) pods.push({ host, zone: isZone ? zone : undefined, isTerminating });
  }
  return { family, ports, pods, hasEndpoints: endpoints.length > 0, fault };
}

/** The server writes an empty list as `null`. @throws MalformedError */
function listOf(name: string, object: Fields, field: string): readonly Fields[] {
  const list = object[field] ?? [];
  if (Array.isArray(list)) return list.map(fieldsOf);
  throw new MalformedError(`${field} of the EndpointSlice ${name} is ${describeValue(list)}; it must be a list`);
}

/** An address in its usual form. IPv4 must have it already: `010.0.0.1` is 10.0.0.1 to Kubernetes, and 8.0.0.1 in a URL. */
function hostOf(family: 'IPv4' | 'IPv6', address: unknown): string | undefined {
  if (typeof address !== 'string' || !(family === 'IPv4' ? /^[\d.]+$/ : /^[\da-f:.]+$/i).test(address))
    return undefined;
  const url = family === 'IPv4' ? `http://${address}` : `http://[${address}]`;
  if (!URL.canParse(url)) return undefined;
  const { hostname } = new URL(url);
  if (family === 'IPv6') return hostname.slice(1, -1);
  return hostname === address && /^(\d+\.){3}\d+$/.test(address) ? address : undefined;
}
