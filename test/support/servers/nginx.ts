import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { findProgram, NGINX_STREAM } from './installed.ts';
import { startServer, type EngineServer } from './server.ts';

export interface NginxServer extends EngineServer {
  readonly url: string;
}

/**
 * Starts nginx for tests.
 *
 * @param site - the contents of the `server` block, such as `location / { proxy_pass ...; }`
 */
export async function startNginx(site: string): Promise<NginxServer> {
  const [port] = (await freePorts(1)) as [number];
  const url = `http://127.0.0.1:${port}`;
  const server = await startServer({
    command: findProgram('nginx')!,
    args(folder) {
      const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((use) => `${use}_temp_path ${use};`);
      const own = `listen 127.0.0.1:${port}; location = /nginx-is-ready { return 204; }`;
      const http = `access_log off; ${paths.join(' ')} server { ${own} ${site} }`;
      return configure(folder, `events {} http { ${http} }`);
    },
    isReady: async () => (await fetch(`${url}/nginx-is-ready`)).ok,
  });
  return Object.assign(server, { url });
}

/** Starts nginx as a TCP server that requires the PROXY header. @param site - the contents of the `server` block */
export async function startNginxStream(site: string): Promise<EngineServer & { readonly port: number }> {
  const [port] = (await freePorts(1)) as [number];
  const stream = `stream { server { listen 127.0.0.1:${port} proxy_protocol; ${site} } }`;
  const server = await startServer({
    command: findProgram('nginx')!,
    args: (folder) => configure(folder, `load_module ${NGINX_STREAM}; events {} ${stream}`),
    isReady: async (folder) => existsSync(join(folder, 'nginx.pid')), // written once it listens
  });
  return Object.assign(server, { port });
}

/** Writes the configuration file, and returns the arguments that load it. */
function configure(folder: string, directives: string): string[] {
  const file = join(folder, 'nginx.conf');
  writeFileSync(file, `daemon off; master_process off; pid nginx.pid; ${directives}`);
  return ['-p', folder, '-c', file, '-e', 'stderr'];
}
