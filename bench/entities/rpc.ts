import { defineService, implement, method, rpcClient, rpcServer, type } from 'quorate/rpc';
import { openClient, openServer } from '../rpc/transport.ts';
import type { Contender } from './contender.ts';

const say = method({ input: type<readonly [key: string, text: string]>(), output: type<string>() });
const echo = defineService('echo', { sync: say, async: say });

/** Plain RPC with default options and no middleware. It sends the key, and does nothing with it. */
export const rpc: Contender = {
  async serve() {
    const { transport, address } = await openServer();
    const services = [implement(echo, { sync: ([, text]) => text, async: async ([, text]) => text })];
    rpcServer({ services }).listen(transport);
    return address;
  },
  async connect(address) {
    const client = rpcClient({ transport: await openClient(address), servers: ['server'] }).service(echo);
    return (key, name, text) => client[name]([key, text]);
  },
};
