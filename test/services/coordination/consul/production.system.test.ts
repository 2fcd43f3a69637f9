import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Mutex } from '../../../../src/entries/coordination.ts';
import { connectConsul, type ConsulOptions, type Fetch } from '../../../../src/entries/coordination/consul.ts';
import type { Clock } from '../../../../src/entries/core.ts';
import { type CountedPlace, type DisruptedPlace } from '../../../../src/entries/testing.ts';
import { runCommand } from '../../../../src/tools/cli/run.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';
import {
  ACL,
  ADMIN,
  createToken,
  MIN_TTL_MS,
  startConsul,
  startConsulCluster,
} from '../../../support/servers/consul.ts';
import type { Consul, ConsulCluster } from '../../../support/servers/consul.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { Authority } from '../../../transport/certificates.ts';
import { hasClusters, selectProductionCases } from '../production.ts';

/** The least-privilege ACL policy from the guide. */
const minimalPolicy = (prefix: string): string => `
  key_prefix "${prefix}" { policy = "write" }
  node "quorate-sessions" { policy = "write" }
  session "quorate-sessions" { policy = "write" }`;

let prefixCount = 0;

/** Returns a function that connects clients under one shared prefix, which is new by default. */
function opener(options: ConsulOptions, prefix = `place-${++prefixCount}/`) {
  const common = { prefix, minTtlMs: MIN_TTL_MS, onError: () => {}, ...options };
  return (clock?: Clock, more?: ConsulOptions) => connectConsul({ ...common, ...(clock && { clock }), ...more });
}

