import { spawnSync } from 'node:child_process';

/** Each veth interface is named after the process it leads to, such as `to-n1`. */
const interfaceTo = (other: string): string => `to-${other}`;

/** `ip` is often only on root's PATH. */
const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin:/sbin` };

/** Runs `ip` commands in a process's network namespace. */
function ip(pid: number, ...commands: readonly string[]): void {
  const input = commands.join('\n');
  const args = ['--target', `${pid}`, '--net', 'ip', '-batch', '-'];
  const { status, stderr, error } = spawnSync('nsenter', args, { input, env });
  if (status !== 0) throw new Error(`ip: ${error?.message ?? stderr.toString()} in ${input}`);
}

/**
 * Connects processes in separate network namespaces with a full mesh of veth pairs, so that any two can be partitioned.
 * The namespaces are anonymous, so they and their links disappear however the processes exit.
 */
export class Network {
  /** The process in each namespace. */
  readonly #pids: ReadonlyMap<string, number>;

  /** Creates the links. @param pids - the process in each namespace, by a name of at most 12 characters */
  constructor(pids: ReadonlyMap<string, number>) {
    this.#pids = pids;
    const names = [...pids.keys()];
    for (const [name, pid] of pids) ip(pid, 'link set lo up', `address add ${this.address(name)}/32 dev lo`);
    for (const [i, a] of names.entries()) {
      for (const b of names.slice(i + 1)) this.#addLink(a, b);
    }
  }

  /** The address of a process. */
  address(name: string): string {
    return `10.0.0.${[...this.#pids.keys()].indexOf(name) + 1}`;
  }

  /** Partitions a process from the others. It sees its links go down; the others only stop receiving packets. */
  partition(name: string, others: readonly string[]): void {
    ip(this.#pids.get(name)!, ...others.map((other) => `link set ${interfaceTo(other)} down`));
  }

  /** Undoes {@link partition}. */
  heal(name: string, others: readonly string[]): void {
    for (const other of others) this.#connect(name, other);
  }

  #addLink(a: string, b: string): void {
    const [pidA, pidB] = [this.#pids.get(a)!, this.#pids.get(b)!];
    ip(pidA, `link add ${interfaceTo(b)} type veth peer name ${interfaceTo(a)} netns ${pidB}`);
    this.#connect(a, b);
    this.#connect(b, a);
  }

  /** Brings a link up and adds its route again: the kernel deletes the routes of a link that goes down. */
  #connect(name: string, other: string): void {
    const route = `${this.address(other)}/32 dev ${interfaceTo(other)} src ${this.address(name)}`;
    ip(this.#pids.get(name)!, `link set ${interfaceTo(other)} up`, `route add ${route}`);
  }
}

/**
 * The command prefix that runs a program with full privileges in a new network namespace, or the reason why none works.
 */
export type Isolation = { readonly command: readonly string[] } | { readonly reason: string };

/** The first command works for root. Other users need a user namespace, if the system allows it. */
const COMMANDS = [
  ['unshare', '--net'],
  ['unshare', '--map-root-user', '--net'],
];

/** Probes for the features that {@link Network} needs: creating namespaces and veth pairs, and entering a namespace. */
const PROBE = 'unshare --net true && ip link add va type veth peer name vb && nsenter --target $$ --net true';

/** Detects whether and how this machine can create network namespaces. */
export function detectIsolation(): Isolation {
  const reasons = new Set<string>();
  for (const command of COMMANDS) {
    const [program, ...args] = command;
    const { status, stderr, error } = spawnSync(program!, [...args, 'sh', '-c', PROBE], { encoding: 'utf8', env });
    if (status === 0) return { command };
    reasons.add(error?.message ?? stderr.trim().replaceAll('\n', ', '));
  }
  return { reason: [...reasons].join('; ') };
}
