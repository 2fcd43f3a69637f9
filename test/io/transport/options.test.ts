import { expect, it } from 'vitest';
import { createTransport } from '../../../src/entries/transport/custom.js';
import { openGossipTransport } from '../../../src/entries/transport/gossip.js';
import { MemoryNetwork } from '../../../src/entries/transport/memory.js';
import { openTcpTransport } from '../../../src/entries/transport/tcp.js';
import { openUdpTransport } from '../../../src/entries/transport/udp.js';
import { openWebSocketTransport } from '../../../src/entries/transport/websocket/node.js';
import { catchWarnings } from '../../warnings.js';

const listen = { host: '127.0.0.1', port: 0 };
const options = { id: 'a', cluster: 'test', listen };
const secret = 'a secret of twenty-seven bytes';
const all = [openTcpTransport, openWebSocketTransport, openUdpTransport, openGossipTransport];

it.each(all)('warns of a misspelt secret: %o', async (open) => {
  for (const name of ['secrets', 'Secret', 'secert', 'sharedSecret']) {
    const warnings = catchWarnings();
    await (await open({ ...options, [name]: secret })).close();
    expect(warnings).toMatchObject([{ message: expect.stringContaining('WITHOUT secret') }]);
  }
});

it.each([openTcpTransport, openWebSocketTransport])('warns of a misspelt tls: %o', async (open) => {
  for (const name of ['ssl', 'TLS', 'tlsOptions']) {
    const warnings = catchWarnings();
    await (await open({ ...options, [name]: {} })).close();
    expect(warnings).toMatchObject([{ message: expect.stringContaining('WITHOUT tls') }]);
  }
});

it('warns of unknown keys in listen, tls and the options of channels', async () => {
  const warnings = catchWarnings();
  for (const [i, open] of all.entries()) {
    await (await open({ ...options, listen: { ...listen, [`backlog${i}`]: 1 } })).close();
  }
  const tls = { ca: [], clientCertificate: false };
  await expect(openTcpTransport({ ...options, tls })).rejects.toMatchObject({ option: 'tls.ca' });
  new MemoryNetwork().transport('a', { feature: [] } as object).channel('c', { streams: true } as object);
  expect(warnings.map(({ message }) => message.replace(/is not an option of|; remove.*/g, ''))).toEqual([
    ...all.map((_, i) => `backlog${i}  listen`),
    'clientCertificate  tls; did you mean clientCertificates?',
    'feature  transport; did you mean features?',
    'streams  channel; did you mean stream?',
  ]);
});

it.each(['', 'ä', 'a\nb', 'x'.repeat(256)])(
  'a custom transport refuses an address that a packet cannot hold: %#',
  (address) => {
    const custom = { id: 'a', send() {} };
    expect(() => createTransport({ ...custom, address })).toThrow(/^address is/);
    expect(() => createTransport(custom).setAddress('b', address)).toThrow(/^address is/);
  },
);
