import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { Authority } from '../../transport/certificates.ts';
import { until } from '../until.ts';
import { startEtcd } from './etcd.ts';
import { findProgram } from './installed.ts';
import { startServer, type EngineServer } from './server.ts';

/** Options for {@link startKubernetes}. */
export interface KubernetesSetup {
  /** URLs of the store. @defaultValue a private etcd, which stops with the server */
  readonly etcdServers?: readonly string[];
  /** Extra arguments, which override the defaults. */
  readonly args?: readonly string[];
}

/** A rule of a Role. */
export interface RoleRule {
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
  readonly verbs: readonly string[];
}

export interface KubernetesServer extends EngineServer {
  readonly port: number;
  readonly url: string;
  /** The CA certificate, as PEM. */
  readonly ca: string;
  /** The token of the `admin` user, who has all permissions. */
  readonly token: string;
  /** Resolves with any status. A PATCH is a merge patch. */
  request<Body = Record<string, unknown>>(
    method: string,
    path: string,
    body?: object,
    token?: string,
  ): Promise<{ status: number; body: Body }>;
  /** Creates a service account with these permissions, and returns a token once they are in effect. */
  serviceAccount(name: string, rules?: readonly RoleRule[], namespace?: string): Promise<string>;
  /** Grants a service account more permissions, and resolves once they are in effect. */
  grant(name: string, rules: readonly RoleRule[], namespace?: string): Promise<void>;
  /** Creates a new token for a service account. */
  tokenOf(name: string, namespace?: string): Promise<string>;
  /** Writes a configuration for `kubectl` and the controller manager, and returns its path. */
  kubeconfig(options?: { readonly url?: string; readonly token?: string }): Promise<string>;
}

const ADMIN_TOKEN = 'token-of-the-admin';

/** Starts kube-apiserver for tests: about 5 s of CPU time and 270 MB. It has no controllers, and so no pods. */
export async function startKubernetes({ etcdServers, args = [] }: KubernetesSetup = {}): Promise<KubernetesServer> {
  const authority = await Authority.create('kubernetes');
  const { ca, cert, key } = await authority.issue('apiserver', { names: [{ type: 'ip', value: '127.0.0.1' }] });
  const signing = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({
    type: 'pkcs1',
    format: 'pem',
  });
  const files = { cert, key, signing, tokens: `${ADMIN_TOKEN},admin,1,system:masters\n` };
  const etcd = etcdServers === undefined ? await startEtcd() : undefined;
  const [port] = (await freePorts(1)) as [number];
  const url = `https://127.0.0.1:${port}`;
  const request = requester(url, ca);
  const server = await startServer({
    command: findProgram('kube-apiserver')!,
    args: (folder) => [
      `--etcd-servers=${(etcdServers ?? [etcd!.url]).join()}`,
      ...['--bind-address=127.0.0.1', '--advertise-address=127.0.0.1', `--secure-port=${port}`],
      ...[`--cert-dir=${folder}`, `--tls-cert-file=${folder}/cert`, `--tls-private-key-file=${folder}/key`],
      ...[`--token-auth-file=${folder}/tokens`, '--authorization-mode=RBAC', '--endpoint-reconciler-type=none'],
      ...[`--service-account-key-file=${folder}/signing`, `--service-account-signing-key-file=${folder}/signing`],
      '--service-account-issuer=test',
      ...args,
    ],
    stopSignal: 'SIGKILL', // on SIGTERM, it would wait for open watches
    readyWithinMs: 120_000,
    async prepare(folder) {
      for (const [name, content] of Object.entries(files)) await writeFile(join(folder, name), content);
    },
    isReady: async () =>
      (await request('GET', '/api/v1/namespaces/default')).status === 200 &&
      (await request('GET', '/readyz')).status === 200,
  }).catch(async (error: unknown) => {
    await etcd?.stop();
    throw error;
  });
  const { stop } = server;
  let configurations = 0;
  return Object.assign(server, accounts(request), {
    port,
    url,
    ca,
    token: ADMIN_TOKEN,
    request,
    async kubeconfig({ url: address = url, token = ADMIN_TOKEN } = {}) {
      const path = join(server.folder, `kubeconfig-${++configurations}`);
      const configuration = {
        apiVersion: 'v1',
        kind: 'Config',
        clusters: [{ name: 'test', cluster: { server: address, 'certificate-authority-data': btoa(ca) } }],
        users: [{ name: 'test', user: { token } }],
        contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
        'current-context': 'test',
      };
      await writeFile(path, JSON.stringify(configuration));
      return path;
    },
    async stop() {
      await stop();
      await etcd?.stop();
    },
  });
}

function requester(url: string, ca: string): KubernetesServer['request'] {
  return async (method, path, body, token = ADMIN_TOKEN) => {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { authorization: `Bearer ${token}`, 'content-type': type };
    const sent = httpsRequest(url + path, { method, headers, ca, agent: false }).end(body && JSON.stringify(body));
    const [answer] = (await once(sent, 'response')) as [IncomingMessage];
    sent.on('error', () => {}); // the response stream reports the error too
    const content = await text(answer);
    const isJson = answer.headers['content-type']?.startsWith('application/json') === true;
    return { status: answer.statusCode!, body: isJson ? JSON.parse(content) : content };
  };
}

function accounts(
  request: KubernetesServer['request'],
): Pick<KubernetesServer, 'serviceAccount' | 'grant' | 'tokenOf'> {
  let roles = 0;

  async function create<Body>(path: string, object: object): Promise<Body> {
    const { status, body } = await request<Body>('POST', path, object);
    if (status !== 201) throw new Error(`POST ${path}: ${JSON.stringify(body)}`);
    return body;
  }

  async function grant(name: string, rules: readonly RoleRule[], namespace = 'default'): Promise<void> {
    const [path, role] = [`/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}`, `${name}-${++roles}`];
    await create(`${path}/roles`, { metadata: { name: role }, rules });
    await create(`${path}/rolebindings`, {
      metadata: { name: role },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: role },
      subjects: [{ kind: 'ServiceAccount', name, namespace }],
    });
    const { apiGroups, resources, verbs } = rules[0]!;
    const resourceAttributes = { namespace, group: apiGroups[0], resource: resources[0], verb: verbs[0] };
    const review = { spec: { user: `system:serviceaccount:${namespace}:${name}`, resourceAttributes } };
    const reviews = '/apis/authorization.k8s.io/v1/subjectaccessreviews';
    await until(async () => (await create<{ status: { allowed: boolean } }>(reviews, review)).status.allowed);
  }

  async function tokenOf(name: string, namespace = 'default'): Promise<string> {
    const path = `/api/v1/namespaces/${namespace}/serviceaccounts/${name}/token`;
    return (await create<{ status: { token: string } }>(path, { spec: {} })).status.token;
  }

  return {
    grant,
    tokenOf,
    async serviceAccount(name, rules = [], namespace = 'default') {
      await create(`/api/v1/namespaces/${namespace}/serviceaccounts`, { metadata: { name } });
      if (rules.length > 0) await grant(name, rules, namespace);
      return tokenOf(name, namespace);
    },
  };
}
