/** One process of the example: a bank, or the teller. */
import { rpcClient } from 'quorate/rpc';
import { serveProcess } from '../helpers/service-process.ts';
import { openBank } from './bank.ts';
import { bank, BANKS } from './contracts.ts';
import { openTeller } from './teller.ts';

serveProcess(async ({ name, directory }, transport) => {
  if (name !== 'teller') return openBank(directory, name);
  const clients = BANKS.map((id) => [id, rpcClient({ transport, servers: [id] }).service(bank)] as const);
  return openTeller(directory, Object.fromEntries(clients));
});
