import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Scratch } from '../cluster/scratch.ts';
import { CURRENT_BUILD } from '../compare/builds.ts';
import { findLeader, startEtcdMembers } from '../peers/etcd-load/run.ts';
import { freePorts } from '../ports.ts';
import { cpuSecondsOf } from '../cpu-time.ts';
import type { Server } from '../rpc/pair.ts';

/** Starts a three-member etcd cluster. */
export async function startEtcd(): Promise<Server> {
  const scratch = new Scratch('etcd');
  const { members, addresses } = await startEtcdMembers(scratch);
  return storeOf(scratch, members, findLeader(addresses));
}

/** Starts three processes of `quorate cluster start --etcd-port`. */
export async function startStore({ folder } = CURRENT_BUILD): Promise<Server> {
  const [scratch, ports, ids] = [new Scratch('quorate'), await freePorts(6), ['a', 'b', 'c']];
  const memberArgs = ids.flatMap((id, i) => ['--member', `${id}=127.0.0.1:${ports[i]}`]);
  const members = ids.map((id, i) => {
    const nodeArgs = [
      '--id',
      id,
      '--directory',
      join(scratch.directory, id),
      '--etcd-port',
      `${ports[3 + i]}`,
      '--json',
    ];
    const args = [join(folder, 'dist/cli/main.js'), 'cluster', 'start', ...nodeArgs, ...memberArgs];
    return spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  });
  for (const member of members) scratch.watch(member);
  const leader = new Promise<string>((resolve, reject) => {
    for (const [i, member] of members.entries()) {
      void once(member, 'exit').then(() => reject(new Error(`member ${ids[i]} has ended`)));
      createInterface({ input: member.stdout }).on('line', (line) => {
        if ((JSON.parse(line) as { leader?: string }).leader === ids[i]) resolve(`127.0.0.1:${ports[3 + i]}`);
      });
    }
  });
  return storeOf(scratch, members, leader);
}

async function storeOf(scratch: Scratch, members: readonly ChildProcess[], leader: Promise<string>): Promise<Server> {
  await leader;
  return {
    address: () => leader,
    cpuNs: async () => members.reduce((sum, { pid }) => sum + 1e9 * cpuSecondsOf(pid!), 0),
    close: () => scratch.end(),
  };
}
