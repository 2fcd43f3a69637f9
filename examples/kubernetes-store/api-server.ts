import { spawnSync } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { UsageError } from '../helpers/errors.ts';
import { freeAddresses } from '../helpers/free-addresses.ts';
import type { Options } from './options.ts';
import type { Servers } from './servers.ts';
import { until } from './until.ts';

/** After this time, the outcome of a call is unknown. */
const TIMEOUT_MS = 20_000;

/** Returns the version, such as `Kubernetes v1.34.3`. @throws UsageError if the program does not run */
export function versionOf(program: string): string {
  const { status, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  if (status === 0 && stdout.startsWith('Kubernetes ')) return stdout.trim();
  throw new UsageError(
    `"${program}" is missing, or is not kube-apiserver; install conda-forge's kubernetes-server ` +
      '(conda install -c conda-forge kubernetes-server), and put it on the PATH or name it with --api-server',
  );
}

/** A real kube-apiserver on loopback, with an admin client. */
export class ApiServer {
  readonly url: string;
  readonly #token: string;
  readonly #agent: Agent;

  private constructor(url: string, token: string, ca: Buffer) {
    this.url = url;
    this.#token = token;
    this.#agent = new Agent({ keepAlive: true, ca });
  }

  /** Starts the API server against the store's URLs, and resolves when it is ready. */
  static async open(servers: Servers, store: readonly string[], options: Options): Promise<ApiServer> {
    const { folder } = servers;
    const url = new URL(`https://${(await freeAddresses(1))[0]}`);
    const [token, tokens, key] = [randomUUID(), join(folder, 'tokens.csv'), join(folder, 'accounts.key')];
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    writeFileSync(tokens, `${token},admin,1,system:masters\n`);
    writeFileSync(key, privateKey.export({ type: 'pkcs1', format: 'pem' }));
    servers.start('kube-apiserver', options.apiServer, [
      // Only these two flags concern the store.
      ...[`--etcd-servers=${store.join()}`, `--etcd-compaction-interval=${options.compactEvery}s`],
      ...['--bind-address=127.0.0.1', '--advertise-address=127.0.0.1', '--endpoint-reconciler-type=none'],
      ...[`--secure-port=${url.port}`, `--cert-dir=${folder}`, `--token-auth-file=${tokens}`],
      ...[`--service-account-key-file=${key}`, `--service-account-signing-key-file=${key}`],
      ...['--service-account-issuer=example', '--authorization-mode=RBAC'],
    ]);
    return until('kube-apiserver to be ready', async () => {
      const server = new ApiServer(url.origin, token, readFileSync(join(folder, 'apiserver.crt')));
      try {
        for (const path of ['/readyz', '/api/v1/namespaces/default']) await server.get(path);
        return server;
      } catch (error) {
        server.#agent.destroy();
        throw error;
      }
    });
  }

  /** Sends a request, and resolves with the response whatever its status. */
  async call(method: string, path: string, body?: object): Promise<{ status: number; text: string }> {
    const response = await this.open(method, path, body, AbortSignal.timeout(TIMEOUT_MS));
    return { status: response.statusCode!, text: await text(response) };
  }

  /** Rejects unless the status is 200. */
  async get(path: string): Promise<string> {
    const response = await this.call('GET', path);
    if (response.status === 200) return response.text;
    throw new Error(`${response.status} ${response.text.replaceAll(/^\[\+].*\n/gm, '')}`); // omit the health checks that passed
  }

  /** Sends a request, and resolves when the response headers arrive. */
  async open(method: string, path: string, body?: object, signal?: AbortSignal): Promise<IncomingMessage> {
    const content = Buffer.from(body === undefined ? '' : JSON.stringify(body));
    const headers = {
      authorization: `Bearer ${this.#token}`,
      'content-type': 'application/json',
      'content-length': content.length, // Node.js does not set this header for DELETE
    };
    const outgoing = request(this.url + path, { method, headers, agent: this.#agent, signal });
    outgoing.on('error', () => {}); // errors surface through `once` below, or through the response
    return ((await once(outgoing.end(content), 'response')) as [IncomingMessage])[0];
  }
}
