/**
 * Parses the first packet of a Remote Desktop (RDP) connection: a TPKT header (RFC 1006), an X.224 connection request,
 * and an optional cookie by which the client can be routed.
 */
import { MalformedError } from '../../core/errors.ts';

const TPKT_VERSION = 3;
const TPKT_BYTES = 4;
const CONNECTION_REQUEST = 0xe;
/** The length of the headers before the cookie. */
const FIXED_BYTES = 11;
/** The largest packet. The X.224 length indicator counts the bytes after it, at most 254. */
const MAX_BYTES = 259; // TPKT_BYTES + 1 + 254, as a literal so that it can be tree-shaken

/**
 * Reads the cookie from the first packet of a Remote Desktop client (`Cookie: mstshash=USER`, MS-RDPBCGR 2.2.1.1). Use
 * it as a key that returns users to their session, like HAProxy's `balance rdp-cookie`. Returns `'incomplete'` while
 * more of the packet is needed; `cookie` is null when there is none. Pass the packet on to the server.
 *
 * @param name - the cookie's name, case-insensitive. Default: 'mstshash'
 * @throws MalformedError if the packet is not a connection request
 */
export function rdpCookie(bytes: Uint8Array, name = 'mstshash'): { readonly cookie: string | null } | 'incomplete' {
  const [version = TPKT_VERSION, , high, low, indicator, type] = bytes;
  if (version !== TPKT_VERSION) throw malformedError('its first byte is not 3');
  if (high === undefined || low === undefined) return 'incomplete';
  const length = high * 256 + low;
  if (length < FIXED_BYTES || length > MAX_BYTES) throw malformedError(`its length of ${length} is out of range`);
  if (indicator !== undefined && indicator !== length - TPKT_BYTES - 1)
    throw malformedError('its two length fields disagree');
  if (type !== undefined && type >> 4 !== CONNECTION_REQUEST) throw malformedError('it is a packet of another type');
  if (bytes.length < length) return 'incomplete';

  const text = String.fromCharCode(...bytes.subarray(FIXED_BYTES, length));
  if (!/^cookie:/i.test(text)) return { cookie: null };
  const end = text.indexOf('\r\n');
  if (end === -1) throw malformedError('its cookie does not end with CRLF');
  const [, key, cookie] = /^cookie:[ \t]*([^= \t]+)=([^]*)$/i.exec(text.slice(0, end)) ?? [];
  return { cookie: key?.toLowerCase() === name.toLowerCase() ? cookie! : null };
}

function malformedError(problem: string): MalformedError {
  return new MalformedError(`invalid RDP (X.224) connection request: ${problem}`);
}
