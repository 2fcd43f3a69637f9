import { expect, it } from 'vitest';
import { QuorateError } from '../../../src/base/core/errors.js';
import type { Transport } from '../../../src/base/core/transport.js';
import type { Requests } from '../../../src/io/requests/request.js';
import { LeaderRoute } from '../../../src/replication/sessions/leader-route.js';

it('tries the given address of a member and the one of the log in turns', async () => {
  const peer = { id: 'a', address: 'given', connected: true };
  let reachedAt = 'given';
  const setAddress = (_: string, address: string): void => void (peer.address = address);
  const transport = { id: 'client', status: () => ({ peers: [peer] }), setAddress } as unknown as Transport;
  const request = (_: string, body: unknown): Promise<unknown> => {
    peer.connected = peer.address === reachedAt;
    if (!peer.connected) return Promise.reject(new QuorateError('unreachable', 'a is away'));
    return Promise.resolve(body === 'members' ? { a: 'logged' } : 'answer');
  };
  const route = new LeaderRoute({ transport, requests: { request } as unknown as Requests, members: ['a'] });
  expect(await route.ask('question')).toBe('answer');
  expect(peer.address).toBe('given');
  for (reachedAt of ['logged', 'given']) {
    await expect(route.ask('question')).rejects.toMatchObject({ code: 'unreachable' });
    expect(await route.ask('question')).toBe('answer');
  }
});
