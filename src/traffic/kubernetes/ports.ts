import { describeValue } from '../../base/core/errors.js';

/** A port of an EndpointSlice. */
export interface Port {
  /** Empty if the Service has a single, unnamed port. */
  readonly name: string;
  readonly number: number;
  readonly isTcp: boolean;
}

/**
 * Chooses a port from all slices of a Service. Returns `undefined` if none matches or the choice is ambiguous.
 *
 * @param wanted - the option `port`
 * @param before - the port in use. It also matches by number, because an unnamed port gains a name when a second port
 *   is added
 */
export function choosePort(
  ports: readonly Port[],
  wanted: string | number | undefined,
  before?: Port,
): Port | undefined {
  const tcp = ports.filter(({ isTcp }) => isTcp);
  const named = (name?: string): Port | undefined => ports.find((port) => port.name === name);
  const numbered = (number?: number): Port | undefined => [...tcp, ...ports].find((port) => port.number === number);
  if (typeof wanted === 'string') return named(wanted);
  if (wanted !== undefined) return numbered(wanted) ?? named(before?.name);
  return named(before?.name) ?? numbered(before?.number) ?? onlyOf(tcp) ?? onlyOf(ports);
}

/**
 * The number of the chosen port in one slice. A renamed port reaches the slices one at a time, so it also matches by
 * number.
 */
export function numberIn(
  ports: readonly Port[],
  wanted: string | number | undefined,
  chosen: Port,
): number | undefined {
  const named = ports.find(({ name }) => name === chosen.name);
  if (named !== undefined || typeof wanted === 'string') return named?.number;
  return ports.find(({ number, isTcp }) => number === chosen.number && isTcp === chosen.isTcp)?.number;
}

/** Explains why {@link choosePort} found no port, and how to fix that. */
export function portFault(ports: readonly Port[], wanted: string | number | undefined): string {
  const names = [...new Set(ports.map(({ name }) => name))].sort();
  if (names.length === 0) return 'has no port; add one to it, or set port to the number that its pods listen on';
  if (names.length === 1 && names[0] === '') return 'has one port, without a name; leave out the option port';
  const remedy = `set port to one of ${names.map(describeValue).join(', ')}`;
  if (typeof wanted === 'number') return `has no pod that listens on port ${wanted}; ${remedy}`;
  return `${wanted === undefined ? 'has several ports' : `has no port named ${wanted}`}; ${remedy}`;
}

function onlyOf(ports: readonly Port[]): Port | undefined {
  return ports.every(({ name }) => name === ports[0]!.name) ? ports[0] : undefined;
}
