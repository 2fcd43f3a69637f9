import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Identity } from '../../../examples/replicated-kv/certificates.ts';
import { askControl } from '../../../examples/replicated-kv/control.ts';
import { CLUSTER } from '../../../examples/replicated-kv/protocol.ts';
import type { QuorateError } from '../../../src/entries/core.ts';
import { openTcpTransport, type ConnectionRefusedError } from '../../../src/entries/transport/tcp.ts';
import { budget, isThorough } from '../../support/budget.ts';
import { Authority } from '../../transport/certificates.ts';
import { bundleExample } from './bundle.ts';
import { startDemo, type DemoResult, type DemoProcess } from './demo-process.ts';

const TIMEOUT_MS = 120_000;
const READY_TEXT = 'in another terminal';

let work: string;
let folders = 0;

beforeAll(async () => {
  work = mkdtempSync(join(tmpdir(), 'quorate-kept-'));
  await bundleExample(work, 'replicated-kv', 'server');
});

afterAll(() => {
  rmSync(work, { recursive: true, force: true });
});

/** Creates a fresh `TMPDIR`. Each can hold at most one `--keep` cluster. */
function newFolder(): string {
  const folder = join(work, `${++folders}`);
  mkdirSync(folder);
  return folder;
}

function start(folder: string, ...args: readonly string[]): DemoProcess {
  return startDemo(work, folder, args);
}

/** Runs a demo command to completion, as a user would in another terminal. */
function demo(folder: string, ...args: readonly string[]): Promise<DemoResult> {
  return start(folder, ...args).ended;
}

/** A line of `status --json`. */
interface ServerLine {
  readonly node: string;
  readonly pid: number;
  readonly address: string;
  readonly role: string | null;
}

async function statusOf(folder: string): Promise<ServerLine[]> {
  const { stdout } = await demo(folder, 'status', '--json');
  return stdout.trim().split('\n').map((line) => JSON.parse(line) as ServerLine); // prettier-ignore
}

/** The directory through which other terminals find the cluster. */
function stateDirIn(folder: string): string {
  const path = readdirSync(folder).find((name) => name.startsWith('quorate-demo-'));
  return join(folder, path ?? 'nowhere');
}

async function listenOnFreePort(): Promise<{ server: Server; port: number }> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { server, port: (server.address() as AddressInfo).port };
}

const inOrder = { concurrent: false, timeout: TIMEOUT_MS };

