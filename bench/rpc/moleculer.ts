import { ServiceBroker } from 'moleculer';
import { freePort } from '../ports.ts';
import type { Contender } from './contender.ts';

/** Moleculer over its TCP transporter, with UDP discovery disabled. */
function broker(nodeID: string, options: object): ServiceBroker {
  const transporter = { type: 'TCP' as const, options: { udpDiscovery: false, ...options } };
  return new ServiceBroker({ nodeID, transporter, logger: false });
}

export const moleculer: Contender = {
  async serve() {
    const [serverPort, clientPort] = [await freePort(), await freePort()];
    const urls = [`tcp://127.0.0.1:${serverPort}/server`, `tcp://127.0.0.1:${clientPort}/client`];
    const server = broker('server', { port: serverPort, urls });
    server.createService({ name: 'echo', actions: { say: ({ params }) => (params as { text: string }).text } });
    await server.start();
    return JSON.stringify({ port: clientPort, urls });
  },
  async connect(address) {
    const client = broker('client', JSON.parse(address) as object);
    await client.start();
    await client.waitForServices('echo');
    return { call: (text) => client.call('echo.say', { text }) };
  },
};
