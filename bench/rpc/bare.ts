import { openRequests } from 'quorate/host';
import type { Contender } from './contender.ts';
import { openClient, openServer } from './transport.ts';

/** `openRequests` alone: without names, types, checks or metadata. */
export const bare: Contender = {
  async serve() {
    const { transport, address } = await openServer();
    openRequests(transport.channel('bare'), { handler: (body) => body });
    return address;
  },
  async connect(address) {
    const transport = await openClient(address);
    const requests = openRequests(transport.channel('bare'));
    return { call: (text) => requests.request('server', text) };
  },
};
