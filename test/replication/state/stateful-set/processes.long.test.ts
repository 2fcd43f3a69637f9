import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sleep } from '../../../../src/core/waiting/index.ts';
import { connectStore, type ConnectedStore } from '../../../../src/entries/coordination/node.ts';
import { systemClock } from '../../../../src/entries/core.ts';
import { bundledForTests } from '../../../e2e/process/bundle.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';
import { DOMAIN, resolvePodsBy } from './fake-dns.ts';

const program = bundledForTests(['test/replication/state/stateful-set/pod-program.ts']);
const POLL_OPTIONS = { timeout: 90_000, interval: 100 };

/**
 * Processes that imitate pods. Each gets a new loopback address at every start, and its name resolves only while it
 * runs.
 */
class Pods {
  readonly #folder = mkdtempSync(join(tmpdir(), 'quorate-pods-'));
  readonly #running = new Map<number, { readonly child: ChildProcess; readonly ip: string }>();
  readonly #port: number;
  readonly #httpPort: number;
  #names: Record<string, string> = {};
  #started = 0;

  constructor([port, httpPort]: readonly number[]) {
    [this.#port, this.#httpPort] = [port!, httpPort!];
    writeFileSync(join(this.#folder, 'token'), 'sixteen-characters-and-more');
    this.#writeNames({});
  }

  get founders(): Record<string, string> {
    return Object.fromEntries([0, 1, 2].map((n) => [`app-${n}`, `app-${n}.${DOMAIN}:${this.#port}`]));
  }

  readonly addressOf = (pod: string): string | undefined => this.#names[pod];

  /** Starts pods, whose names are not in DNS yet. */
  launch(...ordinals: readonly number[]): void {
    for (const ordinal of ordinals) {
      const [ip, volume] = [`127.0.78.${++this.#started}`, join(this.#folder, `app-${ordinal}`)];
      mkdirSync(volume, { recursive: true });
      const args = [
        ...['cluster', 'start', '--stateful-set', `${DOMAIN}:${this.#port}`, '--directory', join(volume, 'store')],
        ...['--http-host', ip, '--http-port', `${this.#httpPort}`, '--token-file', join(this.#folder, 'token')],
      ];
      const env = { ...process.env, POD_NAME: `app-${ordinal}`, POD_IP: ip, DNS_FILE: join(this.#folder, 'dns') };
      const child = spawn(process.execPath, [program('pod-program'), ...args], { env, stdio: 'ignore' });
      this.#running.set(ordinal, { child, ip });
    }
  }

  publish(): void {
    this.#writeNames(Object.fromEntries(Array.from(this.#running, ([ordinal, { ip }]) => [`app-${ordinal}`, ip])));
  }

  #writeNames(names: Record<string, string>): void {
    this.#names = names;
    writeFileSync(join(this.#folder, 'dns.new'), JSON.stringify(names));
    renameSync(join(this.#folder, 'dns.new'), join(this.#folder, 'dns'));
  }

  async start(...ordinals: readonly number[]): Promise<void> {
    this.launch(...ordinals);
    this.publish();
    await this.ready(...ordinals);
  }

  async ready(...ordinals: readonly number[]): Promise<void> {
    for (const ordinal of ordinals)
      await expect.poll(() => this.probe(ordinal, 'readyz'), POLL_OPTIONS).toMatch(/^200/);
  }

  /** Sends a signal to the pods, and resolves with their exit codes. */
  async end(signal: NodeJS.Signals, ...ordinals: readonly number[]): Promise<unknown[]> {
    const children = ordinals.map((ordinal) => this.#running.get(ordinal)!.child);
    await Promise.all(children.filter((child) => child.kill(signal)).map((child) => once(child, 'exit')));
    for (const ordinal of ordinals) this.#running.delete(ordinal);
    this.publish();
    return children.map(({ exitCode }) => exitCode);
  }

  async wipe(ordinal: number): Promise<void> {
    await this.end('SIGKILL', ordinal);
    rmSync(join(this.#folder, `app-${ordinal}`), { recursive: true });
  }

  async probe(ordinal: number, path: string): Promise<string> {
    const answer = await fetch(`http://${this.#running.get(ordinal)!.ip}:${this.#httpPort}/${path}`);
    return `${answer.status} ${await answer.text()}`;
  }

  async close(): Promise<void> {
    await this.end('SIGKILL', ...this.#running.keys());
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

// These tests run in order, each continuing from the state that the previous test left.
describe('quorate cluster start --stateful-set, in processes that imitate pods', { timeout: 240_000 }, () => {
  const acknowledged: string[] = [];
  const end = new AbortController();
  let pods: Pods;
  let client: ConnectedStore;
  let writing: Promise<void>;
  let restoreDns: () => void;

  beforeAll(async () => {
    pods = new Pods(await freePorts(2));
    restoreDns = resolvePodsBy(pods.addressOf);
    client = await connectStore({ members: pods.founders, onError: () => {} });
    writing = write();
  });

  afterAll(async () => {
    end.abort();
    await client.close();
    await writing;
    await pods.close();
    restoreDns();
  });

  async function write(): Promise<void> {
    for (let n = 0; !end.signal.aborted; n++) {
      const key = `keys/${n}`;
      await client.put(key, 'value').then(
        () => acknowledged.push(key),
        () => {},
      );
      await sleep(systemClock, 50);
    }
  }

  /**
   * Waits until the members are exactly `count` voters and one more write succeeds. Then checks that no acknowledged
   * write is missing.
   */
  async function expectVoters(count: number): Promise<void> {
    const members = async (): Promise<unknown> => (await client.clusterStatus()).members;
    const voters = Array.from({ length: count }, (_, ordinal) => ({ id: `app-${ordinal}`, voter: true }));
    await expect.poll(members, POLL_OPTIONS).toMatchObject(voters);
    const before = [...acknowledged];
    await expect.poll(() => acknowledged.length, POLL_OPTIONS).toBeGreaterThan(before.length);
    const found = await Promise.all(before.map((key) => client.get(key)));
    expect(before.filter((_, at) => found[at]?.text !== 'value')).toEqual([]);
  }

  it('is live but not ready while DNS names are missing, and suggests manifest settings', async () => {
    pods.launch(0, 1, 2);
    const answer = /^503 .*app-1 does not answer.*ENOTFOUND.*Parallel.*publishNotReadyAddresses/s;
    await expect.poll(() => pods.probe(0, 'readyz'), POLL_OPTIONS).toMatch(answer);
    expect([await pods.probe(0, 'livez'), await pods.probe(0, 'startupz')].join()).toMatch(/^200.*,200/s);
  });

  it('bootstraps once the DNS names resolve', async () => {
    pods.publish();
    await pods.ready(0, 1, 2);
    await expectVoters(3);
  });

  it('survives a rolling restart', async () => {
    for (const ordinal of [2, 1, 0]) {
      expect(await pods.end('SIGTERM', ordinal)).toEqual([0]);
      await pods.start(ordinal);
    }
    await expectVoters(3);
  });

  it('scales up to five pods', async () => {
    await pods.start(3, 4);
    await expectVoters(5);
  });

  it('re-adds a scaled-up pod that lost its volume', async () => {
    await pods.wipe(4);
    await pods.start(4);
    await expectVoters(5);
  });

  it('scales down to three pods', async () => {
    expect(await pods.end('SIGTERM', 3, 4)).toEqual([0, 0]);
    await expectVoters(3);
  });

  it('scales up again with a pod that kept its old volume', async () => {
    await pods.start(3);
    await expectVoters(4);
  });

  it('re-adds pod 0 after it loses its volume', async () => {
    await pods.wipe(0);
    await pods.start(0);
    await expectVoters(4);
  });

  it('bootstraps no second cluster when most volumes are lost, and names the pod that has the log', async () => {
    for (const ordinal of [0, 1, 2]) await pods.wipe(ordinal);
    pods.launch(0, 1, 2);
    pods.publish();
    await expect.poll(() => pods.probe(0, 'readyz'), POLL_OPTIONS).toMatch(/^503 .*app-3 has the log.*lost-majority/s);
    await expect.poll(() => pods.probe(3, 'readyz'), POLL_OPTIONS).toMatch(/^503 .*app-\d has lost its volume/s);
  });
});
