// One member of the embedded store of scenarios/store.mjs.
import { etcdGateway } from 'quorate/coordination/etcd-gateway';
import { openStore } from 'quorate/coordination/node';
import { MEMBER, serve } from './member.js';

const store = await openStore({ ...MEMBER, snapshotEveryEntries: 40 }); // a round has more entries here

/** This member's local rows, with their revisions and leases. */
async function rows() {
  const body = JSON.stringify({ key: 'AA==', range_end: 'AA==', serializable: true });
  const response = await etcdGateway(store)(new Request('http://store/v3/kv/range', { method: 'POST', body }));
  return response.text();
}

serve({ nodes: { store: store.node }, transport: store.transport, stop: () => store.close(), questions: { rows } });
