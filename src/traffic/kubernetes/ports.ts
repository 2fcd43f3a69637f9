/** Decides which port of a Kubernetes Service to send requests to. */
import { describeValue } from '../../core/errors.ts';

/** A port of an EndpointSlice. */
export interface SlicePort {
  /** Empty if the Service has a single, unnamed port. */
  readonly name: string;
  readonly number: number;
  readonly isTcp: boolean;
}

/**
 * Chooses a port from all slices of a Service. Returns `undefined` if none matches or the choice is ambiguous.
 *
 * @param portOption - the option `port`
 * @param current - the port in use. It also matches by number, because an unnamed port gains a name when a second port
 *   is added
 */
export function choosePort(
  ports: readonly SlicePort[],
  portOption: string | number | undefined,
  current?: SlicePort,
): SlicePort | undefined {
  const tcp = ports.filter(({ isTcp }) => isTcp);
  const byName = (name?: string): SlicePort | undefined => ports.find((port) => port.name === name);
  const byNumber = (number?: number): SlicePort | undefined =>
    [...tcp, ...ports].find((port) => port.number === number);
  if (typeof portOption === 'string') return byName(portOption);
  if (portOption !== undefined) return byNumber(portOption) ?? byName(current?.name);
  return byName(current?.name) ?? byNumber(current?.number) ?? solePort(tcp) ?? solePort(ports);
}

/**
 * Finds the number of the chosen port in one EndpointSlice. If the name is not found, it matches by number, because
 * after a port is renamed some slices still have the old name.
 */
export function portNumberIn(
  ports: readonly SlicePort[],
  portOption: string | number | undefined,
  chosen: SlicePort,
): number | undefined {
  const named = ports.find(({ name }) => name === chosen.name);
  if (named !== undefined || typeof portOption === 'string') return named?.number;
  return ports.find(({ number, isTcp }) => number === chosen.number && isTcp === chosen.isTcp)?.number;
}

/** Explains why {@link choosePort} found no port, and how to fix that. */
export function describePortProblem(ports: readonly SlicePort[], portOption: string | number | undefined): string {
  const names = [...new Set(ports.map(({ name }) => name))].sort();
  if (names.length === 0) return 'has no port; add one to it, or set port to the number that its pods listen on';
  if (names.length === 1 && names[0] === '') return 'has one port, without a name; leave out the option port';
  const remedy = `set port to one of ${names.map(describeValue).join(', ')}`;
  if (typeof portOption === 'number') return `has no pod that listens on port ${portOption}; ${remedy}`;
  return `${portOption === undefined ? 'has several ports' : `has no port named ${portOption}`}; ${remedy}`;
}

/** Returns the first port if all entries have the same name, which means that the Service has only one such port. */
function solePort(ports: readonly SlicePort[]): SlicePort | undefined {
  return ports.every(({ name }) => name === ports[0]!.name) ? ports[0] : undefined;
}
