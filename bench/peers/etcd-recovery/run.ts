import { spawn, type ChildProcess } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../ports.ts';
import { ELECTION_MS, type TrialEnvironment, type Subject } from '../../recovery/trial.ts';
import { build, etcdName, fetchStatus, warnWithoutEtcd } from '../etcd-load/run.ts';

/** The etcd client does not retry a put, so the Go program in this folder retries after this timeout. */
const ATTEMPT_MS = ELECTION_MS / 5;

/** Starts a three-member etcd cluster. Warns and returns `null` if etcd, Go or the client's sources are missing. */
export async function startEtcd({ network, scratch }: TrialEnvironment): Promise<Subject | null> {
  const binary = join(scratch.directory, 'etcd-recovery');
  const peer = await build(fileURLToPath(new URL('.', import.meta.url)), binary)
    .then(etcdName)
    .catch(warnWithoutEtcd);
  if (peer === null) return null;
  const ports = await freePorts(6);
  const direct = ports.map((port) => `127.0.0.1:${port}`);
  const relayed = await Promise.all(ports.map((port) => network.relay(port)));
  const initialCluster = [0, 1, 2].map((i) => `m${i}=http://${relayed[i]}`).join();
  const start = (i: number): ChildProcess => {
    const flags = [
      ...['--name', `m${i}`, '--data-dir', join(scratch.directory, `m${i}`), '--initial-cluster', initialCluster],
      ...['--listen-peer-urls', `http://${direct[i]}`, '--initial-advertise-peer-urls', `http://${relayed[i]}`],
      ...['--listen-client-urls', `http://${direct[3 + i]}`, '--advertise-client-urls', `http://${relayed[3 + i]}`],
      ...['--election-timeout', `${ELECTION_MS}`, '--heartbeat-interval', `${ELECTION_MS / 10}`, '--pre-vote'],
    ];
    const child = spawn('etcd', flags, { stdio: 'ignore' });
    scratch.watch(child);
    return child;
  };
  const members = [0, 1, 2].map(start);
  const client = spawn(binary, [`${ATTEMPT_MS}ms`, ...relayed.slice(3)], { stdio: ['pipe', 'pipe', 'ignore'] });
  scratch.watch(client);
  const lines = new EventEmitter();
  createInterface(client.stdout).on('line', (line) => lines.emit(line));
  const leader = async (): Promise<number | null> => {
    const statuses = await Promise.all(direct.slice(3).map(fetchStatus));
    const id = statuses[0]?.leader;
    if (id === undefined || statuses.some((status) => status?.leader !== id)) return null;
    return statuses.findIndex((status) => status?.header?.member_id === id);
  };
  const write: Subject['write'] = (value) => {
    client.stdin.write(`${value}\n`);
    return { write: once(lines, `write ${value}`), watch: once(lines, `watch ${value}`) };
  };
  return { protocol: 'Raft', peer, members, start, leader, write, close: () => void client.kill() };
}