// Each cluster has its own folder, so the suites can run concurrently. The quick tests run only the cluster with
// certificates.
describe.runIf(isThorough).concurrent('a demo cluster started with `--keep`', () => {
  let folder: string;
  let cluster: DemoProcess;

  beforeAll(async () => {
    folder = newFolder();
    cluster = start(folder, '--keep', '--ops', '20', '--json');
    await cluster.waitForStderr(READY_TEXT);
  }, TIMEOUT_MS);

  afterAll(async () => {
    cluster.child.kill('SIGTERM');
    await cluster.ended;
  }, TIMEOUT_MS);

  it('serves `put` and `get` from other terminals', inOrder, async () => {
    const put = await demo(folder, 'put', 'a', '{"b":[1]}', '--json');
    expect(put).toMatchObject({ code: 0, stderr: '' });
    expect(JSON.parse(put.stdout)).toEqual({ key: 'a', node: expect.any(String), term: expect.any(Number) });
    const found = await demo(folder, 'get', 'a', '--json');
    expect(found).toEqual({ code: 0, stdout: '{"key":"a","found":true,"value":{"b":[1]}}\n', stderr: '' });
    expect(await demo(folder, 'get', 'a')).toMatchObject({ code: 0, stdout: '{"b":[1]}\n' });
  });

  it('stores a value that is not JSON as a string', inOrder, async () => {
    expect(await demo(folder, 'put', 'text', 'a word')).toMatchObject({ code: 0 });
    expect(await demo(folder, 'get', 'text')).toMatchObject({ code: 0, stdout: 'a word\n' });
  });

  it('`get` exits with code 1 for a missing key', inOrder, async () => {
    expect(await demo(folder, 'get', 'none')).toEqual({ code: 1, stdout: '', stderr: 'there is no "none"\n' });
    const json = await demo(folder, 'get', 'none', '--json');
    expect(json).toEqual({ code: 1, stdout: '{"key":"none","found":false,"value":null}\n', stderr: '' });
  });

  it('`status` lists the servers and their roles', inOrder, async () => {
    const servers = await statusOf(folder);
    expect(servers.map(({ node }) => node)).toEqual(['n1', 'n2', 'n3']);
    expect(servers.filter(({ role }) => role === 'leader')).toHaveLength(1);
    expect(await demo(folder, 'status')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/n3 .*127\.0\.0\.1:/),
    });
  });

  it('refuses to start a second `--keep` cluster', inOrder, async () => {
    const stderr = `a cluster stays already, that of process ${cluster.child.pid}; use it, or end it by npm run demo -- stop\n`;
    expect(await demo(folder, '--keep', '--ops', '10')).toEqual({ code: 2, stdout: '', stderr });
  });

  it('makes its files accessible only to the current user', inOrder, () => {
    const path = stateDirIn(folder);
    expect(statSync(path).mode & 0o777).toBe(0o700);
    expect(statSync(join(path, 'cluster.json')).mode & 0o777).toBe(0o600);
  });

  it('keeps serving when the leader is killed, and restarts that server', inOrder, async () => {
    const leader = (await statusOf(folder)).find(({ role }) => role === 'leader')!;
    const back = cluster.waitForStderr(`${leader.node} is back, as process`);
    process.kill(leader.pid, 'SIGKILL');
    expect(await demo(folder, 'put', 'after', '1')).toMatchObject({ code: 0, stderr: '' });
    expect(await demo(folder, 'get', 'after')).toMatchObject({ code: 0, stdout: '1\n' });
    await back;
    const again = (await statusOf(folder)).find(({ node }) => node === leader.node)!;
    expect(again).toMatchObject({ address: leader.address, role: expect.any(String) });
    expect(again.pid).not.toBe(leader.pid);
  });

  it('`stop` ends all servers and removes all files', inOrder, async () => {
    const servers = await statusOf(folder);
    expect(await demo(folder, 'stop')).toEqual({ code: 0, stdout: 'the cluster has ended\n', stderr: '' });
    expect(readdirSync(folder)).toEqual([]);
    const { code, stdout } = await cluster.ended;
    expect({ code, result: JSON.parse(stdout) as object }).toMatchObject({ code: 0, result: { lost: 0 } });
    for (const { address } of servers) await expect(dial(address)).rejects.toThrow('ECONNREFUSED');
  });
});

async function dial(address: string): Promise<void> {
  const [host, port] = address.split(':');
  const socket = connect(Number(port), host);
  await once(socket, 'connect').finally(() => socket.destroy());
}

describe.runIf(isThorough).concurrent('starting and stopping a `--keep` cluster', () => {
  it('listens on the port given by `--port`, and exits on Ctrl-C', { timeout: TIMEOUT_MS }, async () => {
    const folder = newFolder();
    const { server, port } = await listenOnFreePort();
    server.close();
    await once(server, 'close');
    const {
      child,
      waitForStderr: said,
      ended,
    } = start(folder, '--keep', '--nodes', '1', '--ops', '10', '--port', `${port}`);
    await said(`n1 at 127.0.0.1:${port}`);
    child.kill('SIGINT');
    expect(await ended).toMatchObject({ code: 0, stdout: expect.stringMatching(/replicas equal +│ yes/) });
    expect(readdirSync(folder)).toEqual([]);
  });

  it('reports a port that is in use, and suggests a fix', { timeout: TIMEOUT_MS }, async () => {
    const folder = newFolder();
    const { server, port } = await listenOnFreePort();
    const { code, stderr } = await demo(folder, '--keep', '--nodes', '1', '--ops', '10', '--port', `${port}`);
    server.close();
    expect({ code, stderr }).toEqual({
      code: 2,
      stderr: expect.stringContaining(`port ${port} of 127.0.0.1 is in use; give another --port, or none to`),
    });
    expect(readdirSync(folder)).toEqual([]);
  });

  it('rejects `get` but accepts `stop` while the initial workload is running', { timeout: TIMEOUT_MS }, async () => {
    const folder = newFolder();
    const { waitForStderr: said, ended, child } = start(folder, '--keep', '--ops', '1000000');
    await said('are up');
    const early = `the cluster of process ${child.pid} is still busy with its run\n`;
    expect(await demo(folder, 'get', 'a')).toEqual({ code: 1, stdout: '', stderr: early });
    expect(await demo(folder, 'stop', '--json')).toMatchObject({ code: 0, stdout: '{"stopped":true}\n' });
    expect(await ended).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('stopped before its run'),
    });
    expect(readdirSync(folder)).toEqual([]);
  });

  it('detects the files left by a killed cluster, and `stop` removes them', { timeout: TIMEOUT_MS }, async () => {
    const folder = newFolder();
    const { waitForStderr: said, ended, child } = start(folder, '--keep', '--nodes', '1', '--ops', '10');
    await said(READY_TEXT);
    child.kill('SIGKILL');
    await ended; // also waits for the servers
    const died = `the cluster of process ${child.pid} died and left ${stateDirIn(folder)} behind; npm run demo -- stop removes it\n`;
    expect(await demo(folder, 'get', 'a')).toEqual({ code: 1, stdout: '', stderr: died });
    expect(await demo(folder, '--keep', '--ops', '10')).toEqual({ code: 2, stdout: '', stderr: died });
    expect(await demo(folder, 'stop')).toMatchObject({ code: 0, stderr: '' });
    expect(readdirSync(folder)).toEqual([]);
  });
});

