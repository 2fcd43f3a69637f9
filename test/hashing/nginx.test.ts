import { createHash } from 'node:crypto';
import { crc32 as zlib } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { NginxRing, type Nodes } from 'quorate/hashing';
import { consistentHashSuite } from './consistent-hash-suite.ts';

consistentHashSuite('NginxRing', {
  make: (nodes) => new NginxRing(nodes),
  historyFree: true,
  minimal: true,
  weights: true,
  peakOfTen: 1.3,
});

const [a, b, c, d] = ['127.0.0.1:19001', '127.0.0.1:19002', '127.0.0.1:19003', '127.0.0.2:19001'] as const;
const [noPort, socket, host] = ['127.0.0.3', 'unix:/tmp/a.sock', 'localhost:19004'] as const;

/**
 * Results from nginx 1.22.1 on Debian 12 with `hash $arg_k consistent`, for key-0 to key-1999. Each upstream was a
 * loopback server that returns its name. `first` is the first ten responses; `all` is the MD5 of all, one per line.
 */
const referenceResults: { name: string; nodes: Nodes; down?: string; first: string[]; all: string }[] = [
  {
    name: 'addresses, a name, no port, a socket',
    nodes: [a, b, c, d, noPort, socket, host],
    first: [host, socket, c, noPort, b, d, host, host, d, a],
    all: 'e5c35d3c3dad44ce440060edd9524559',
  },
  {
    name: 'weights',
    nodes: [[a, 3], b, [d, 2], [socket, 5]],
    first: [socket, d, socket, socket, d, a, socket, a, socket, a],
    all: '7b20418f7169e7de078d2ec2b2b1f2e3',
  },
  {
    name: 'one that is down',
    nodes: [a, b, c, d],
    down: b,
    first: [c, c, c, d, a, d, a, a, d, a],
    all: 'ad2ef106e9bd3289419bd054b40ea485',
  },
];

describe('NginxRing', () => {
  it.each(referenceResults)('agrees with nginx on $name', ({ nodes, down, first, all }) => {
    const ring = new NginxRing(nodes);
    const placed = Array.from({ length: 2000 }, (_, i) => ring.getN(`key-${i}`, 2).find((node) => node !== down)!);
    expect(placed.slice(0, 10)).toEqual(first);
    expect(createHash('md5').update(placed.join('\n')).digest('hex')).toBe(all);
    if (down === undefined) return;
    ring.add(down, 0);
    expect(placed).toEqual(Array.from({ length: 2000 }, (_, i) => ring.get(`key-${i}`)));
  });

  it('matches a naive implementation of the nginx layout', () => {
    const servers = ['10.0.0.1:80', '10.0.0.2', 'UNIX:/run/x:1', '[::1]:8080', 'backend.example:', '77', 'ä:5'];
    const points = plainPoints(servers);
    const ring = new NginxRing(servers);
    for (let i = 0; i < 3000; i++) {
      const hash = zlib(Buffer.from(`user/${i}`));
      expect(ring.get(`user/${i}`)).toBe((points.find((point) => point.hash >= hash) ?? points[0]!).server);
    }
  });

  it('keeps only the first node by name when virtual nodes collide', () => {
    const ring = new NginxRing(['h', 'h:']); // a missing port and an empty port hash identically
    expect(ring.points).toBe(160);
    expect([ring.get('key'), ring.getN('key', 2)]).toEqual(['h', ['h']]);
    ring.remove('h');
    expect(ring.get('key')).toBe('h:');
  });

  it('places the empty key on the first virtual node, whereas nginx uses round robin', () => {
    expect(new NginxRing([a, b]).get('')).toBe(plainPoints([a, b])[0]!.server);
  });

  it('rejects weights that nginx does not support', () => {
    expect(() => new NginxRing([['a', 0.5]])).toThrow('weight of a is 0.5; it must be a whole number');
    expect(() => new NginxRing().add('a', 1e9)).toThrow('weight of a is 1000000000');
  });
});

/** Computes the virtual nodes as the nginx source does, with zlib's CRC-32. */
function plainPoints(servers: readonly string[]): { readonly hash: number; readonly server: string }[] {
  const points = [...servers].sort().flatMap((server) => {
    const unix = server.toLowerCase().startsWith('unix:');
    const colon = server.lastIndexOf(':');
    const hasPort = !unix && colon >= 0 && [...server.slice(colon + 1)].every((c) => c >= '0' && c <= '9');
    const host = unix ? server.slice(5) : hasPort ? server.slice(0, colon) : server;
    const base = Buffer.concat([Buffer.from(host), Buffer.of(0), Buffer.from(hasPort ? server.slice(colon + 1) : '')]);
    const previous = Buffer.alloc(4);
    return Array.from({ length: 160 }, () => {
      const hash = zlib(Buffer.concat([base, previous]));
      previous.writeUInt32LE(hash);
      return { hash, server };
    });
  });
  return points.sort((x, y) => x.hash - y.hash);
}
