import { once } from 'node:events';
import { parseAddress } from '../../../base/core/address.js';
import type { StoreStatus } from '../../../services/coordination/embedded/service.js';
import { openStore } from '../../../services/coordination/node/member.js';
import { readJournalKeys } from '../journal-keys.js';
import { untilSignal } from '../shell.js';
import { table } from '../text.js';
import type { StoreCommand } from './arguments.js';
import { serveGateway } from './gateway.js';
import { connectionOf } from './connect.js';

type StartCommand = Extract<StoreCommand, { readonly type: 'start' }>;

/** Runs a member until a signal ends it. */
export async function runMember(call: StartCommand, print: (text: string) => void): Promise<void> {
  const tell = (data: object, text: string): void => print(call.json ? `${JSON.stringify(data)}\n` : `${text}\n`);
  const stopped = untilSignal();
  const { id, directory, keys, join, store: choice, listen } = call;
  const member = await openStore({
    id,
    directory,
    join,
    ...(await connectionOf(choice)),
    ...(keys !== null && { encryption: await readJournalKeys(keys) }),
    ...(listen !== null && { listen: parseAddress('--listen', listen) }),
  });
  try {
    const gateway = call.etcdPort === null ? null : await serveGateway(member, call.etcdPort);
    tell({ id, state: 'started' }, `${id} listens on ${listen ?? choice.members[id]}; waiting for the others`);
    let told: string | null = null;
    const tellLeader = (leader: string | null): void => {
      if (leader !== told) tell({ id, leader }, leader === null ? 'no member leads' : `${leader} leads`);
      told = leader;
    };
    tellLeader(member.status().leader); // a lone member may lead before the gateway listens
    member.node.on('leader', tellLeader);
    if (!stopped.aborted) await once(stopped, 'abort');
    gateway?.closeAllConnections();
    gateway?.close();
  } finally {
    await member.close();
  }
  tell({ id, state: 'stopped' }, `${id} has stopped`);
}

/** How the store is, for people. */
export function statusText({ leader, members, problems, revision, keys, leases, bytes }: StoreStatus): string {
  const rows = members.map(({ id, address, voter, lag, silentMs }) => {
    const role = id === leader ? 'leads' : voter ? 'follows' : 'learns';
    return [id, role, address ?? '', id === leader ? '' : `${lag} entries behind, heard ${silentMs} ms ago`];
  });
  const sizes = `revision ${revision}, ${keys} keys, ${leases} leases, ${bytes} bytes`;
  return table(rows) + [sizes, ...problems.map((problem) => `PROBLEM ${problem}`), ''].join('\n');
}
