/** One process of the example: a bank, or the teller. */
import { rpcClient } from 'quorate/rpc';
import { serveProcess } from '../helpers/service-process.js';
import { openBank } from './bank.js';
import { bank, BANKS } from './contracts.js';
import { openTeller } from './teller.js';

serveProcess(async ({ name, directory }, transport) => {
  if (name !== 'teller') return openBank(directory, name);
  const clients = BANKS.map((id) => [id, rpcClient({ transport, servers: [id] }).service(bank)] as const);
  return openTeller(directory, Object.fromEntries(clients));
});
