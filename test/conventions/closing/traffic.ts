import { RoundRobin } from '../../../src/entries/balancer.ts';
import { ConnectionLimits, RequestScheduler } from '../../../src/entries/balancer/layers.ts';
import { openConfig } from '../../../src/entries/config.ts';
import { HealthChecks } from '../../../src/entries/health.ts';
import { dnsEndpoints } from '../../../src/entries/health/node.ts';
import { balancedFetch } from '../../../src/entries/http.ts';
import { inspect } from '../../../src/entries/inspect.ts';
import { LeakyQueue } from '../../../src/entries/resilience.ts';
import * as rpc from '../../../src/entries/rpc.ts';
import { EncryptedJournal } from '../../../src/entries/storage/encrypted.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { pause, type Journal } from '../../../src/entries/core.ts';
import { kubernetesEndpoints, LeaseElection } from '../../../src/entries/kubernetes.ts';
import { Inbox } from '../../../src/entries/transaction.ts';
import { consumeRabbitMq, toRabbitMq } from '../../../src/entries/transaction/rabbitmq.ts';
import { LeaseServer, type LeaseObject, type Method } from '../../services/kubernetes/api-server.ts';
import { clientOn } from '../../services/kubernetes/world.ts';
import { MockAmqp } from '../../services/transaction/rabbitmq/mock-amqp.ts';
import { FakeDns } from '../../traffic/health/fake-dns.ts';
import type { ClosingRows, Opened, Scene } from './scene.ts';

const service = rpc.defineService('service', { run: rpc.method() });
const schema = { '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) } } as const;

function serve(scene: Scene, id: 'a' | 'b'): rpc.RpcServer {
  const { transport, ...options } = scene.member(id);
  const server = rpc.rpcServer({ services: [rpc.implement(service, { run: scene.work })], ...options });
  server.listen(transport);
  return server;
}

function journalCalls(part: Journal): Opened {
  return { part, calls: { append: () => part.append([{ group: 'g', index: 0, data: Uint8Array.of(1) }]) } };
}

export default {
  rpcClient(scene) {
    scene.peer(serve(scene, 'b'));
    const part = rpc.rpcClient({ ...scene.member('a'), servers: ['b'] });
    return { part, calls: { run: () => part.service(service).run(undefined) } };
  },
  rpcServer(scene) {
    const part = serve(scene, 'a');
    const { run } = scene.peer(rpc.rpcClient({ ...scene.member('b'), servers: ['a'] })).service(service);
    return { part, mayResolve: { served: () => void run(undefined).catch(() => {}) } };
  },
  balancedFetch({ options, work }) {
    const fetch = async (...args: unknown[]) => (await work(...args), new Response());
    const part = balancedFetch({ servers: ['http://a.invalid'], fetch, ...options });
    return {
      part,
      calls: { fetch: () => part.fetch('/') },
      mayResolve: { drain: () => part.drain('http://a.invalid') },
    };
  },
  ConnectionLimits({ clock }) {
    const part = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock });
    part.add('a');
    return { part, calls: { acquire: () => part.acquire() } };
  },
  RequestScheduler({ clock, work }) {
    const part = new RequestScheduler({ maxConcurrent: 1, clock });
    return { part, calls: { run: () => part.run(work), acquire: () => part.acquire() } };
  },
  LeakyQueue({ clock, work }) {
    const part = new LeakyQueue({ limit: 1, windowMs: 60_000, maxWaitMs: 600_000, clock });
    return { part, calls: { run: () => part.run(work) } };
  },
  HealthChecks({ options, work }) {
    const part = new HealthChecks({ check: work, timeoutMs: 3000, ...options });
    return { part, mayResolve: { add: () => part.add('a') } };
  },
  dnsEndpoints({ clock }) {
    const part = dnsEndpoints({ name: 'a.example', port: 80, resolver: new FakeDns(), clock, onError() {} });
    return { part, mayResolve: { next: () => part.next(), refresh: () => part.refresh() } };
  },
  async openConfig(scene) {
    const source = scene.remote({ name: 'source', read: async () => ({ values: {} }) });
    const part = await openConfig({ schema, sources: [source], refreshMs: 1000, ...scene.options });
    return { part, calls: { reload: () => part.reload() } };
  },
  LeaseElection(scene) {
    const server = new LeaseServer();
    const api = scene.remote({ handle: async (...args: Parameters<typeof server.handle>) => server.handle(...args) });
    const client = clientOn(scene.clock, ({ method, body }) =>
      api.handle(method as Method, body === undefined ? undefined : (JSON.parse(body) as LeaseObject)),
    );
    const part = new LeaseElection(scene.under(client), 'a', { log: scene.log });
    return {
      part,
      calls: { campaign: () => part.campaign() },
      mayResolve: { run: () => part.run(scene.work), leader: () => part.leader(), resign: () => part.resign() },
    };
  },
  kubernetesEndpoints(scene) {
    const client = scene.under(clientOn(scene.clock, () => new Promise(() => {})));
    const part = kubernetesEndpoints(client, { service: 'stock', onError() {} });
    return { part, mayResolve: { next: () => part.next() } };
  },
  async toRabbitMq({ clock }) {
    const connection = new MockAmqp();
    connection.close = () => pause(clock, 500).then(() => void (connection.isClosed = true));
    const part = toRabbitMq(async () => connection, { queue: 'orders', clock });
    return { part, calls: { send: () => part({ id: 'm', key: 'k', body: 1 } as never) } };
  },
  async consumeRabbitMq(scene) {
    const [connection, inbox] = [new MockAmqp(), new Inbox(scene.database())];
    await inbox.createTable();
    const part = consumeRabbitMq(async () => connection, { queue: 'orders', inbox, ...scene.options }, scene.work);
    return { part, mayResolve: { deliver: () => connection.deliver(scene.newId()) } };
  },
  inspect: (scene) => ({ part: inspect({ store: scene.store() }, scene.options) }),
  MemoryJournal: () => journalCalls(new MemoryJournal()),
  EncryptedJournal: (scene) => journalCalls(new EncryptedJournal(scene.journal(), { keys: [new Uint8Array(32)] })),
} satisfies ClosingRows;