describe.runIf(isInstalled('consul'))('Consul', { timeout: hasClusters ? 1_800_000 : 120_000 }, () => {
  let cluster: ConsulCluster;
  /** A server with ACLs, TLS and a minimum session TTL of 2.5 s. */
  let strict: Consul;
  let securePort: number;
  let tls: { readonly ca: string; readonly cert: string; readonly key: string; readonly servername: string };

  beforeAll(async () => {
    const { ca, cert, key } = await (await Authority.create('test')).identity('consul');
    [securePort] = (await freePorts(1)) as [number];
    tls = { ca, cert, key, servername: 'consul' };
    const secure = {
      ca_file: 'FOLDER/ca',
      cert_file: 'FOLDER/cert',
      key_file: 'FOLDER/key',
      verify_incoming_https: true,
    };
    const settings = { ...ACL, ...secure, session_ttl_min: '2500ms' };
    strict = await startConsul({ settings, ports: { https: securePort }, files: { ca, cert, key, token: ADMIN } });
    if (hasClusters) cluster = await startConsulCluster();
  }, 120_000);
  afterAll(() => Promise.all([cluster?.stop(), strict.stop()]));

  async function cutFollower(): Promise<DisruptedPlace> {
    const leader = await cluster.leader();
    const follower = (leader + 1) % 3;
    const open = opener({ endpoints: cluster.servers[leader]!.url });
    return {
      open,
      openExposed: () => open(undefined, { endpoints: cluster.servers[follower]!.url }),
      disrupt: () => cluster.cutOff(follower),
      heal: () => cluster.cutOff(null),
    };
  }

  async function killedLeader(): Promise<DisruptedPlace> {
    const open = opener({ endpoints: cluster.servers.map(({ url }) => url) });
    return { open, disrupt: async () => void cluster.servers[await cluster.leader()]!.process.kill('SIGKILL') };
  }

  async function leavingAgent(): Promise<DisruptedPlace> {
    const retry_join = [`127.0.0.1:${strict.gossipPort}`];
    const settings = { ...ACL, server: false, bootstrap: false, node_name: 'app', retry_join };
    let agent = await startConsul({ settings });
    const open = opener({ endpoints: strict.url, token: ADMIN });
    return {
      open,
      openExposed: () => open(undefined, { endpoints: agent.url }),
      disrupt: () => agent.stop(),
      heal: async () => void (agent = await startConsul({ settings, ports: { http: agent.port } })),
      remove: () => (agent.process.kill('SIGKILL'), agent.stop()),
    };
  }

  async function lostData(): Promise<DisruptedPlace> {
    let server = await startConsul();
    const disrupt = async (): Promise<void> => {
      server.process.kill('SIGKILL');
      await server.stop();
      server = await startConsul({ ports: { http: server.port } });
    };
    return { open: opener({ endpoints: server.url }), disrupt, remove: () => server.stop() };
  }

  async function leastRights() {
    return {
      open: opener({ endpoints: strict.url, token: await createToken(strict, minimalPolicy('least/')) }, 'least/'),
    };
  }

  const operatorSettings = () => ({ open: opener({ endpoints: `127.0.0.1:${securePort}`, token: ADMIN, tls }) });

  function load(): CountedPlace {
    let requests = 0;
    const counting: Fetch = (url, init) => (requests++, fetch(url, init));
    return { open: opener({ endpoints: strict.url, token: ADMIN, fetch: counting }), requests: () => requests };
  }

  const conditions = { cutFollower, killedLeader, leavingAgent, lostData, leastRights, operatorSettings, load };
  runCases(selectProductionCases({ ...conditions, ttlMs: 2000, maxExpiryDelayMs: 4000, waiters: 100, tasks: 200 }));

  const withRules = async (rules: string, options?: ConsulOptions) =>
    connectConsul({ endpoints: strict.url, token: await createToken(strict, rules), ...options });

  it('reports `keepsTtl: true` with a least-privilege token', async () => {
    await using store = await withRules(minimalPolicy(''));
    await store.openSession();
    expect(store.caps.keepsTtl).toBe(true);
  });

  it("reports `keepsTtl: false` when the token allows sessions only on the agent's node", async () => {
    const onError = vi.fn();
    await using store = await withRules('key_prefix "" { policy = "write" } session "test" { policy = "write" }', {
      onError,
    });
    await new Mutex(store, 'job').run(() => {});
    expect(store.caps.keepsTtl).toBe(false);
    expect(String(onError.mock.calls)).toContain('node:write');
  });

  it('rejects conditional and plain writes as `unauthorized` with a read-only token', async () => {
    await using store = await withRules('key_prefix "" { policy = "read" }');
    for (const write of [store.put('a', '', { ifRevision: 0n }), store.put('a', ''), store.delete('a')].map((each) =>
      each.catch((error: unknown) => error),
    ))
      expect(await write).toMatchObject({ code: 'unauthorized' });
  });

  it.each([
    ['all keys', '', 'a.example/', {}, 'a.2eexample/x.2ey'],
    ['the unencoded prefix', 'b.example/', 'b.example/', { encodePrefix: false }, 'b.example/x.2ey'],
  ])('stores keys with a token for %s', async (_, allowed, prefix, options, stored) => {
    await using store = await withRules(minimalPolicy(allowed), { prefix, ...options });
    await store.put('x.y', '');
    expect(await strict.ask(`kv/${stored}?keys`)).toEqual([stored]);
    expect((await store.list('')).entries.map(({ key }) => key)).toEqual(['x.y']);
  });

  it('asks for `encodePrefix: false` if the token covers only the unencoded prefix', async () => {
    await expect(withRules(minimalPolicy('c.example/'), { prefix: 'c.example/' })).rejects.toThrow(
      'encodePrefix: false',
    );
  });

  it('runs a command under a lock, with TLS and a token in --store', async () => {
    const files = ['ca', 'cert', 'key', 'token'].map((name) => `${name}-file=${strict.folder}/${name}`).join('&');
    const url = `consul://127.0.0.1:${securePort}?servername=consul&prefix=cli.example/&encode-prefix=false&${files}`;
    const streams = { out: vi.fn(), error: vi.fn() };
    expect(await runCommand(['lock', '--store', url, 'job', '--', 'sh', '-c', 'exit 3'], streams)).toBe(3);
  });
});
