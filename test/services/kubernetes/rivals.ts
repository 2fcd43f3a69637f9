import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { Relay } from '../../support/relay.ts';
import { findProgram } from '../../support/servers/installed.ts';
import type { KubernetesServer } from '../../support/servers/kubernetes.ts';
import { pause } from '../../e2e/process/pause.ts';

/** The duration of the Lease on both sides. */
export const TTL_MS = 5000;

/** A period during which a process claimed to be leader, in this machine's wall time. */
export interface Term {
  readonly from: number;
  to: number;
  readonly token?: bigint;
}

/** A real process that competes for a Lease through its own relay. It is restarted whenever it exits. */
export class Rival implements AsyncDisposable {
  readonly terms: Term[] = [];
  readonly relay: Relay;
  readonly #start: () => ChildProcess;
  readonly #parseLine: (line: string, terms: Term[]) => void;
  #process!: ChildProcess;
  #closed!: Promise<unknown>;
  #isStopped = false;

  constructor(relay: Relay, start: () => ChildProcess, read: (line: string, terms: Term[]) => void) {
    this.relay = relay;
    this.#start = start;
    this.#parseLine = read;
    this.#run();
  }

  /** Freezes the process with SIGSTOP, or stalls its relay. Resolves with a function that heals the fault. */
  async injectFault(fault: 'frozen' | 'cut off'): Promise<() => unknown> {
    if (fault === 'frozen') return pause(this.#process.pid!);
    this.relay.stall();
    return () => this.relay.resume();
  }

  /** Resolves with the exit code. */
  async stop(signal: NodeJS.Signals): Promise<number | null> {
    this.#isStopped = true;
    this.#process.kill(signal);
    await this.#closed;
    return this.#process.exitCode;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop('SIGKILL');
    await this.relay.close();
  }

  #run(): void {
    const child = (this.#process = this.#start());
    createInterface(child.stdout ?? child.stderr!).on('line', (line) => this.#parseLine(line, this.terms));
    this.#closed = once(child, 'close').then(() => {
      endTerm(this.terms, Date.now());
      if (!this.#isStopped) this.#run();
    });
  }
}

function endTerm(terms: Term[], at: number): void {
  const last = terms.at(-1);
  if (last?.to === Infinity) last.to = at;
}

/** Starts `candidate-process.ts`. */
export async function startOurs({ port, ca }: KubernetesServer, name: string, token: string): Promise<Rival> {
  const relay = await Relay.open(port);
  const program = fileURLToPath(new URL('candidate-process.ts', import.meta.url));
  const options = JSON.stringify({ url: `https://127.0.0.1:${relay.port}`, ca, token, name, ttlMs: TTL_MS });
  const start = () =>
    spawn(process.execPath, ['--conditions=quorate-source', program, options], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
  return new Rival(relay, start, (line, terms) => {
    const event = JSON.parse(line) as { from: number; token: string } | { to: number };
    if ('to' in event) endTerm(terms, event.to);
    else terms.push({ from: event.from, to: Infinity, token: BigInt(event.token) });
  });
}

/** Starts kube-controller-manager and reads its terms from its log. The process exits when it loses the Lease. */
export async function startGo(server: KubernetesServer, name: string): Promise<Rival> {
  const relay = await Relay.open(server.port);
  const args = [
    `--kubeconfig=${await server.kubeconfig({ url: `https://127.0.0.1:${relay.port}` })}`,
    ...['--secure-port=0', '--controllers=ttl-controller', '--logging-format=json'],
    ...['--leader-elect-resource-namespace=default', `--leader-elect-resource-name=${name}`],
    `--leader-elect-lease-duration=${TTL_MS}ms`,
    ...['--leader-elect-renew-deadline=2s', '--leader-elect-retry-period=500ms'],
  ];
  const start = () => spawn(findProgram('kube-controller-manager')!, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  return new Rival(relay, start, (line, terms) => {
    const timeOf = (): number => (JSON.parse(line) as { ts: number }).ts;
    if (/successfully acquired lease/i.test(line)) terms.push({ from: timeOf(), to: Infinity });
    if (/leaderelection lost/i.test(line)) endTerm(terms, timeOf());
  });
}
