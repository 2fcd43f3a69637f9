/** One process of the example: a seller, or the agency. */
import { rpcClient } from 'quorate/rpc';
import { serveProcess } from '../helpers/service-process.ts';
import { openAgency } from './agency.ts';
import { seller, SELLERS } from './contracts.ts';
import { openSeller } from './seller.ts';

serveProcess(async ({ name, directory }, transport) => {
  if (name !== 'agency') return openSeller(directory, name);
  const clients = SELLERS.map((id) => [id, rpcClient({ transport, servers: [id] }).service(seller)] as const);
  return openAgency(directory, Object.fromEntries(clients));
});
