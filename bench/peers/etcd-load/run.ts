import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { LoadResult } from '../../cluster/client.ts';
import type { LoadOptions } from '../../cluster/cluster.ts';
import { direct, type Route } from '../../cluster/route.ts';
import { Scratch } from '../../cluster/scratch.ts';
import { freePorts } from '../../ports.ts';

const run = promisify(execFile);
const folder = fileURLToPath(new URL('.', import.meta.url));
const binary = `${folder}etcd-load`;

/** How long three members may take to elect a leader. */
const START_MS = 20_000;

/** A three-process etcd cluster, and its load generator (the Go program in this folder). */
export class Etcd {
  /** `name@version`. */
  readonly name: string;
  readonly #scratch = new Scratch('etcd');
  #leader = '';

  private constructor(name: string) {
    this.name = name;
  }

  /** Builds the load generator and returns `name@version`; or warns and returns `null` if etcd or Go is missing. */
  static prepare(): Promise<string | null> {
    return build(folder, binary).then(etcdName).catch(warnWithoutEtcd);
  }

  /** Starts a cluster, if {@link prepare} succeeds. */
  static async start(route?: Route): Promise<Etcd | null> {
    const name = await Etcd.prepare();
    if (name === null) return null;
    const etcd = new Etcd(name);
    etcd.#leader = await findLeader((await startEtcdMembers(etcd.#scratch, route)).addresses);
    return etcd;
  }

  /** Puts the leader under load. */
  async load({ does, clients, connections, valueBytes, seconds, puts }: LoadOptions): Promise<LoadResult> {
    const common = { endpoints: this.#leader, clients, conns: connections, duration: `${seconds}s` };
    const flags = { ...common, size: valueBytes, locks: does === 'lock', ...(puts !== undefined && { count: puts }) };
    const { stdout } = await run(
      binary,
      Object.entries(flags).map(([name, value]) => `-${name}=${value}`),
    );
    const [, rate, p50, p99] = /ops\/s=(\d+) p50=(\S+) p99=(\S+)/.exec(stdout) ?? [];
    if (rate === undefined) throw new Error(`the peer printed no rate: ${stdout}`);
    return { opsPerSecond: Number(rate), p50Ms: parseDurationMs(p50!), p99Ms: parseDurationMs(p99!) };
  }

  /** Kills all processes and deletes their data. */
  async stop(): Promise<void> {
    await this.#scratch.end();
  }
}

/** Starts three members, which are killed when `scratch` ends. `addresses` are their client addresses. */
export async function startEtcdMembers(
  scratch: Scratch,
  route: Route = direct,
): Promise<{ members: ChildProcess[]; addresses: string[] }> {
  const ports = await freePorts(6);
  const urls = [0, 1, 2].map((i) => ({
    peer: `http://127.0.0.1:${ports[2 * i]}`,
    client: `127.0.0.1:${ports[2 * i + 1]}`,
  }));
  const advertised = await Promise.all(urls.map(async ({ peer }) => `http://${await route(new URL(peer).host)}`));
  const initialCluster = advertised.map((url, i) => `m${i}=${url}`).join();
  const members = urls.map(({ peer, client }, i) => {
    const flags = [
      ...['--name', `m${i}`, '--data-dir', join(scratch.directory, `m${i}`), '--log-level', 'error'],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', advertised[i]!],
      ...['--initial-cluster', initialCluster],
      ...['--listen-client-urls', `http://${client}`, '--advertise-client-urls', `http://${client}`],
    ];
    return spawn('etcd', flags, { stdio: 'ignore' });
  });
  for (const member of members) scratch.watch(member);
  return { members, addresses: urls.map(({ client }) => client) };
}

/** `name@version` of the etcd that is installed. */
export async function etcdName(): Promise<string> {
  const { stdout } = await run('etcd', ['--version']);
  return `etcd@${/Version: (\S+)/.exec(stdout)![1]}`;
}

/** Explains on standard error why a suite runs without etcd. */
export function warnWithoutEtcd(error: unknown): null {
  const reason = (error as Error).message.split('\n')[0];
  const packages = 'etcd-server, golang-go and golang-etcd-server-dev';
  process.stderr.write(`without etcd (install ${packages} for it): ${reason}\n`);
  return null;
}

/** Compiles a folder's `main.go` against the etcd client. */
export async function build(cwd: string, output: string): Promise<void> {
  const { stdout: files } = await run('dpkg', ['-L', 'golang-etcd-server-dev'], { maxBuffer: 1 << 26 });
  const sources = files.split('\n').find((line) => line.endsWith('/gocode'));
  if (sources === undefined) throw new Error('the sources of its client were not found');
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: sources };
  await run('go', ['build', '-o', output, 'main.go'], { cwd, env });
}

/** Returns the leader's client address. Connecting to a follower would add a hop. */
export async function findLeader(addresses: readonly string[]): Promise<string> {
  for (const deadline = performance.now() + START_MS; performance.now() < deadline;) {
    for (const address of addresses) {
      const status = await fetchStatus(address);
      if (status?.leader !== undefined && status.leader === status.header?.member_id) return address;
    }
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  throw new Error(`no leader within ${START_MS / 1000} s`);
}

/** Fetches a member's status; `null` if the member is not up. */
export async function fetchStatus(
  address: string,
): Promise<{ leader?: string; header?: { member_id?: string } } | null> {
  try {
    const answer = await fetch(`http://${address}/v3/maintenance/status`, { method: 'POST', body: '{}' });
    return (await answer.json()) as { leader?: string; header?: { member_id?: string } };
  } catch {
    return null; // not up yet
  }
}

/** Parses a Go duration, such as `1.25ms`, into milliseconds. */
function parseDurationMs(duration: string): number {
  const [, value, unit] = /^([\d.]+)(µs|ms|s)$/.exec(duration) ?? [];
  if (value === undefined) throw new Error(`the peer printed no duration but ${duration}`);
  return Number(value) * { µs: 0.001, ms: 1, s: 1000 }[unit as 'µs' | 'ms' | 's'];
}
