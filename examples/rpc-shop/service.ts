/** One process of the shop: the store, or an instance of a service. The parent chooses which, and stops the process. */
import { Registry, Settings } from 'quorate/coordination';
import { connectStore, openStore } from 'quorate/coordination/node';
import { openConfig, sharedSettings } from 'quorate/config';
import { rpcServer, tracing } from 'quorate/rpc';
import { openTcpTransport } from 'quorate/transport/tcp';
import { serveParent, sendToParent } from '../helpers/child-service.ts';
import { settings as schema } from './contracts.ts';
import { frontService } from './front.ts';
import { paymentService } from './payment.ts';
import type { Event, Service, Start } from './protocol.ts';
import { stockService } from './stock.ts';

const SERVICES = { front: frontService, payment: paymentService, stock: stockService };

/** Failures here are deliberate, and show up in the order counts. A real service would log them. */
const onError = (): void => {};

/** Starts the store or service, and returns a function that shuts it down. */
async function open(start: Start): Promise<() => Promise<void>> {
  const { name, address, store, directory } = start;
  if (name === 'store') {
    const member = await openStore({ id: 'store', members: { store }, directory });
    await member.ready();
    return () => member.close();
  }
  const coordination = await connectStore({ members: { store } });
  const registry = new Registry(coordination, { onError });
  const shared = new Settings(coordination, 'shop', { initial: {}, onError });
  const config = await openConfig({ schema, sources: [sharedSettings(shared)], onError });
  const [host, port] = address.split(':') as [string, string];
  const transport = await openTcpTransport({ id: address, cluster: 'shop', listen: { host, port: Number(port) } });
  const traced = tracing({
    onSpan: ({ error, ...span }) => sendToParent({ span: { ...span, failed: error !== undefined } } satisfies Event),
  });

  const service: Service = SERVICES[name]({ start, registry, config, transport, traced });
  const server = rpcServer({
    services: [service.implementation],
    middleware: [traced, ...(service.middleware ?? [])],
    onError,
  });
  server.listen(transport);
  await service.start?.(server);
  const registration = await registry.register(name, { address });
  return async () => {
    await registration.deregister();
    await server.close();
    await service.close?.();
    await transport.close();
    await config.close();
    await coordination.close();
  };
}

serveParent(open);
