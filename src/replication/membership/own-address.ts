import { formatAddress, parseAddress } from '../../core/address.ts';
import type { Transport } from '../../core/transport.ts';
import { parseGpid, parseOption, type Gpid } from '../../id/gpid.ts';

/**
 * The address to advertise: the transport's listen address, with a wildcard host replaced by the IP address in the
 * global process id (`gpid`).
 */
export function addressOf(transport: Transport, gpid: Gpid | string): string | null {
  const { address } = transport.status();
  if (address === null || !/^(0\.0\.0\.0|\[::\]):\d+$/.test(address)) return address;
  const { ip } = typeof gpid === 'string' ? parseOption('gpid', gpid, parseGpid) : gpid;
  return formatAddress(ip, parseAddress('address', address).port);
}