describe.concurrent('a cluster with certificates', () => {
  it("accepts only clients with a certificate from the cluster's CA", { timeout: TIMEOUT_MS }, async () => {
    const folder = newFolder();
    const { waitForStderr: said, ended } = start(folder, '--keep', '--secure', '--ops', '20', '--json');
    await said(READY_TEXT);
    expect(await demo(folder, 'put', 'a', '1')).toMatchObject({ code: 0, stderr: '' });
    expect(await demo(folder, 'get', 'a')).toMatchObject({ code: 0, stdout: '1\n' });
    const [{ node, address }] = (await statusOf(folder)) as [ServerLine];
    const path = join(stateDirIn(folder), 'control');
    const { ok: own } = (await askControl(path, { op: 'certificate', id: 'x' })) as { ok: Identity };
    const foreign = await (await Authority.create('another authority')).issue('x');
    expect(await tryConnect(node, address, own)).toBe('connected');
    expect(await tryConnect(node, address, { ...foreign, ca: own.ca })).toBe('refused-by-peer');
    expect(await demo(folder, 'stop')).toMatchObject({ code: 0 });
    expect(await ended).toMatchObject({ code: 0 });
    expect(readdirSync(folder)).toEqual([]);
  });

  /** Dials a server with the given certificate. Resolves with 'connected' or the refusal reason. */
  async function tryConnect(node: string, address: string, tls: Identity): Promise<string> {
    const options = { id: 'x', cluster: CLUSTER, listen: null, addresses: { [node]: address }, tls };
    let refuse: (reason: string) => void;
    const refused = new Promise<string>((resolve) => (refuse = resolve));
    const onConnectionProblem = (error: QuorateError): void => refuse((error as ConnectionRefusedError).reason);
    await using client = await openTcpTransport({ ...options, onConnectionProblem });
    return await Promise.race([client.connected(node).then(() => 'connected'), refused]);
  }
});

describe.concurrent("the demo's client commands", () => {
  it.each([['get', 'a'], ['put', 'a', '1'], ['status'], ['stop']].slice(0, budget(1, 4)))(
    '`%s` reports that no cluster is running',
    { timeout: TIMEOUT_MS },
    async (...args) => {
      const stderr = 'no cluster is there; npm run demo -- --keep starts one that stays\n';
      expect(await demo(newFolder(), ...args)).toEqual({ code: 2, stdout: '', stderr });
    },
  );

  it.runIf(isThorough)('refuses a state directory that other users can access', { timeout: TIMEOUT_MS }, async () => {
    const folder = newFolder();
    const path = join(folder, `quorate-demo-${process.getuid!()}`);
    mkdirSync(path, { mode: 0o755 });
    writeFileSync(join(path, 'cluster.json'), '{}');
    const stderr = `${path} is no folder of yours alone; remove it, or set TMPDIR to a folder of your own\n`;
    expect(await demo(folder, 'stop')).toEqual({ code: 2, stdout: '', stderr });
    expect(await demo(folder, '--keep', '--ops', '10')).toEqual({ code: 2, stdout: '', stderr });
    expect(readdirSync(path)).toEqual(['cluster.json']);
  });

  it.runIf(isThorough)('exits with code 2 and explains a usage error', { timeout: TIMEOUT_MS }, async () => {
    const [missing, option] = await Promise.all([
      demo(newFolder(), 'put', 'a'),
      demo(newFolder(), 'get', 'a', '--nodes', '3'),
    ]);
    expect(missing).toMatchObject({
      code: 2,
      stderr: "missing required argument 'value' (--help lists the options)\n",
    });
    expect(option).toMatchObject({ code: 2, stderr: "unknown option '--nodes' (--help lists the options)\n" });
  });
});
