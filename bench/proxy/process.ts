import { execFileSync, fork, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePort } from '../ports.ts';
import { cpuSecondsOf } from '../cpu-time.ts';

const PROGRAM = fileURLToPath(new URL('./program.js', import.meta.url));

/** A listening child process and its resource usage. Linux only. */
export class ListeningProcess {
  readonly port: number;
  readonly #child: ChildProcess;
  readonly #cleanUp: () => void;

  constructor(port: number, child: ChildProcess, cleanUp: () => void = () => {}) {
    this.port = port;
    this.#child = child;
    this.#cleanUp = cleanUp;
  }

  /** The CPU time of all threads so far, in seconds. */
  get cpuSeconds(): number {
    return cpuSecondsOf(this.#child.pid!);
  }

  /** The peak resident memory. */
  get peakBytes(): number {
    return Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${this.#child.pid}/status`, 'latin1'))?.[1]) * 1024;
  }

  async stop(): Promise<void> {
    const ended = once(this.#child, 'exit');
    this.#child.kill();
    await ended;
    this.#cleanUp();
  }
}

/** Starts one of the servers or proxies in `program.js`. */
export async function startNode(kind: string, server = '', execArgv: string[] = []): Promise<ListeningProcess> {
  const child = fork(PROGRAM, [kind, server], { execArgv });
  const [port] = (await once(child, 'message')) as [number];
  return new ListeningProcess(port, child);
}

/** The nginx version; `undefined` if nginx is not installed. */
export function nginxVersion(): string | undefined {
  try {
    execFileSync('nginx', ['-v'], { stdio: 'ignore' });
  } catch {
    return undefined;
  }
  return /nginx\/([\d.]+)/.exec(execFileSync('sh', ['-c', 'nginx -v 2>&1'], { encoding: 'utf8' }))?.[1];
}

/** Starts nginx as a single process, with upstream keep-alive like the other proxies. */
export async function startNginx(server: string): Promise<ListeningProcess> {
  const port = await freePort();
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  return runNginx(
    port,
    `events { worker_connections 1024; }
http {
  access_log off; keepalive_requests 1000000000; ${temporary.join(' ')}
  upstream servers { server ${server.replace('http://', '')}; keepalive 256; keepalive_requests 1000000000; }
  server {
    listen 127.0.0.1:${port};
    location / {
      proxy_pass http://servers; proxy_http_version 1.1; proxy_set_header Connection "";
      proxy_set_header Host $http_host; proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
    }
  }
}
`,
  );
}

/** Where Debian's `libnginx-mod-stream` puts the module. */
export const NGINX_STREAM = '/usr/lib/nginx/modules/ngx_stream_module.so';

/** Starts nginx as a TCP proxy, with the same read buffer size as Node.js. */
export async function startNginxStream(server: string): Promise<ListeningProcess> {
  const port = await freePort();
  const site = `listen 127.0.0.1:${port}; proxy_pass ${server}; proxy_half_close on; proxy_buffer_size 64k;`;
  return runNginx(port, `load_module ${NGINX_STREAM}; events {} stream { server { ${site} } }`);
}

async function runNginx(port: number, directives: string): Promise<ListeningProcess> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-nginx-'));
  const main = `daemon off; master_process off; pid ${folder}/pid; error_log ${folder}/error.log;`;
  writeFileSync(join(folder, 'nginx.conf'), `${main} ${directives}`);
  const child = spawn('nginx', ['-p', folder, '-e', `${folder}/error.log`, '-c', `${folder}/nginx.conf`], {
    stdio: 'inherit',
  });
  while (child.exitCode === null && !(await isListening(port))) await sleep(20);
  return new ListeningProcess(port, child, () => rmSync(folder, { recursive: true, force: true }));
}

async function isListening(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  return await new Promise((resolve) => {
    socket.on('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', () => resolve(false));
  });
}
