const IPV4 = /^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(?:\.(?!$)|$)){4}$/;
const GROUP = /^[\da-f]{1,4}$/i;

/**
 * Returns the canonical form of an IP address, or `null` if the string is not an IP address. IPv4 must be four decimal
 * numbers without leading zeros. IPv6 is formatted as in RFC 5952: lower case, no leading zeros, and `::` for the
 * longest run of zeros. An IPv4-mapped address (`::ffff:10.0.0.7`, as dual-stack sockets report their peers) becomes
 * plain IPv4. Host names are rejected. So are zones (`fe80::1%eth0`), because an interface name means nothing on
 * another machine.
 */
export function canonicalIp(text: string): string | null {
  if (typeof text !== 'string') return null;
  if (IPV4.test(text)) return text;
  const groups = parseIpv6(text);
  return groups === null ? null : formatIpv6(groups);
}

/** Parses an IPv6 address into its eight 16-bit groups. Returns `null` if it is invalid. */
export function parseIpv6(text: string): number[] | null {
  const halves = expandIpv4Suffix(text)?.split('::');
  if (halves === undefined || halves.length > 2) return null;
  const [head, tail] = [parseGroups(halves[0]!), parseGroups(halves[1] ?? '')];
  if (head === null || tail === null) return null;
  const missing = 8 - head.length - tail.length;
  if (halves.length === 1 ? missing !== 0 : missing < 1) return null;
  return [...head, ...new Array<number>(missing).fill(0), ...tail];
}

/** Converts a trailing IPv4 address to two hexadecimal groups. */
function expandIpv4Suffix(text: string): string | null {
  if (!text.includes('.')) return text;
  const ipv4 = text.slice(text.lastIndexOf(':') + 1);
  if (ipv4 === text || !IPV4.test(ipv4)) return null;
  const [a, b, c, d] = ipv4.split('.').map(Number) as [number, number, number, number];
  return `${text.slice(0, -ipv4.length)}${(a * 256 + b).toString(16)}:${(c * 256 + d).toString(16)}`;
}

function parseGroups(text: string): number[] | null {
  if (text === '') return [];
  const groups = text.split(':');
  return groups.every((group) => GROUP.test(group)) ? groups.map((group) => parseInt(group, 16)) : null;
}

function formatIpv6(groups: readonly number[]): string {
  if (groups.slice(0, 5).every((group) => group === 0) && groups[5] === 0xffff) {
    const [high, low] = [groups[6]!, groups[7]!];
    return `${high >> 8}.${high & 255}.${low >> 8}.${low & 255}`;
  }
  // The outer colons make the first and last groups look like the others.
  const text = `:${groups.map((group) => group.toString(16)).join(':')}:`;
  // The sort is stable, so the first of the longest runs of zeros wins.
  const zeros = text.match(/(:0){2,}:/g)?.sort((a, b) => b.length - a.length)[0];
  return (zeros ? text.replace(zeros, '::') : text).replace(/^:(\w)|(\w):$/g, '$1$2');
}
